import { assertPresent, replicaId, type NodeId, type RegionId, type SeededRandom } from '@skerry/base';
import { isPurgeable } from '@skerry/delivery-records';
import {
  readClocks,
  SkerryNode,
  type Log,
  type NodeNetwork,
  type NodeParts,
  type NodeSettings,
  type TurnLoop,
} from '@skerry/node';
import {
  MemoryStorage,
  NodeCore,
  type Effects,
  type LinkedLives,
  type LinkEffects,
  type Now,
  type PeerMessage,
  type RegionDirectoryEntry,
  type CoreOptions,
  type StorageRecord,
  type StorageWrite,
} from '@skerry/replica';
import type { EventQueue } from '../time/event-queue.ts';
import type { Range } from '../time/range.ts';
import { WallClock } from '../time/wall-clock.ts';
import { Cpu, type CpuCosts, type InputKind } from './cpu.ts';
import { Disk, type DiskFailure } from './disk.ts';
import { FailingReads, ReadFailure } from './failing-reads.ts';
import { Incarnations } from './incarnations.ts';
import { NodeProcess } from './node-process.ts';
import { nodeSettingsOf, urlsOf, type MachineSettings } from './settings.ts';
import { inProcessValidator } from './validator.ts';

/** The callbacks through which a machine reports its effects. Only checkers and injected faults need the optional ones. */
export interface MachineEvents {
  onMessages(machine: Machine, to: NodeId, messages: readonly PeerMessage[]): void;
  onLink(machine: Machine, effects: LinkEffects): void;
  onBatch?(machine: Machine, writes: readonly StorageWrite[]): void;
  onBatchDurable?(machine: Machine, writes: readonly StorageWrite[]): void;
  onCrashInTurn?(machine: Machine): void;
  onDiskFailure?(machine: Machine, failure: DiskFailure): void;
}

export interface Hardware {
  readonly syncMs: Range;
  /** Inputs that arrive within this time may be handled in the same turn of the event loop. */
  readonly turnMsMax: number;
  /** If absent, work takes no time. */
  readonly cpuCosts?: CpuCosts | undefined;
  /** Enables {@link Machine.failRead}, which slows down every read. */
  readonly mayFailReads?: boolean;
}

export interface MachineOptions {
  readonly name: NodeId;
  /** The base of the node's replica IDs, to which each data directory adds a multiple of 100. */
  readonly number: number;
  readonly region: RegionId;
  /** Members of the new cluster; null on a spare node. */
  readonly bootstrap: readonly NodeId[] | null;
  readonly hardware: Hardware;
  /** Called at each start. */
  readonly settingsOf: (machine: Machine) => MachineSettings;
  readonly queue: EventQueue;
  readonly random: SeededRandom;
  readonly events: MachineEvents;
}

const silentLog: Log = { level: 'silent', info: () => {}, warn: () => {}, child: () => silentLog };

/** A virtual computer, with a disk, clocks and a process that runs the production node while it is up. */
export class Machine {
  readonly name: NodeId;
  readonly number: number;
  readonly region: RegionId;
  node: SkerryNode | null = null;
  core: NodeCore | null = null;
  storage: MemoryStorage = new MemoryStorage();
  /** The wrapper that injects read failures, if the hardware has that fault. */
  #reads: FailingReads | null = null;
  readonly disk: Disk;
  readonly clock: WallClock;
  /** Null if work takes no time. The process then handles each input at the moment that it arrives. */
  readonly cpu: Cpu | null;
  /** Creates the core at each start. A checker can substitute a subclass that observes it. */
  newCore = (...options: ConstructorParameters<typeof NodeCore>): NodeCore => new NodeCore(...options);
  /** Counts starts of the process. */
  life = 0;
  /** The number of the current data directory. It increases with each wipe. */
  incarnation = 1;
  /**
   * The number of effects that the process may still carry out before it crashes, or null if no such crash is planned.
   */
  crashAfterSteps: number | null = null;
  /** True if the node reports that it cannot reach a leader. Other regions then send their frames to other nodes. */
  isStranded = false;
  /** What the running process has last told its link. */
  regions: readonly RegionDirectoryEntry[] = [];
  lives: LinkedLives | null = null;
  bootstrap: readonly NodeId[] | null;
  /** If true, the node starts with `--sole-survivor`. It stays set until the other members are removed. */
  isSoleSurvivor = false;
  /** If true, the node starts with `--restored`. It stays set until the node's first batch is durable. */
  isRestored = false;
  /** True from the return of an older copy of the disk until the next wipe. */
  hasOlderDisk = false;
  /** Counts how often the files of the data directory were replaced by copies, which a node can notice. */
  copyCount = 0;
  readonly incarnations: Incarnations = new Incarnations();
  readonly #options: MachineOptions;
  #process: NodeProcess | null = null;
  /** True once a node that joined an existing region has caught up on this data directory. */
  #hasCaughtUp = false;
  /** The core's batches, as opposed to those of the node's caches. */
  readonly #coreBatches = new WeakSet<readonly StorageWrite[]>();

