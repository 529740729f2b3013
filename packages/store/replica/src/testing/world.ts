import {
  nodeId,
  regionId,
  replicaId,
  SeededRandom,
  utf8Decode,
  utf8Encode,
  type ClientId,
  type NodeId,
} from '@skerry/base';
import { decodePeerFrame, encodePeerFrame } from '../messages/peer-frame.ts';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { Release } from '../state/upgrades/cluster-version.ts';
import { handshakeFeatures } from '../messages/announcement.ts';
import { MemoryStorage } from '../store/memory-storage.ts';
import type { RegionContacts } from '../ports/link.ts';
import type { StorageRecord } from '../ports/storage.ts';
import {
  defaultLimits,
  defaultTiming,
  type Effects,
  type LinkEffects,
  type Now,
  type NodeLimits,
  type CoreOptions,
  type NodeTiming,
} from '../node/core-api.ts';
import { awaitsReady } from '../watch/watcher.ts';
import { NodeCore } from '../node-core.ts';
import { isStreamed } from '@skerry/api';
import type { After, Idempotency, Answer, Causality, ControlOperation, Operation, RegionCount } from '@skerry/api';

interface Machine {
  readonly name: NodeId;
  readonly replicaNumber: number;
  readonly storage: MemoryStorage;
  core: NodeCore | null;
  /** The IDs of the batches that were submitted to storage and are not yet durable. */
  batches: number[];
  /** If true, the disk completes no batches. */
  hangs: boolean;
  /** The sync in progress on a slow disk. It covers the first `count` batches. */
  sync: { readonly count: number; readonly endMs: number } | null;
  wallOffsetMs: number;
  monoOffsetMs: number;
  paused: boolean;
  /** True if the last flush had no effects and left no work, and nothing has reached the node since. */
  isIdle: boolean;
  /** The ticks for which the node needs no turn unless an event arrives, and the ticks that it has skipped so far. */
  idleTicks: number;
  owedTicks: number;
  /** True if the storage was replaced with a backup. */
  readonly isRestored?: true;
}

interface Frame {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly bytes: Uint8Array;
  readonly atMs: number;
}

export interface WorldOptions {
  /** Delivers each tick at its time, also to a node that is idle. */
  readonly ticksIdleNodes?: boolean;
  /** By default, an exception in applying an entry fails the test. */
  readonly allowsHalts?: boolean;
  readonly nodeCount?: number;
  readonly partitionCount?: number;
  readonly seed?: number;
  readonly timing?: Partial<NodeTiming>;
  readonly limits?: Partial<NodeLimits>;
  /**
   * Nodes after the first `votersAtStart` start without a Raft configuration and wait to be added. Default: all vote.
   */
  readonly votersAtStart?: number;
  /** The region's name. Default: `r`, with no other regions. */
  readonly region?: string;
  readonly regions?: readonly RegionContacts[];
  readonly linkHasLog?: boolean;
  /** Added to each node's replica ID, to keep the IDs of several regions distinct. */
  readonly replicaBase?: number;
  /** The features in a node's handshake. Default: those of this release. */
  readonly featuresOf?: (name: NodeId) => readonly string[];
  /** See `CoreOptions`. Default: every node hosts every partition. */
  readonly replication?: number | null;
  readonly traitsOf?: (name: NodeId) => Pick<CoreOptions, 'zone' | 'weight' | 'replication'>;
  /** See `CoreOptions`. */
  readonly history?: boolean;
  readonly initialRelease?: Release | undefined;
  readonly voting?: boolean;
  /** Receives the link effects of each turn. */
  readonly onLink?: (node: NodeId, effects: LinkEffects) => void;
}

/** A client call and the responses that it has received. */
export class Call {
  readonly handle: number;
  readonly answers: Answer[] = [];

  constructor(handle: number) {
    this.handle = handle;
  }

  get answer(): Answer | undefined {
    return this.answers.at(-1);
  }
}

const startWallMs = 1_700_000_000_000;

interface StartOptions {
  /** Starts as a joining node, even if it was one of the initial voters. */
  readonly join?: boolean;
  /** Starts as the sole survivor, which drops all other voters. */
  readonly alone?: boolean;
  /** Starts as with `--restored`, under this new writer ID. */
  readonly restoredAs?: number;
  readonly hasFrontEnd?: boolean;
  /** See `CoreOptions`. */
  readonly directoryId?: string;
}

