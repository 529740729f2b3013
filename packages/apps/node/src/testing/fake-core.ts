import { Latency, type NodeId, type PartitionId, type RegionId, type ReplicaId } from '@skerry/base';
import { MemoryStorage } from '@skerry/replica';
import type {
  Answer,
  ClientRequest,
  DirectoryEntry,
  Effects,
  LinkEffects,
  LogBatch,
  NodeStatus,
  Now,
  PeerMessage,
  RegionDirectoryEntry,
  RegionStatus,
  RequestHandle,
  Seen,
  StorageWrite,
} from '@skerry/replica';
import { isSystemKey } from '../callers/rights.ts';
import type { CoreStatusLike, NodeCoreLike } from '../loop/core-like.ts';
import { currentRelease } from '@skerry/replica';

export type FakeEvent =
  | { readonly kind: 'request'; readonly handle: RequestHandle; readonly request: ClientRequest }
  | { readonly kind: 'cancel'; readonly handle: RequestHandle }
  | { readonly kind: 'watchReady'; readonly handle: RequestHandle }
  | { readonly kind: 'receive'; readonly from: NodeId; readonly message: PeerMessage }
  | { readonly kind: 'peerUp'; readonly node: NodeId }
  | { readonly kind: 'peerDown'; readonly node: NodeId; readonly reset: boolean }
  | { readonly kind: 'receiveFrame'; readonly from: RegionId; readonly frame: Uint8Array }
  | { readonly kind: 'receiving'; readonly from: RegionId }
  | { readonly kind: 'receiveEntries'; readonly batch: LogBatch }
  | {
      readonly kind: 'published';
      readonly partition: PartitionId;
      readonly origin: ReplicaId;
      readonly last: number;
    }
  | { readonly kind: 'regionUp'; readonly region: RegionId }
  | { readonly kind: 'regionDown'; readonly region: RegionId }
  | { readonly kind: 'tick' }
  | { readonly kind: 'durable'; readonly id: number }
  | { readonly kind: 'storageFull'; readonly full: boolean }
  | { readonly kind: 'saveApplied' };

/** A core that records its calls and responds as scripted. Ticks and flushes are only counted. */
export class FakeCore implements NodeCoreLike {
  readonly events: FakeEvent[] = [];
  ticks = 0;
  idleTicksAhead = 0;
  flushes = 0;
  /** The result of `request`. */
  needsFlush = true;
  /** The number of flushes for which `isBehind` stays true. */
  flushesBehind = 0;
  /** Produces the response to a request in the same turn. Null defers it: see {@link answer}. */
  onRequest: (request: ClientRequest, handle: RequestHandle) => Answer | null = () => null;
  /** Thrown by the next call of any method. */
  failure: Error | null = null;
  nodeStatus: NodeStatus = { node: 'fake' as NodeId, partitions: [], storageFull: false, peers: [] };
  numbers: Record<string, number> = {};
  clusterMs = 1_700_000_000_000;
  regionStatus: RegionStatus[] = [];
  conflicts: ReturnType<CoreStatusLike['conflictCounts']> = [];
  applied: Seen = { version: 0, partitions: [] };
  readonly status: { -readonly [Name in keyof CoreStatusLike]: CoreStatusLike[Name] } = {
    node: () => this.nodeStatus,
    metrics: () => this.numbers,
    seen: () => this.applied,
    regions: () => this.regionStatus,
    conflictCounts: () => this.conflicts,
    outdatedBy: null,
    historyConflict: null,
    differingPeers: [],
    restoreAwaits: [],
    olderDisks: () => ({
      awaitedByCopy: [],
      recoveringFrom: [],
      setBackAtMs: null,
      hasForfeitedShares: false,
      isBehind: false,
    }),
    isRemoved: false,
    isRegionRemoved: false,
    isSynchronized: true,
    awaitsOtherRegions: false,
    hasGlobalConditions: false,
    clusterVersion: currentRelease,
    mismatchCount: 0,
    stalenessMs: 0,
    commitLatency: new Latency(),
    stored: new MemoryStorage(),
    migratedFrom: null,
    msSinceOtherWriter: () => Infinity,
    unsettledWrites: () => [],
    lastingKeys: () => [],
    leasedKeys: () => [['skerry/lock/a', '\0internal'], ['service']],
    housekeepingStalls: () => [],
    outOfService: () => [],
    stoppedPartitions: () => [],
    mismatches: () => [],
    catchUps: () => [],
    placementWarnings: () => [],
    clockStatus: () => ({ nowMs: 0, stampMs: 0, isInDoubt: false, stampsAheadMs: 0, jump: null }),
    upgradeStatus: () => ({ release: '0.8', clusterVersion: '0.8', state: 'finalized', obstacles: [], regions: [] }),
    votingRegions: () => ({
      kind: 'voters',
      version: 0,
      voters: [],
      mayVote: false,
      incarnation: 0,
      lockTtlMsMax: 0,
      pending: null,
    }),
    spaceStatus: () => ({
      disk: 'ok',
      fullPartitions: [],
      fullNodes: [],
      catchingUp: [],
      retained: null,
      laggingRegions: [],
      hasPeers: false,
    }),
  };
  /** Produces the response to `watchReady` in the same turn, or null for none. */
  onWatchReady: (handle: RequestHandle) => Answer | null = () => null;
  #batches: Effects['batch'][] = [];
  #messages = new Map<NodeId, PeerMessage[]>();
  #answers: { handle: RequestHandle; answer: Answer }[] = [];
  #directory: readonly DirectoryEntry[] | null = null;
  #regions: readonly RegionDirectoryEntry[] | null = null;
  #link: LinkEffects | null = null;
  #lastBatch = 0;

