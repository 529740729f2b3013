import { randomInt, type SeededRandom } from '@skerry/base';
import type { InstanceStatus } from '@skerry/config';
import type { Fleet } from '../fleet/fleet.ts';
import {
  Instance,
  type InstanceDisk,
  type InstanceHooks,
  type InstanceShape,
  type Version,
} from '../fleet/instance.ts';
import { textOf, valuesText, type Values } from '../fleet/values.ts';
import type { World } from '../world.ts';
import { agentTiming, Application, bootMsMax, lateMs, qualityOf, stopMsMax } from './application.ts';
import type { RestartingShape } from './plan.ts';

export const prefix = 'server/';
const failoverTiming = { regionGoneMs: 1_000, returnAfterMs: 2_000, returnProbeEveryMs: 500, idleMs: 2_000 };

/** What the agents of one run share. */
export interface Site {
  readonly fleet: Fleet;
  readonly patienceMs: number;
  readonly secretMin: () => number;
  /** Called before the agent stops or reloads its application, or starts it for the first time. */
  readonly onSwitch: (server: Server, next: Version, isReload: boolean) => void;
  readonly onStart: (server: Server, application: Application) => void;
  /** Called when the agent exits by itself. */
  readonly onExit: (server: Server) => void;
}

/** The part of an instance that outlasts its agents. */
export interface Host extends RestartingShape {
  readonly name: string;
  readonly world: World;
  readonly isPicky: boolean;
  readonly disk: InstanceDisk;
  /** No application serves on the host, whatever its values. */
  isSick: boolean;
}

/** A server whose agent restarts its application for each version, or reloads a command if only `page` has changed. The application ends with the agent. */
export class Server implements InstanceHooks {
  readonly host: Host;
  readonly instance: Instance;
  readonly startMs: number;
  /** The latest process of the application, which may have been stopped. */
  application: Application | null = null;
  /** How often the agent has started the application. */
  starts = 0;
  /** The agent has ended by itself. */
  hasExited = false;
  /** The rollouts whose abort or failure the agent has received, with the time. */
  readonly condemned: Map<string, number> = new Map();
  readonly #site: Site;
  readonly #random: SeededRandom;
  #region: string;

  constructor(site: Site, host: Host, random: SeededRandom) {
    this.host = host;
    this.startMs = site.fleet.system.queue.nowMs;
    this.#site = site;
    this.#random = random;
    this.#region = host.world.region;
    this.instance = new Instance(site.fleet, this.#shape(), { random: random.fork(), hooks: this, disk: host.disk });
    site.fleet.spawn(this.instance.start());
  }

  /** True once the agent has been killed, or has begun to stop. */
  get isGone(): boolean {
    return this.instance.state !== 'running';
  }

  get status(): InstanceStatus {
    return this.instance.follower.status;
  }

  /** The region that serves the agent, or served it last. Without failover, a client connects elsewhere only for local reads. */
  get region(): string {
    if (!this.host.mayFailOver) return this.#region;
    return (this.#region = this.instance.region ?? this.#region);
  }

  /** True if the agent is awake, and has a connection to the region that serves it. */
  get isConnected(): boolean {
    const { isIsolated, process, region, db } = this.instance;
    return !isIsolated && !process.isPaused && (region === this.region || (db?.homeIdentity ?? null) !== null);
  }

  async end(how: 'kill' | 'stop'): Promise<void> {
    if (how === 'kill') this.instance.crash();
    else await this.instance.stop();
    if (this.application !== null) this.application.isStopped = true;
  }

  isHealthy(): boolean {
    return this.application?.check(this.#nowMs) ?? false;
  }

  async activate(version: Version): Promise<void> {
    const [{ onSwitch, onStart }, random, { instance, host }] = [this.#site, this.#random, this];
    const { values } = version;
    const isReload = this.#isReload(values);
    onSwitch(this, version, isReload);
    if (this.application !== null) {
      this.application.isStopped = true;
      if (!isReload) await instance.process.sleep(randomInt(random, 1, stopMsMax));
    }
    const loadMs = randomInt(random, 50, bootMsMax);
    const bootMs = isReload ? 0 : loadMs;
    const secretMin = (): number => (host.isSick ? Infinity : this.#site.secretMin());
    const application = new Application({ values, startMs: this.#nowMs, bootMs, isPicky: host.isPicky, secretMin });
    this.application = application;
    this.starts++;
    onStart(this, application);
    instance.trace(isReload ? 'reloads its application' : 'starts its application');
    if (host.hasCommand && qualityOf(values) === 'crash') this.#exitAfter(application, loadMs);
    if (host.hasCommand && qualityOf(values) === 'dying')
      this.#exitAfter(application, bootMs + agentTiming.healthIntervalMs + lateMs);
  }

  onMove(): void {
    this.#site.fleet.system.sometimes.saw('agent failed over');
  }

  onCondemned(id: string): void {
    if (!this.condemned.has(id)) this.condemned.set(id, this.#nowMs);
  }

  #isReload(values: Values): boolean {
    const { application, host } = this;
    if (!host.hasCommand || application === null || application.isStopped) return false;
    const withoutPage = (all: Values): string => valuesText(new Map([...all].filter(([key]) => key !== 'page')));
    return (
      values.get('page') !== application.values.get('page') && withoutPage(values) === withoutPage(application.values)
    );
  }

  #exitAfter(application: Application, delayMs: number): void {
    this.instance.process.runtime.setTimer(delayMs, () => {
      if (application.isStopped) return;
      application.isStopped = true;
      application.noteFailure(this.#nowMs);
      this.instance.follower.exited('exit status 1');
    });
  }

  #shape(): InstanceShape {
    const [{ name, world, maxUnavailable, hasCommand, mayFailOver }, { patienceMs, onExit }] = [this.host, this.#site];
    const { healthIntervalMs, healthMisses, startTimeoutMs, minHealthyMs } = agentTiming;
    const onEnd = (reason: string): void => {
      this.instance.trace(`exits: ${reason}`);
      this.hasExited = true;
      onExit(this);
    };
    return {
      name,
      home: world,
      prefix,
      layers: [],
      isBinding: false,
      failover: mayFailOver && failoverTiming,
      checks: { healthIntervalMs, healthMisses },
      restarts: {
        startTimeoutMs,
        restarts: ({ values }) => !this.#isReload(new Map([...values].map(([key, value]) => [key, textOf(value)]))),
        ...(maxUnavailable !== null && { maxUnavailable, minHealthyMs, patienceMs }),
        ...(hasCommand && { command: { waitMs: 5_000, stopTimeoutMs: stopMsMax, onEnd } }),
      },
    };
  }

  get #nowMs(): number {
    return this.#site.fleet.system.queue.nowMs;
  }
}
