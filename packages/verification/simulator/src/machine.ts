import { nodeId, replicaId, type NodeId, type RegionId, type SeededRandom } from '@skerry/base';
import {
  defaultLimits,
  defaultTiming,
  MemoryStorage,
  Replica,
  type Effects,
  type LinkedLives,
  type LinkEffects,
  type Now,
  type PeerMessage,
  type RegionDirectoryEntry,
  type ReplicaOptions,
  type StorageRecord,
} from '@skerry/replica';
import { Cpu, type InputKind } from './cpu.ts';
import { Disk, type DiskFailure } from './disk.ts';
import type { EventQueue } from './event-queue.ts';
import { FailingReads, ReadFailure } from './failing-reads.ts';
import { Incarnations } from './incarnations.ts';
import { traitsOf, type Plan } from './plan.ts';
import { WallClock } from './wall-clock.ts';

/** The callbacks through which a machine reports its effects to the simulation. */
export interface MachineEvents {
  onMessages(machine: Machine, to: NodeId, messages: readonly PeerMessage[]): void;
  onAnswer(machine: Machine, answer: Effects['answers'][number]): void;
  onBatchDurable(machine: Machine, writes: NonNullable<Effects['batch']>['writes']): void;
  onBatch(machine: Machine, writes: NonNullable<Effects['batch']>['writes']): void;
  onCrashInTurn(machine: Machine): void;
  onDiskFailure(machine: Machine, failure: DiskFailure): void;
  onLink(machine: Machine, effects: LinkEffects): void;
  /** Called when the list of members or of regions has changed. */
  onLearned(machine: Machine, effects: Effects): void;
}

export interface MachineOptions {
  readonly name: NodeId;
  /** The node's number. Each region has its own range of numbers: see {@link homeOf}. */
  readonly number: number;
  readonly region: RegionId;
  /** The other regions in the node's settings. */
  readonly regions: readonly RegionId[];
  /** Members of the new cluster; null on a spare node. */
  readonly bootstrap: readonly NodeId[] | null;
  readonly plan: Plan;
  readonly queue: EventQueue;
  readonly random: SeededRandom;
  readonly events: MachineEvents;
}

