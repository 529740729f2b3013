import type { ChildProcess, SpawnOptions } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { skerryBin, skerryCommand, type CliOptions, type Launch } from './cli.ts';
import { Program } from './program.ts';
import { readinessOf, type Readiness } from './readiness.ts';
import { inheritedEnv, spawnChild } from './spawn.ts';

function nodeCommand(flags: readonly string[], launch: Launch): string[] {
  return skerryCommand(['server', ...flags], launch);
}

/** Starts `skerry server` with captured output, for a test of the process itself. Other tests use a `Region`. */
export function startNodeProgram(flags: readonly string[], options: CliOptions = {}): Program {
  return new Program(nodeCommand(flags, options), options);
}

/** Starts `skerry server` with the given streams. `env` is added to the environment of this process. */
export function spawnNode(flags: readonly string[], options: Launch & SpawnOptions): ChildProcess {
  return spawnChild(nodeCommand(flags, options), { ...options, env: { ...inheritedEnv(), ...options.env } });
}

/** One start of a {@link RegionNode}. */
export interface NodeStart extends Launch {
  readonly configFile: string;
  readonly logFile: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly onMessage?: ((message: unknown) => void) | undefined;
}

export interface NodeRun {
  readonly pid: number | null;
  /** Resolves to the exit code, or to the signal that ended the node. */
  readonly ended: Promise<number | NodeJS.Signals>;
  signal(signal: NodeJS.Signals): void;
}

export type Launcher = (start: NodeStart) => NodeRun;

/** The node stops when its IPC channel closes, so it does not outlive a killed test run. */
function inOwnProcess({ configFile, logFile, args, onMessage, ...options }: NodeStart): NodeRun {
  const log = openSync(logFile, 'a');
  const child = spawnNode(['--config', configFile, ...args], { ...options, stdio: ['ignore', log, log, 'ipc'] });
  closeSync(log);
  if (onMessage !== undefined) child.on('message', onMessage);
  return {
    pid: child.pid ?? null,
    ended: new Promise((resolve) => child.once('exit', (code, signal) => resolve(code ?? signal ?? 'SIGKILL'))),
    signal: (signal) => void child.kill(signal),
  };
}

export type FrontEnd = 'etcd' | 'consul';

export interface RegionNodeOptions {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly adminUrl: string;
  readonly frontEndPorts: Readonly<Partial<Record<FrontEnd, number>>>;
  readonly configFile: string;
  readonly dataFolder: string;
  readonly logFile: string;
  /** Sent with every request to the admin port. */
  readonly accessToken?: string;
  /** The `skerry` command of another build. Default: of this one. */
  readonly bin?: string;
  readonly env: Readonly<Record<string, string>>;
  /** A program and arguments before those of Node. It must become the process of the node, as `exec` does. */
  readonly runner: readonly string[];
  /** For Node itself: a profile, a fault. With any, this build runs one file a module. */
  readonly nodeArgs: readonly string[];
  /** What the process sends over its IPC channel. */
  readonly onMessage?: (message: unknown) => void;
  readonly launcher?: Launcher | undefined;
}

/** What `/status` says; more is in it. */
export interface Status {
  readonly node: string;
  readonly stopping: boolean;
  readonly storageFull: boolean;
  readonly storagePendingMs: number;
  readonly connectedPeers: readonly string[];
  readonly upgrade?: { readonly state: string };
  readonly etcdUrl?: string;
  readonly consulUrl?: string;
  readonly partitions: readonly {
    readonly role: string;
    readonly term: number;
    readonly leader: string | null;
    readonly commit: number;
    readonly applied: number;
    readonly pending: number;
    readonly voters: readonly string[];
    readonly quorum: boolean;
  }[];
  /** This region (`self`) and the others. Of each: its log as far as it is known here, and as far as it is applied. */
  readonly regions: readonly {
    readonly region: string;
    readonly state: string;
    readonly unconfirmed?: { readonly writes: number | null; readonly oldestMs: number | null };
    readonly partitions: readonly {
      readonly head: number;
      readonly applied: number;
      readonly lagMs: number;
      readonly unacknowledged: number;
    }[];
  }[];
}

/** The timeout for commands to a node. It is long because a busy machine may deny the node a CPU for seconds. */
const orderTimeoutMs = 30_000;

/** One node of a region. By default, it is a process. */
export class RegionNode {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly adminUrl: string;
  readonly frontEndPorts: RegionNodeOptions['frontEndPorts'];
  readonly dataFolder: string;
  readonly #options: RegionNodeOptions;
  #run: NodeRun | null = null;
  #ended: Promise<number | null> = Promise.resolve(null);
  /** It ended although nobody asked it to. */
  #crashed: string | null = null;
  #asked = true;

  constructor(options: RegionNodeOptions) {
    this.name = options.name;
    this.clientUrl = options.clientUrl;
    this.peerUrl = options.peerUrl;
    this.adminUrl = options.adminUrl;
    this.frontEndPorts = options.frontEndPorts;
    this.dataFolder = options.dataFolder;
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#run !== null;
  }

  get pid(): number | null {
    return this.#run?.pid ?? null;
  }

  /** Why it ended by itself; null if it did not. */
  get crash(): string | null {
    return this.#crashed;
  }

  /** Whether the node has no data directory yet, and its next start runs this build. */
  get isNewOnThisBuild(): boolean {
    const { bin = skerryBin, env } = this.#options;
    return bin === skerryBin && !existsSync(env['SKERRY_DATA_FOLDER'] ?? this.dataFolder);
  }