/** Simulates one region in virtual time. By default, a frame takes 1 ms and a disk sync takes 2 ms. */
export class World {
  readonly #options: WorldOptions;
  readonly #machines: Map<NodeId, Machine> = new Map();
  #frames: Frame[] = [];
  readonly #cuts: Set<string> = new Set();
  readonly #calls: Map<number, Call> = new Map();
  readonly #random: SeededRandom;
  /** The number of steps of each kind of deferrable work for which a turn has time. */
  piecesPerTurn: number = Number.POSITIVE_INFINITY;
  /** If true, watchers request each next page automatically. Otherwise they stay at their current page. */
  watchersRead: boolean = true;
  /** A filter for peer messages. A message is dropped if it returns false. */
  passes: (from: NodeId, to: NodeId, message: PeerMessage) => boolean = () => true;
  /** How long a frame takes. Frames keep their order as long as this does not decrease. */
  delayMs: (from: NodeId, to: NodeId) => number = () => 1;
  /** Disks complete their batches at multiples of this time. */
  syncEveryMs: number = 2;
  /** How long a sync that starts now takes on a slow disk, or null for an ordinary disk. Later batches wait for the next sync. */
  slowSyncMs: (name: NodeId) => number | null = () => null;
  /** True while a CPU quota freezes the node. It handles nothing, and misses its ticks. */
  isThrottled: (name: NodeId) => boolean = () => false;
  /** The size of all keys and values that the nodes have written to storage. */
  storedBytes = 0;
  #nowMs = 0;
  #skippedMs = 0;
  #nextHandle = 1;
  readonly #sequences: Map<string, number> = new Map();