/** A simulated computer, with a disk, clocks and a process that runs the production replica while it is up. */
export class Machine {
  readonly name: NodeId;
  replica: Replica | null = null;
  storage: MemoryStorage = new MemoryStorage();
  /** The wrapper that injects read failures, if the plan has that fault. */
  #reads: FailingReads | null = null;
  readonly disk: Disk;
  readonly clock: WallClock;
  /** Null unless the plan charges for CPU time. The process then handles each input at the moment that it arrives. */
  readonly cpu: Cpu | null;
  /** Creates the replica at each start. A mode can substitute a subclass that observes it. */
  newReplica = (...options: ConstructorParameters<typeof Replica>): Replica => new Replica(...options);
  /** Counts starts of the process. */
  life = 0;
  /** The number of the current data directory. It increases with each wipe. */
  incarnation = 1;
  paused = false;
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
  readonly incarnations: Incarnations = new Incarnations();
  readonly #options: MachineOptions;
  #monoOriginMs = 0;
  /** The inputs that arrived while the process was paused. */
  #held: (() => void)[] = [];
  #turnDue = false;
  /** True if a tick waits for the CPU. Like an interval timer, it fires once however late it is. */
  #isTickDue = false;
  #turns = 0;
  /**
   * The number of ticks that the idle replica can still skip, and the number that it has skipped. Production nodes skip
   * idle ticks too.
   */
  #restTicks = 0;
  #owedTicks = 0;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.name = options.name;
    this.bootstrap = options.bootstrap;
    this.clock = new WallClock(options.queue);
    const costs = options.plan.load?.costs;
    this.cpu =
      costs === undefined
        ? null
        : new Cpu({ queue: options.queue, costs, runTurn: (inputs) => this.#paidTurn(inputs) });
    this.disk = new Disk({
      machine: this,
      queue: options.queue,
      random: options.random.fork(),
      syncMs: options.plan.syncMs,
      onDurable: (batch) => {
        this.isRestored = false;
        options.events.onBatchDurable(this, batch);
      },
      onFailure: (failure) => options.events.onDiskFailure(this, failure),
    });
  }

  get isUp(): boolean {
    return this.replica !== null;
  }

  /** True if the node has processed all of its inputs, and its writes are durable. */
  get isIdle(): boolean {
    return !this.#turnDue && this.disk.isIdle;
  }

  /** Identifies one run of the process on one data directory. */
  get label(): string {
    return `${this.name}#${this.incarnation}.${this.life}`;
  }

  get replicaNumber(): number {
    return this.#options.number + 100 * this.incarnation;
  }

  get now(): Now {
    return { wallMs: this.clock.wallMs, monoMs: this.#options.queue.nowMs - this.#monoOriginMs };
  }

  start(): void {
    const { plan, queue, random, region, regions } = this.#options;
    this.life++;
    this.paused = false;
    this.crashAfterSteps = null;
    // Vary the origin of the monotonic clock, because it is arbitrary in production.
    this.#monoOriginMs = queue.nowMs - [0, 3_600_000, 12.5][random.uint32() % 3]!;
    const options: ReplicaOptions = {
      node: this.name,
      region,
      replica: replicaId(this.replicaNumber),
      partitionCount: plan.partitionCount,
      bootstrap: this.bootstrap,
      isSoleVoter: this.isSoleSurvivor,
      ...(plan.topologies?.nonVoters.includes(homeOf(this.#options.number)) === true && { voting: false }),
      history: plan.history?.enableAtMs === null,
      // A rebuilt region learns the version from the regions in its settings, if there are any.
      ...(plan.finalizeShare !== undefined && (this.incarnation === 1 || regions.length === 0)
        ? { initialRelease: plan.initialRelease ?? 3 }
        : {}),
      ...(plan.identity !== undefined && { initialRelease: plan.identity.release }),
      ...(this.isRestored ? { restoredAs: replicaId(this.replicaNumber + 100 * (50 + this.life)) } : {}),
      regions: regions.map((other) => ({ region: other, urls: [`ws://${other}`] })),
      ...(plan.replication === undefined ? {} : { replication: plan.replication }),
      ...traitsOf(plan, { number: this.#options.number, life: this.life }),
      linkHasLog: plan.others.length > 0 && plan.link.hasLog,
      urls: {
        peerUrl: `ws://${this.name}/peer`,
        clientUrl: `ws://${this.name}/client`,
        adminUrl: `http://${this.name}/admin`,
      },
      random: random.fork(),
      // Nodes follow every jump of their clocks, because the invariants must also hold when wrong times reach timestamps.
      timing: { ...defaultTiming, clockJumpMsMax: Number.MAX_SAFE_INTEGER, ...plan.timing },
      limits: { ...defaultLimits, ...plan.limits },
    };
    this.#reads = plan.faults.has('readError') ? new FailingReads(this.storage) : null;
    this.replica = this.newReplica(options, this.#reads ?? this.storage, this.now);
    if (this.disk.isFull) this.replica.setStorageFull(true, this.now);
    this.isStranded = false;
    this.lives = null;
    this.#restTicks = 0;
    this.#owedTicks = 0;
    this.#scheduleTick(this.life);
    this.#scheduleTurn();
  }

  /** Stops the process, and loses the writes that had not reached the disk. */
  crash(): void {
    this.replica = null;
    this.paused = false;
    this.#held = [];
    this.#turnDue = false;
    this.#isTickDue = false;
    this.cpu?.clear();
    this.disk.crash();
  }

  /** Replaces the disk with an empty one, and starts a new incarnation. */
  wipe(): void {
    this.storage = new MemoryStorage();
    this.incarnation++;
    this.hasOlderDisk = false;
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
    this.paused = true;
    this.cpu?.pause();
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    this.cpu?.resume();
    const held = this.#held;
    this.#held = [];
    for (const run of held) this.input(this.life, run);
  }

  /**
   * Delivers an input to the process that started as `life`. The input waits during a pause, and is dropped if that
   * process has exited.
   */
  input(life: number, run: () => void, kind: InputKind = 'event'): void {
    if (this.replica === null || life !== this.life) return;
    if (this.cpu !== null) return this.cpu.add(kind, run);
    if (this.paused) {
      this.#held.push(() => run());
      return;
    }
    const isAlive = this.#process(() => {
      this.#tick(0);
      run();
    });
    if (isAlive !== null) this.#scheduleTurn();
  }

  /** Delivers the skipped ticks, plus `more`. */
  #tick(more: number): void {
    const count = this.#owedTicks + more;
    this.#owedTicks = 0;
    if (count > 0) this.replica?.tick(this.now, count);
  }

  #scheduleTick(life: number): void {
    const { queue, plan } = this.#options;
    queue.after(plan.timing.tickMs ?? defaultTiming.tickMs, () => {
      if (life !== this.life || this.replica === null) return;
      this.#scheduleTick(life);
      if (this.paused) return;
      if (this.#restTicks > 1) {
        this.#restTicks--;
        this.#owedTicks++;
        return;
      }
      if (this.cpu !== null) {
        this.#isTickDue = true;
        this.cpu.requestTurn();
      } else if (this.#process(() => this.#tick(1)) !== null) this.#turn();
    });
  }

  /** Runs a turn whose CPU time has passed. */
  #paidTurn(inputs: readonly (() => void)[]): void {
    const ticks = this.#isTickDue ? 1 : 0;
    this.#isTickDue = false;
    const isAlive = this.#process(() => {
      this.#tick(ticks);
      for (const run of inputs) run();
    });
    if (isAlive !== null) this.#turn();
  }

  /** Makes the running process fail a read after `afterReads` further reads. Null cancels the failure. */
  failRead(afterReads: number | null): void {
    this.#reads?.failAfter(afterReads);
  }

  /**
   * Runs code as the node's process, and returns its result. Returns null if an injected read failure crashed the
   * process.
   */
  #process<T>(run: () => T): { readonly came: T } | null {
    const reads = this.#reads;
    if (reads === null) return { came: run() };
    reads.isProcess = true;
    try {
      return { came: run() };
    } catch (error) {
      if (!(error instanceof ReadFailure)) throw error;
      this.#options.events.onDiskFailure(this, 'readError');
      return null;
    } finally {
      reads.isProcess = false;
    }
  }

  /** Schedules an event-loop turn. Inputs that arrive close together are handled in the same turn. */
  #scheduleTurn(): void {
    if (this.cpu !== null) return this.cpu.requestTurn();
    if (this.#turnDue) return;
    this.#turnDue = true;
    const { life } = this;
    const { plan, random } = this.#options;
    this.#options.queue.after(((random.uint32() % 8) * plan.turnMsMax) / 7, () => {
      if (life !== this.life || !this.#turnDue) return;
      this.#turnDue = false;
      if (!this.paused) this.#turn();
    });
  }