  get log(): string {
    return existsSync(this.#options.logFile) ? readFileSync(this.#options.logFile, 'utf8') : '';
  }

  /** Resolves to the exit code when the current process has ended; null: a signal ended it, or none runs. */
  get ended(): Promise<number | null> {
    return this.#ended;
  }

  start(
    extra: {
      readonly args?: readonly string[];
      readonly nodeArgs?: readonly string[];
      readonly env?: Readonly<Record<string, string>>;
      readonly bin?: string;
    } = {},
  ): void {
    if (this.#run !== null) throw new Error(`${this.name} runs already`);
    const { configFile, logFile, bin, env, runner, onMessage, launcher = inOwnProcess } = this.#options;
    this.#run = launcher({
      configFile,
      logFile,
      onMessage,
      args: extra.args ?? [],
      bin: extra.bin ?? bin,
      wrapper: runner,
      nodeArgs: [...this.#options.nodeArgs, ...(extra.nodeArgs ?? [])],
      env: { ...env, ...extra.env },
    });
    this.#asked = false;
    this.#crashed = null;
    this.#ended = this.#run.ended.then((end) => {
      this.#run = null;
      if (!this.#asked) this.#crashed = `${this.name} ended by itself: ${end}`;
      return typeof end === 'number' ? end : null;
    });
  }

  /** Runs `--downgrade` on the data directory of a stopped node. Resolves to the exit code. */
  downgrade(): Promise<number | null> {
    this.start({ args: ['--downgrade'], bin: skerryBin });
    this.#asked = true;
    return this.#ended;
  }

  /** SIGKILL; returns once the process is told, {@link ended} when it is gone. */
  kill(): Promise<number | null> {
    this.#asked = true;
    this.#run?.signal('SIGKILL');
    return this.#ended;
  }

  /** SIGTERM: a planned stop. Resolves to the exit code. */
  stop(): Promise<number | null> {
    this.#asked = true;
    this.#run?.signal('SIGTERM');
    return this.#ended;
  }

  pause(): void {
    this.#run?.signal('SIGSTOP');
  }

  resume(): void {
    this.#run?.signal('SIGCONT');
  }

  /** Resolves to null if the node does not respond. */
  async status(timeoutMs = 1_000): Promise<Status | null> {
    return (await this.#ask('/status', { timeoutMs })) as Status | null;
  }

  /** Whether the process responds to `/livez`, even if it serves no clients yet. */
  async isUp(): Promise<boolean> {
    return (await this.#ask('/livez', {})) !== null;
  }

  /** Whether `/readyz` reports that the node serves consistent calls or, for `local`, calls that need no quorum. */
  async isReady(mode: 'consistent' | 'local' = 'consistent'): Promise<boolean> {
    return (await this.readiness(mode)).status === 200;
  }

  readiness(mode = 'consistent'): Promise<Readiness> {
    return readinessOf(this.adminUrl, mode, { headers: this.#authorization, signal: AbortSignal.timeout(1_000) });
  }

  /** Fault injection: nothing passes between this node and `peers`, as far as this node can help it. */
  async cut(peers: readonly string[]): Promise<void> {
    await this.#order('/chaos/cut', { peers });
  }

  async heal(): Promise<void> {
    await this.#order('/chaos/heal', {});
  }

  /** Fault injection: no link frame passes between this node and these regions. */
  async cutRegions(regions: readonly string[]): Promise<void> {
    await this.#order('/chaos/cut', { regions });
  }

  async healRegions(regions: readonly string[]): Promise<void> {
    await this.#order('/chaos/heal', { regions });
  }

  /** An order to the administration of its region, such as `/admin/regions`. */
  async order(path: string, body: object): Promise<void> {
    await this.#order(path, body);
  }

  /** The first sample of a metric whose line contains `label`. */
  async metric(name: string, label = ''): Promise<number> {
    return (await this.scrape())(name, label);
  }

  /** Fetches the metrics once, and returns a function that reads them like {@link metric}. */
  async scrape(): Promise<(name: string, label?: string) => number> {
    const text = await (await fetch(`${this.adminUrl}/metrics`, { headers: this.#authorization })).text();
    return (name, label = '') => {
      const line = text.split('\n').find((candidate) => candidate.startsWith(`${name}{`) && candidate.includes(label));
      if (line === undefined) throw new Error(`${this.name} has no metric ${name}`);
      return Number(line.split(' ').at(-1));
    };
  }

  /** The wall clock of its process, to the second. */
  async wallMs(): Promise<number> {
    return Date.parse((await fetch(`${this.adminUrl}/livez`)).headers.get('date') ?? '');
  }

  get #authorization(): Record<string, string> {
    const { accessToken } = this.#options;
    return accessToken === undefined ? {} : { authorization: `Bearer ${accessToken}` };
  }

  async #order(path: string, body: object): Promise<void> {
    if ((await this.#ask(path, { body, timeoutMs: orderTimeoutMs })) === null)
      throw new Error(`${this.name} refused ${path}`);
  }

  async #ask(path: string, { body, timeoutMs = 1_000 }: { body?: object; timeoutMs?: number }): Promise<unknown> {
    const headers = { ...this.#authorization, ...(body !== undefined && { 'content-type': 'application/json' }) };
    try {
      const response = await fetch(`${this.adminUrl}${path}`, {
        signal: AbortSignal.timeout(timeoutMs),
        headers,
        ...(body !== undefined && { method: 'POST', body: JSON.stringify(body) }),
      });
      const json: unknown = await response.json();
      return response.ok ? json : null;
    } catch {
      return null;
    }
  }
}