  constructor(options: WorldOptions = {}) {
    this.#options = options;
    this.#random = new SeededRandom(options.seed ?? 1);
    const count = options.nodeCount ?? 3;
    for (let i = 1; i <= count; i++) {
      const name = nodeId(`n${i}`);
      this.#machines.set(name, {
        name,
        replicaNumber: (options.replicaBase ?? 0) + i,
        storage: new MemoryStorage(),
        core: null,
        batches: [],
        hangs: false,
        sync: null,
        wallOffsetMs: 0,
        monoOffsetMs: 0,
        paused: false,
        isIdle: false,
        idleTicks: 0,
        owedTicks: 0,
      });
    }
    for (const name of this.#machines.keys()) this.start(name);
  }

  get names(): NodeId[] {
    return [...this.#machines.keys()];
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** An idle node notices a direct change only at the next tick that it needs. Use {@link linkEvent} for an event. */
  core(name: string): NodeCore {
    const { core } = this.#machine(name);
    if (core === null) throw new Error(`${name} is down`);
    return core;
  }

  storage(name: string): MemoryStorage {
    return this.#machine(name).storage;
  }

  isUp(name: string): boolean {
    return this.#machine(name).core !== null;
  }

  start(
    name: string,
    { join = false, alone = false, restoredAs, hasFrontEnd = false, directoryId = 'original' }: StartOptions = {},
  ): void {
    const machine = this.#machine(name);
    const voters = this.names.slice(0, this.#options.votersAtStart ?? this.names.length);
    machine.core = new NodeCore(
      {
        node: machine.name,
        region: regionId(this.#options.region ?? 'r'),
        regions: this.#options.regions ?? [],
        linkHasLog: this.#options.linkHasLog ?? false,
        replica: replicaId(machine.replicaNumber),
        partitionCount: this.#options.partitionCount ?? 1,
        bootstrap: voters.includes(machine.name) && !join ? voters : null,
        isSoleVoter: alone,
        hasFrontEnd,
        directoryId,
        history: this.#options.history ?? false,
        voting: this.#options.voting ?? true,
        initialRelease: this.#options.initialRelease,
        ...(restoredAs === undefined ? {} : { restoredAs: replicaId(restoredAs) }),
        ...(this.#options.replication === undefined ? {} : { replication: this.#options.replication }),
        ...this.#options.traitsOf?.(machine.name),
        urls: { peerUrl: `ws://${name}/peer`, clientUrl: `ws://${name}/client`, adminUrl: `http://${name}/admin` },
        isPurgeable: () => false,
        random: this.#random.fork(),
        timing: { ...defaultTiming, ...this.#options.timing },
        limits: { ...defaultLimits, ...this.#options.limits },
      },
      machine.storage,
      this.#now(machine),
    );
    for (const other of this.#machines.values()) {
      if (other.core === null || other === machine || this.#isCut(machine.name, other.name)) continue;
      this.#connect(other, machine);
      this.#connect(machine, other);
    }
  }

  /** Notifies `one` that it is connected to `other`. */
  #connect(one: Machine, other: Machine): void {
    one.core?.peerUp(other.name, this.#now(one), new Set(this.#options.featuresOf?.(other.name) ?? handshakeFeatures));
  }

  /** Kills the node's process, which loses all writes that are not durable. */
  crash(name: string): void {
    const machine = this.#machine(name);
    machine.core = null;
    machine.owedTicks = 0;
    machine.storage.crash();
    machine.batches = [];
    machine.sync = null;
    this.#frames = this.#frames.filter((frame) => frame.to !== name && frame.from !== name);
    for (const other of this.#machines.values()) other.core?.peerDown(machine.name, true, this.#now(other));
  }

  /** Returns a copy of the node's durable records. */
  backup(name: string): readonly StorageRecord[] {
    return [...this.#machine(name).storage.scan({ from: '', to: '\uffff' })].map(({ key, value }) => ({
      key,
      value: value.slice(),
    }));
  }

  /** Replaces a crashed node's storage with the records from {@link backup}. */
  restore(name: string, records: readonly StorageRecord[]): void {
    const machine = this.#machine(name);
    const storage = new MemoryStorage();
    storage.enqueue(records);
    storage.flushOne();
    this.#machines.set(machine.name, { ...machine, storage, isRestored: true });
  }

  /** Crashes the node, and gives it an empty disk and a new replica ID. */
  wipe(name: string): void {
    const machine = this.#machine(name);
    this.crash(name);
    this.#machines.set(machine.name, {
      ...machine,
      storage: new MemoryStorage(),
      replicaNumber: machine.replicaNumber + 100,
    });
  }

  pause(name: string): void {
    this.#machine(name).paused = true;
  }

  resume(name: string): void {
    this.#machine(name).paused = false;
  }

  hangDisk(name: string, hangs: boolean): void {
    this.#machine(name).hangs = hangs;
  }

  setStorageFull(name: string, isFull: boolean, { isStalled = isFull }: { readonly isStalled?: boolean } = {}): void {
    this.core(name).setStorageFull(isFull, this.#now(this.#machine(name)), isStalled);
  }

  setClock(name: string, offsetMs: number): void {
    this.#machine(name).wallOffsetMs = offsetMs;
  }

  /** Makes the monotonic clock of one node jump forward. */
  jumpMonotonicClock(name: string, ms: number): void {
    this.#machine(name).monoOffsetMs += ms;
  }

  /** Advances the wall and monotonic clocks of all nodes without running any turns. */
  skip(ms: number): void {
    this.#skippedMs += ms;
  }

  cut(a: string, b: string): void {
    this.#cuts.add(`${a}|${b}`).add(`${b}|${a}`);
    this.#frames = this.#frames.filter((frame) => !this.#isCut(frame.from, frame.to));
    for (const [one, other] of [
      [a, b],
      [b, a],
    ] as const)
      this.#machine(one).core?.peerDown(nodeId(other), false, this.#now(this.#machine(one)));
  }

  heal(): void {
    const cuts = [...this.#cuts];
    this.#cuts.clear();
    for (const pair of cuts) {
      const [a, b] = pair.split('|') as [string, string];
      if (this.isUp(a) && this.isUp(b)) this.#connect(this.#machine(a), this.#machine(b));
    }
  }

  /** Partitions `name` from all other nodes. */
  isolate(name: string): void {
    for (const other of this.names) if (other !== name) this.cut(name, other);
  }

  call(
    name: string,
    operation: Operation | ControlOperation,
    {
      timeoutMs = null,
      client = 'a',
      clientId: id = this.clientIdOf(client),
      sequence,
      retry = false,
      answeredBelow = 0,
      regions,
      after,
      idempotency,
      author,
      ...ofRenewal
    }: {
      timeoutMs?: number | null;
      client?: string;
      /** The default is derived from `client`. */
      clientId?: ClientId;
      sequence?: number;
      retry?: boolean;
      answeredBelow?: number;
      regions?: RegionCount | 'global';
      after?: After;
      idempotency?: Idempotency;
      author?: string;
      needsTicket?: boolean;
      authorizedAtMs?: number;
    } = {},
  ): Call {
    const handle = this.#nextHandle++;
    const call = new Call(handle);
    this.#calls.set(handle, call);
    const next = sequence ?? (this.#sequences.get(client) ?? 0) + 1;
    this.#sequences.set(client, Math.max(next, this.#sequences.get(client) ?? 0));
    const machine = this.#machine(name);
    const wasIdle = machine.isIdle && machine.owedTicks === 0;
    const needsFlush = this.core(name).request(
      handle,
      {
        operation,
        id: { client: id, sequence: next, answeredBelow, retry, idempotency },
        timeoutMs,
        ...(regions !== undefined && { regions }),
        ...(after && { after }),
        ...(author !== undefined && { author }),
        ...ofRenewal,
      },
      this.#now(machine),
    );
    machine.isIdle = wasIdle && !needsFlush;
    return call;
  }

  /** Sends a read for a session that has already seen the positions in `after`. */
  callAfter(
    name: string,
    operation: Operation,
    { after, timeoutMs }: { after: Causality; timeoutMs: number | null },
  ): Call {
    const handle = this.#nextHandle++;
    const call = new Call(handle);
    this.#calls.set(handle, call);
    this.core(name).request(handle, { operation, timeoutMs, after }, this.#now(this.#machine(name)));
    return call;
  }

  /** Cancels a call, as if its client had disconnected. */
  cancel(name: string, call: Call): void {
    this.core(name).cancel(call.handle);
    this.#machine(name).isIdle = false;
  }

  clientIdOf(name: string): ClientId {
    // Sessions may expire during skipped time, so each skip gives the clients new IDs.
    const birth = this.#skippedMs.toString(16).padStart(12, '0');
    return (birth +
      [...name]
        .map((c) => c.charCodeAt(0).toString(16))
        .join('')
        .padStart(20, '0')
        .slice(-20)) as ClientId;
  }

  /** Runs until `condition` holds; throws after `limitMs` of virtual time. */
  until(condition: () => boolean, limitMs = 10_000, what = 'condition'): void {
    const end = this.#nowMs + limitMs;
    while (!condition()) {
      if (this.#nowMs >= end) throw new Error(`${what} does not hold after ${limitMs} ms of virtual time`);
      this.step();
    }
  }

  run(ms: number): void {
    const end = this.#nowMs + ms;
    while (this.#nowMs < end) this.step();
  }

  /** Runs until the call has a response, and returns it. */
  settle(call: Call, limitMs = 10_000): Answer {
    this.until(() => call.answer !== undefined, limitMs, 'an answer');
    return call.answer as Answer;
  }

  leader(partition = 0): NodeId | null {
    for (const { name, core } of this.#machines.values()) {
      const status = core?.status.node().partitions[partition];
      if (status?.role === 'leader' && status.quorum) return name;
    }
    return null;
  }

  awaitLeader(partition = 0): NodeId {
    this.until(() => this.leader(partition) !== null, 10_000, 'a leader');
    return this.leader(partition) as NodeId;
  }

  /** Delivers an event, such as a link's, to a node, if it is running. */
  linkEvent(name: string, event: (core: NodeCore, now: Now) => void): void {
    const machine = this.#machine(name);
    if (machine.core !== null) event(machine.core, this.#now(machine));
  }

  /** Simulates one millisecond. */
  step(): void {
    this.#nowMs++;
    if (this.#frames.length > 0) this.#deliverFrames();
    for (const machine of this.#machines.values()) {
      // The timer of an idle node keeps running while the node is frozen.
      if (this.isThrottled(machine.name)) machine.idleTicks = 0;
      else if (machine.core !== null && !machine.paused) this.#turn(machine, machine.core);
    }
  }

  #isRunning({ name, paused }: Machine): boolean {
    return !paused && !this.isThrottled(name);
  }

  /** The number of batches that the node's disk completes now. */
  #syncedCount(machine: Machine): number {
    if (machine.hangs || machine.batches.length === 0) return 0;
    if (machine.sync === null) {
      const syncMs = this.slowSyncMs(machine.name);
      if (syncMs === null) return this.#nowMs % this.syncEveryMs === 0 ? machine.batches.length : 0;
      machine.sync = { count: machine.batches.length, endMs: this.#nowMs + syncMs };
    }
    const { count, endMs } = machine.sync;
    if (this.#nowMs < endMs) return 0;
    machine.sync = null;
    return count;
  }

  #deliverFrames(): void {
    const isDue = (frame: Frame): boolean => frame.atMs <= this.#nowMs && this.#isRunning(this.#machine(frame.to));
    const due = this.#frames.filter(isDue);
    if (due.length > 0) this.#frames = this.#frames.filter((frame) => !isDue(frame));
    for (const { from, to, bytes } of due) {
      const machine = this.#machine(to);
      for (const message of decodePeerFrame(bytes)) machine.core?.receive(from, message, this.#now(machine));
    }
  }

  /** Like the server's event loop, this does not flush an idle node between its ticks, and batches the ticks that it does not need. */
  #turn(machine: Machine, core: NodeCore): void {
    const syncedCount = this.#syncedCount(machine);
    const isSyncDue = syncedCount > 0;
    const isTickDue = this.#nowMs % defaultTiming.tickMs === 0;
    if (isTickDue) machine.owedTicks++;
    if (machine.isIdle && !isSyncDue && !(isTickDue && machine.owedTicks >= machine.idleTicks)) return;
    const now = this.#now(machine);
    if (isSyncDue) {
      for (const id of machine.batches.splice(0, syncedCount)) {
        machine.storage.flushOne();
        core.onDurable(id, now);
      }
    }
    const used = { log: 0, listings: 0, watches: 0 };
    const effects = core.flush(now, (slice) => ++used[slice] < this.piecesPerTurn);
    core.assertWorkIsScheduled();
    for (const { id, outOfService } of core.replicasForTests)
      if (outOfService?.kind === 'halted' && this.#options.allowsHalts !== true)
        throw new Error(`partition ${id} of ${machine.name} has halted: ${outOfService.cause}`);
    if (core.status.outdatedBy !== null && machine.isRestored !== true)
      throw new Error(`${core.status.outdatedBy} shows that ${machine.name} has lost committed entries`);
    machine.isIdle = effects === null && !core.isBehind;
    machine.idleTicks = machine.isIdle && this.#options.ticksIdleNodes !== true ? core.idleTicks() : 0;
    this.deliver(machine.name, effects);
  }

  /** Performs the effects that a flush of the node returned. */
  deliver(name: string, effects: Effects | null): void {
    if (effects === null) return;
    const machine = this.#machine(name);
    const now = this.#now(machine);
    if (effects.batch !== null) {
      machine.storage.enqueue(effects.batch.writes);
      for (const { key, value } of effects.batch.writes) this.storedBytes += key.length + (value?.length ?? 0);
      machine.batches.push(effects.batch.id);
    }
    for (const [to, messages] of effects.messages) {
      if (this.#isCut(machine.name, to) || !this.#machines.has(to) || !this.isUp(to)) continue;
      const passing = messages.filter((message) => this.passes(machine.name, to, message));
      const atMs = this.#nowMs + this.delayMs(machine.name, to);
      if (passing.length > 0) this.#frames.push({ from: machine.name, to, bytes: encodePeerFrame(passing), atMs });
    }
    if (effects.link !== null) this.#options.onLink?.(machine.name, effects.link);
    for (const { handle, answer } of effects.answers) {
      this.#calls.get(handle)?.answers.push(answer);
      if (this.watchersRead && isStreamed(answer) && awaitsReady(answer)) machine.core?.watchReady(handle, now);
    }
  }

  #isCut(a: string, b: string): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(`${a}|${b}`);
  }

  /** Reads the node's clocks for an event, which the node's next turn must flush. The skipped ticks precede the event. */
  #now(machine: Machine): Now {
    machine.isIdle = false;
    const monoMs = this.#nowMs + this.#skippedMs;
    const now = { wallMs: startWallMs + monoMs + machine.wallOffsetMs, monoMs: monoMs + machine.monoOffsetMs };
    const count = machine.owedTicks;
    machine.owedTicks = 0;
    if (count > 0) machine.core?.tick(now, count);
    return now;
  }

  #machine(name: string): Machine {
    const machine = this.#machines.get(name as NodeId);
    if (machine === undefined) throw new Error(`no node ${name}`);
    return machine;
  }
}

export function set(key: string, value: string, consistent = true): Operation {
  return { kind: 'set', key, value: utf8Encode(value), consistent };
}

/** A write of the largest value that the default limits allow. */
export function largeSet(key: string, consistent: boolean): Operation {
  return { kind: 'set', key, value: new Uint8Array(512 * 1_024).fill(7), consistent };
}

export function get(key: string, consistent = true): Operation {
  return { kind: 'get', key, consistent };
}

export function swap(key: string, newValue: string | null, oldValue: string | null): Operation {
  const bytes = (text: string | null): Uint8Array | null => (text === null ? null : utf8Encode(text));
  return { kind: 'swap', key, newValue: bytes(newValue), oldValue: bytes(oldValue) };
}

export function versionIn(answer: Answer): string {
  return answer.kind === 'key' ? (answer.version ?? '') : '';
}

/** The value in a response for one key, as text. */
export function valueOf(answer: Answer | undefined): string | null {
  if (answer?.kind !== 'key') throw new Error(`not a key answer: ${JSON.stringify(answer)}`);
  return answer.value === null ? null : utf8Decode(answer.value);
}