  #turn(): void {
    const { events } = this.#options;
    // Vary the work budget of each turn, independently of how much work is waiting.
    let piecesLeft = this.#turns++ % 4;
    const flushed = this.#process(() => this.replica?.flush(this.now, () => piecesLeft-- > 0) ?? null);
    if (flushed === null) return;
    this.replica?.assertNoMissedWakeUp();
    const outdatedBy = this.replica?.outdatedBy ?? null;
    if (outdatedBy !== null && !this.hasOlderDisk)
      throw new Error(`${outdatedBy} shows that ${this.label} has lost committed entries, although its disk is intact`);
    if (this.replica?.isBehind === true) this.#scheduleTurn();
    const { came: effects } = flushed;
    this.#restTicks = this.replica?.idleTicks() ?? 0;
    if (effects === null) return;
    this.cpu?.chargeEffects({ syncCount: effects.batch === null ? 0 : 1, answerCount: effects.answers.length });
    if (effects.batch !== null) {
      events.onBatch(this, effects.batch.writes);
      if (this.#crashesHere()) return;
      this.disk.submit(effects.batch.id, effects.batch.writes);
    }
    for (const [to, messages] of effects.messages) {
      if (this.#crashesHere()) return;
      events.onMessages(this, to, messages);
    }
    if (effects.regions !== null) this.isStranded = effects.regions.some(({ stranded }) => stranded === true);
    this.regions = effects.regions ?? this.regions;
    this.lives = effects.lives ?? this.lives;
    if (effects.directory !== null || effects.regions !== null) events.onLearned(this, effects);
    for (const answer of effects.answers) {
      if (this.#crashesHere()) return;
      events.onAnswer(this, answer);
    }
    if (effects.directory !== null) this.incarnations.learn(effects.directory);
    if (effects.link === null) return;
    if (this.#crashesHere()) return;
    events.onLink(this, effects.link);
  }

  /** Returns the replica's writes that are not in any batch yet. The replica must not be used afterwards. */
  takeUnsaved(): NonNullable<Effects['batch']>['writes'] {
    const store = this.replica?.partitionsForTests[0]?.turn.store;
    store?.saveDeferred();
    return store?.takeBatch()?.writes ?? [];
  }

  #crashesHere(): boolean {
    if (this.crashAfterSteps === null || this.crashAfterSteps-- > 0) return false;
    this.crashAfterSteps = null;
    this.#options.events.onCrashInTurn(this);
    return true;
  }
}

/** Returns the name of node `number` in the region with the 0-based `index`. */
export function nodeName(index: number, number: number): NodeId {
  return nodeId(index === 0 ? `n${number}` : `r${index + 1}-n${number}`);
}

const replicasPerRegion = 10_000;

export function firstReplicaOf(index: number): number {
  return index * replicasPerRegion;
}

/** Index of the region that a replica number belongs to. */
export function homeOf(replica: number): number {
  return Math.floor(replica / replicasPerRegion);
}
