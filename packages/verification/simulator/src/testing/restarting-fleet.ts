import { utf8Decode, utf8Encode } from '@skerry/base';
import type { Client } from '@skerry/client';
import { followPrefix, type FollowPrefixOptions, type PrefixFollower, type PrefixVersion } from '@skerry/config';
import { ScriptedCluster } from './scripted-cluster.ts';

export const prefix = 'app/';
export const startMs = 1_500;
/** How long a version that fails late serves. That is longer than the minimum healthy time. */
const lateMs = 1_400;
export const limits = { startTimeoutMs: 4_000, minHealthyMs: 1_000, patienceMs: 6_000 } as const;

export type ServerOptions = Partial<FollowPrefixOptions> & { readonly saved?: string };

const textOf = ({ values }: PrefixVersion, key: string): string =>
  utf8Decode(values.get(key) ?? new Uint8Array()) ?? '';

/**
 * A supervised server that reads the key `env` when it starts, and responds after `startMs`. It exits during its start if the value
 * begins with `crash`, and never responds while the fleet lists the value as broken. After its start, `lateHang` makes it stop responding, and `lateExit` makes it exit.
 * It reloads the key `page`, and exits a moment later if that value is `crash`.
 */
export class Server {
  readonly name: string | undefined;
  readonly client: Client;
  readonly follower: PrefixFollower;
  /** The values that it was started with, in order. */
  readonly starts: string[] = [];
  /** The values that were saved as the last good version, in order. */
  readonly kept: string[] = [];
  readonly problems: string[] = [];
  ending: string | null = null;
  /** A killed host is not counted, and its follower changes nothing. */
  isKilled = false;
  /** The value that is installed. Null if the process is not running. */
  env: string | null = null;
  /** The value of `page` that the process has loaded. */
  page = '';
  /** The server does not respond, for a reason of its own. */
  isSick = false;
  /** A switch to one of these values fails, and leaves the process as it is. */
  failingSwitches: readonly string[] = [];
  readonly #fleet: RestartingFleet;
  #readyMs = Infinity;
  #cancelCrash: () => void = () => {};

  constructor(fleet: RestartingFleet, client: Client, { saved, ...options }: ServerOptions) {
    this.#fleet = fleet;
    this.name = options.instance;
    this.client = client;
    this.follower = followPrefix(client, {
      prefix,
      ...limits,
      initial: saved === undefined ? undefined : new Map([['env', utf8Encode(saved)]]),
      healthIntervalMs: 500,
      health: () => this.isServing,
      command: {
        waitMs: 2_000,
        stopTimeoutMs: 500,
        isRunning: () => this.env !== null,
        onEnd: (reason) => (this.ending = reason),
      },
      restarts: (version) => textOf(version, 'env') !== this.env,
      activate: (version) => this.#activate(textOf(version, 'env'), textOf(version, 'page')),
      keep: (version) => void this.kept.push(textOf(version, 'env')),
      onProblem: ({ kind }) => this.problems.push(kind),
      ...options,
    });
  }

  get isServing(): boolean {
    const servedMs = this.#fleet.cluster.nowMs - this.#readyMs;
    if (this.env === null || this.isSick || this.#fleet.broken.has(this.env)) return false;
    return servedMs >= 0 && (this.env !== 'lateHang' || servedMs < lateMs);
  }

  exit(): void {
    this.env = null;
    this.follower.exited('the command exited with 1');
  }

  #activate(env: string, page: string): void {
    if (this.failingSwitches.includes(env)) throw new Error('reload exited with 1');
    if (this.isKilled) return;
    if (env !== this.env) this.#start(env);
    if (page === this.page) return;
    this.page = page;
    this.#fleet.reloads.push({ server: this, page, atMs: this.#fleet.cluster.nowMs });
    if (page === 'crash') this.#exitAfter(startMs / 2);
  }

  #exitAfter(delayMs: number): void {
    this.#cancelCrash();
    this.#cancelCrash = this.client.runtime.setTimer(delayMs, () => this.exit());
  }

  #start(env: string): void {
    this.#cancelCrash();
    this.starts.push(env);
    this.env = env;
    this.#readyMs = this.#fleet.cluster.nowMs + startMs;
    if (env.startsWith('crash')) this.#exitAfter(startMs / 2);
    if (env === 'lateExit') this.#exitAfter(startMs + lateMs);
    this.#fleet.onStart(this, env);
  }
}

/** Supervised servers with a budget, on real replicas in virtual time. */
export class RestartingFleet {
  readonly cluster: ScriptedCluster;
  readonly servers: Server[] = [];
  readonly broken: Set<string> = new Set();
  /** Every start since the last {@link reset}. */
  starts: { readonly server: Server; readonly env: string; readonly atMs: number }[] = [];
  /** Every change of a server's page. */
  readonly reloads: { readonly server: Server; readonly page: string; readonly atMs: number }[] = [];
  /** The most servers that were down at a time since the last {@link reset}. */
  downMax = 0;

  constructor(regionCount: number) {
    this.cluster = new ScriptedCluster(regionCount, {
      timing: { tickMs: 100, electionTicksMin: 8, electionTicksMax: 12 },
      isNew: true,
    });
  }

  get living(): Server[] {
    return this.servers.filter(({ isKilled }) => !isKilled);
  }

  add(client: Client, options: ServerOptions = {}): Server {
    const server = new Server(this, client, { instance: `web-${this.servers.length + 1}`, ...options });
    this.servers.push(server);
    return server;
  }

  kill(server: Server): void {
    server.isKilled = true;
    this.cluster.disconnect(server.client);
  }

  onStart(server: Server, env: string): void {
    this.starts.push({ server, env, atMs: this.cluster.nowMs });
    this.downMax = Math.max(this.downMax, this.living.filter(({ isServing }) => !isServing).length);
  }

  reset(): void {
    this.starts = [];
    this.downMax = 0;
  }

  async until(condition: () => boolean, msMax = 120_000): Promise<void> {
    for (const endMs = this.cluster.nowMs + msMax; !condition(); await this.cluster.run(100)) {
      if (this.cluster.nowMs < endMs) continue;
      const states = this.living.slice(0, 10).map(({ env, follower }) => `${env} ${JSON.stringify(follower.status)}`);
      throw new Error(`the condition does not hold after ${msMax} ms:\n${states.join('\n')}`);
    }
  }

  /** Waits until the servers are healthy on this stored value, and have nothing left to do. */
  async settle(env: string, servers = this.living, msMax?: number): Promise<void> {
    const isSettled = ({ env: running, follower }: Server): boolean => {
      const { state, rollout, waiting, hasSlot } = follower.status;
      return running === env && state === 'healthy' && rollout === null && !waiting && !hasSlot;
    };
    await this.until(() => servers.every(isSettled), msMax);
  }
}