  request(handle: RequestHandle, request: ClientRequest): boolean {
    const { operation } = request;
    // The node's own watch of the access rules, which are empty here.
    if (operation.kind === 'watch' && isSystemKey(operation.key)) {
      this.answer(handle, { kind: 'watch', events: [], cursor: '', reset: 'last' });
      return true;
    }
    // The node's own read of the instances' reports, which starts on a timer. It stays open, as it would without a quorum.
    if (
      operation.kind === 'list' &&
      isSystemKey(operation.prefix) &&
      request.timeoutMs === null &&
      operation.limit === 1
    )
      return true;
    this.#note({ kind: 'request', handle, request });
    const answer = this.onRequest(request, handle);
    if (answer !== null) this.answer(handle, answer);
    return this.needsFlush;
  }

  cancel(handle: RequestHandle): void {
    this.#note({ kind: 'cancel', handle });
  }

  watchProgress(): void {}

  watchReady(handle: RequestHandle): void {
    this.#note({ kind: 'watchReady', handle });
    const answer = this.onWatchReady(handle);
    if (answer !== null) this.answer(handle, answer);
  }

  receive(from: NodeId, message: PeerMessage): void {
    this.#note({ kind: 'receive', from, message });
  }

  peerUp(node: NodeId): void {
    this.#note({ kind: 'peerUp', node });
  }

  peerDown(node: NodeId, reset: boolean): void {
    this.#note({ kind: 'peerDown', node, reset });
  }

  receiveFrame(from: RegionId, frame: Uint8Array): void {
    this.#note({ kind: 'receiveFrame', from, frame });
  }

  receiving(from: RegionId): void {
    this.#note({ kind: 'receiving', from });
  }

  receiveEntries(batch: LogBatch): void {
    this.#note({ kind: 'receiveEntries', batch });
  }

  published(partition: PartitionId, origin: ReplicaId, last: number): void {
    this.#note({ kind: 'published', partition, origin, last });
  }

  regionUp(region: RegionId): void {
    this.#note({ kind: 'regionUp', region });
  }

  introduce(): Uint8Array {
    return Uint8Array.of(0);
  }

  admit(): ReturnType<NodeCoreLike['admit']> {
    return { pairing: 'any' };
  }

  regionDown(region: RegionId): void {
    this.#note({ kind: 'regionDown', region });
  }

  readonly isQuiet: boolean = false;

  observeAt(): void {}

  idleTicks(): number {
    return this.idleTicksAhead;
  }

  tick(_now: Now, count = 1): void {
    this.#throwInjectedFailure();
    this.ticks += count;
  }

  onDurable(id: number): void {
    this.#note({ kind: 'durable', id });
  }

  setStorageFull(full: boolean): void {
    this.#note({ kind: 'storageFull', full });
  }

  startRecording(): never {
    throw new Error('a fake replica has no partitions to record');
  }

  prepareRestore({ answer }: Parameters<NodeCoreLike['prepareRestore']>[0]): void {
    answer({ kind: 'done' });
  }

  admissionTokens(): string[] {
    return [];
  }

  acceptsReplacement(): boolean {
    return false;
  }

  declareFirstRegion(): void {
    this.regionStatus = this.regionStatus.map((one) => (one.state === 'self' ? { ...one, synchronized: true } : one));
  }

  confirmClock(): void {}

  saveApplied(): void {
    this.#note({ kind: 'saveApplied' });
  }

  get isBehind(): boolean {
    return this.flushes <= this.flushesBehind;
  }

  flush(_now: Now): Effects | null {
    this.#throwInjectedFailure();
    this.flushes++;
    const batch = this.#batches.shift() ?? null;
    const [messages, answers, directory, regions] = [this.#messages, this.#answers, this.#directory, this.#regions];
    const link = this.#link;
    const told = directory !== null || regions !== null || link !== null;
    const idle = batch === null && messages.size === 0 && answers.length === 0 && !told;
    this.#messages = new Map();
    this.#answers = [];
    this.#directory = null;
    this.#regions = null;
    this.#link = null;
    return idle ? null : { batch, messages, answers, parked: [], directory, link, regions };
  }

  localLeaseKeys(): null {
    return null;
  }

  clusterNowMs(): number {
    return this.clusterMs;
  }

  scrubValues(): void {}

  // The following methods queue effects for the next flush.

  answer(handle: RequestHandle, answer: Answer): void {
    this.#answers.push({ handle, answer });
  }

  write(writes: readonly StorageWrite[]): number {
    this.#batches.push({ id: ++this.#lastBatch, writes });
    return this.#lastBatch;
  }

  sendTo(node: NodeId, message: PeerMessage): void {
    const list = this.#messages.get(node) ?? [];
    list.push(message);
    this.#messages.set(node, list);
  }

  announce(directory: readonly DirectoryEntry[]): void {
    this.#directory = directory;
  }

  announceRegions(regions: readonly RegionDirectoryEntry[]): void {
    this.#regions = regions;
  }

  carry(link: LinkEffects): void {
    this.#link = link;
  }

  /** Events of one kind, in order. */
  of<Kind extends FakeEvent['kind']>(kind: Kind): Extract<FakeEvent, { kind: Kind }>[] {
    return this.events.filter((event): event is Extract<FakeEvent, { kind: Kind }> => event.kind === kind);
  }

  #note(event: FakeEvent): void {
    this.#throwInjectedFailure();
    this.events.push(event);
  }

  #throwInjectedFailure(): void {
    const failure = this.failure;
    this.failure = null;
    if (failure !== null) throw failure;
  }
}