  constructor(options: MachineOptions) {
    const { queue, hardware, events } = (this.#options = options);
    this.name = options.name;
    this.number = options.number;
    this.region = options.region;
    this.bootstrap = options.bootstrap;
    this.clock = new WallClock(queue);
    this.cpu = hardware.cpuCosts === undefined ? null : new Cpu({ queue, costs: hardware.cpuCosts });
    this.disk = new Disk({
      machine: this,
      queue,
      random: options.random.fork(),
      syncMs: hardware.syncMs,
      onDurable: (batch) => {
        if (!this.#coreBatches.has(batch)) return;
        this.isRestored = false;
        events.onBatchDurable?.(this, batch);
      },
      onFailure: (failure) => events.onDiskFailure?.(this, failure),
    });
  }

  get paused(): boolean {
    return this.#process?.isPaused === true;
  }

  get pausedMs(): number {
    return this.#process?.pausedMs ?? 0;
  }

  get isUp(): boolean {
    return this.core !== null;
  }

  /** True if the node has processed all of its inputs, and its writes are durable. */
  get isIdle(): boolean {
    return this.#process?.isIdle !== false && this.disk.isIdle;
  }

  /** Identifies one run of the process on one data directory. */
  get label(): string {
    return `${this.name}#${this.incarnation}.${this.life}`;
  }

  get replicaNumber(): number {
    return this.number + 100 * this.incarnation;
  }

  /** The clocks as the core sees them. */
  get now(): Now {
    return this.node?.loop?.now ?? { wallMs: this.clock.wallMs, monoMs: 0 };
  }

  /** The loop of the running node. */
  get loop(): TurnLoop {
    return assertPresent(this.node?.loop, 'the machine is down');
  }

  start(): void {
    const { queue, random, hardware, settingsOf } = this.#options;
    this.life++;
    this.crashAfterSteps = null;
    this.isStranded = false;
    this.lives = null;
    this.#reads = hardware.mayFailReads === true ? new FailingReads(this.storage) : null;
    const process = (this.#process = new NodeProcess({
      queue,
      clock: this.clock,
      random: random.fork(),
      cpu: this.cpu,
      turnMsMax: hardware.turnMsMax,
      execute: (run) => this.#execute(run),
    }));
    const settings = settingsOf(this);
    const nodeSettings = nodeSettingsOf(settings, this.region, this.name);
    const node = (this.node = new SkerryNode(nodeSettings, this.#partsOf(process)));
    const options = this.#coreOptions(settings, nodeSettings);
    this.core = this.newCore(options, this.#reads ?? this.storage, readClocks(process));
    node.attach(this.core, this.#networkOf(process)).start();
    this.disk.onStarted();
    this.#serve(node).catch((error: unknown) => node.loop?.fail(error));
  }

  /** Stops the process, and loses the writes that had not reached the disk. */
  crash(): void {
    this.node?.loop?.stop();
    this.#process?.exit();
    this.node = this.core = this.#process = null;
    this.disk.crash();
  }

  /** Replaces the disk with an empty one, and starts a new incarnation. */
  wipe(): void {
    this.storage = new MemoryStorage();
    this.incarnation++;
    this.hasOlderDisk = false;
    this.#hasCaughtUp = false;
    this.bootstrap = null;
    this.incarnations.wipe();
  }

  /** Replaces the disk's contents with these records. The process must be down. */
  putBack(records: readonly StorageRecord[]): void {
    this.storage = new MemoryStorage();
    this.storage.enqueue(records);
    this.storage.flushOne();
  }

  pause(): void {
    this.#process?.pause();
  }

  resume(): void {
    this.#process?.resume();
  }

  /**
   * Runs the handler of an input in the process that started as `life`. The input waits during a pause, and is dropped
   * if that process has exited.
   */
  receive(life: number, run: () => void, kind: InputKind = 'event'): void {
    if (life === this.life) this.#process?.receive(run, kind);
  }

  /** Like {@link receive}, for a handler that calls the core itself. */
  input(life: number, run: () => void): void {
    this.receive(life, () => this.loop.handleEvent(run));
  }

  /** Makes the running process fail a read after `afterReads` further reads. Null cancels the failure. */
  failRead(afterReads: number | null): void {
    this.#reads?.failAfter(afterReads);
  }

  /** Returns the core's writes that are not in any batch yet. The core must not be used afterwards. */
  takeUnsaved(): readonly StorageWrite[] {
    const store = this.core?.replicasForTests[0]?.nodeContext.store;
    store?.saveDeferred();
    return store?.takeBatch()?.writes ?? [];
  }

  /** Call this before each effect. It returns false if the process is down, or if its planned crash happens now. */
  survivesStep(): boolean {
    if (!this.isUp || this.crashAfterSteps === null || this.crashAfterSteps-- > 0) return this.isUp;
    this.crashAfterSteps = null;
    this.#options.events.onCrashInTurn?.(this);
    return false;
  }

  async #serve(node: SkerryNode): Promise<void> {
    if (this.bootstrap === null && !this.#hasCaughtUp) await node.catchUp();
    if (node !== this.node) return;
    this.#hasCaughtUp = true;
    await node.serve();
  }

  #coreOptions(settings: MachineSettings, { timing, limits }: NodeSettings): CoreOptions {
    return {
      ...settings,
      node: this.name,
      region: this.region,
      replica: replicaId(this.replicaNumber),
      bootstrap: this.bootstrap,
      isSoleVoter: this.isSoleSurvivor,
      directoryId: String(this.copyCount),
      ...(this.isRestored && { restoredAs: replicaId(this.replicaNumber + 100 * (50 + this.life)) }),
      regions: settings.regions.map((region) => ({ region, urls: [`ws://${region}`] })),
      urls: urlsOf(this.name),
      isPurgeable,
      random: this.#options.random.fork(),
      timing,
      limits,
    };
  }

  #partsOf(process: NodeProcess): NodeParts {
    return {
      runtime: process,
      log: silentLog,
      validator: inProcessValidator(() => new Promise(process.nextTurn)),
      fetchKeys: () => Promise.reject(new Error('a virtual node has no network; give the issuer its keys as jwks')),
      storage: {
        get: (key) => this.storage.get(key),
        scan: (range) => this.storage.scan(range),
        submit: (writes) =>
          new Promise((resolve) => {
            if (!process.hasExited && this.survivesStep()) this.disk.submit(writes, resolve);
          }),
      },
    };
  }

  /** The loop performs the rest of a turn's effects even after a crash in that turn, so each callback checks for one. */
  #networkOf(process: NodeProcess): NodeNetwork {
    const { events } = this.#options;
    return {
      onFlushed: (effects) => this.#onFlushed(effects),
      send: (to, messages) => {
        if (!process.hasExited && this.survivesStep()) events.onMessages(this, to, messages);
      },
      link: (effects) => {
        if (!process.hasExited && this.survivesStep()) events.onLink(this, effects);
      },
      onDirectory: (entries) => {
        if (!process.hasExited) this.incarnations.learn(entries);
      },
      onRegions: (regions) => {
        if (process.hasExited) return;
        this.regions = regions;
        this.isStranded = regions.some(({ stranded }) => stranded === true);
      },
      onLives: (lives) => {
        if (!process.hasExited) this.lives = lives;
      },
      onOutdated: (peer) => {
        if (!this.hasOlderDisk)
          this.#fail(
            new Error(`${peer} shows that ${this.label} has lost committed entries, although its disk is intact`),
          );
      },
      onFatal: ({ cause }) => this.#fail(cause),
    };
  }

  #onFlushed(effects: Effects | null): void {
    // Checkers observe the effects, and their reads must not fail.
    this.#allowReadFailures(false);
    this.core?.assertWorkIsScheduled();
    if (effects === null) return;
    this.cpu?.chargeEffects({ syncCount: effects.batch === null ? 0 : 1, answerCount: effects.answers.length });
    if (effects.batch === null) return;
    this.#coreBatches.add(effects.batch.writes);
    this.#options.events.onBatch?.(this, effects.batch.writes);
  }

  #execute(run: () => void): void {
    this.#allowReadFailures(true);
    try {
      run();
    } catch (error) {
      this.#fail(error);
    }
    this.#allowReadFailures(false);
  }

  #allowReadFailures(isAllowed: boolean): void {
    if (this.#reads !== null) this.#reads.isProcess = isAllowed;
  }

  /** Anything but an injected failure is a bug, which must reach the code that runs the queue. The loop would swallow it here. */
  #fail(cause: unknown): void {
    const { queue, events } = this.#options;
    if (cause instanceof ReadFailure) return events.onDiskFailure?.(this, 'readError');
    queue.after(0, () => {
      throw cause;
    });
  }
}
