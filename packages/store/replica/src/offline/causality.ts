import type { ReplicaId } from '@skerry/base';
import { dotToText } from '@skerry/crdt';
import type { Causality, ClientRequest } from '@skerry/api';
import { causalityForSlice } from '../state/regions/session-slices.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import type { OfflineContext } from './offline-context.ts';
import type { PendingWriteBarriers } from './pending-write-barriers.ts';
import { neededPositions } from './session-marks.ts';

/**
 * A request that must observe the writes in `after`: positions in region logs, and the dots (IDs) of quorum-less
 * writes.
 */
interface CausalWait {
  readonly after: Causality;
  readonly operation: ClientRequest['operation'];
  /** True if the caller sends its whole token with every request, as over HTTP. */
  readonly isStateless: boolean;
  readonly isOpen: () => boolean;
  readonly run: () => void;
}

/** Beyond this many, the recorded misses are cleared, which only costs one more wait each. */
const missesMax = 1_024;

/**
 * Decides whether a replica has the writes that a session has seen (I13), and queues the session's requests until it
 * does.
 */
export class CausalityWaits {
  readonly #replica: OfflineContext & { readonly pendingWriteBarriers: PendingWriteBarriers };
  #waiting: CausalWait[] = [];
  /** By log, the lowest position that did not arrive in time. */
  readonly #missedPositions: Map<ReplicaId, number> = new Map();
  readonly #missedDots: Set<string> = new Set();

  constructor(replica: OfflineContext & { readonly pendingWriteBarriers: PendingWriteBarriers }) {
    this.#replica = replica;
  }

  get count(): number {
    return this.#waiting.length;
  }

  /** True if this replica has all the writes that the request must observe. */
  isSatisfied(request: CausalWait): boolean {
    const { after, operation } = request;
    const { state } = this.#replica;
    const own = this.#forThisPartition(after);
    if (own === null || state.regions.isReplacing() || this.#hasSeenDiscarded(after)) return false;
    const { positions, dots } = this.#missingFrom(own, showsPending(operation));
    return positions.length + dots.length === 0 && !this.#holdsBack(request, own);
  }

  /** True if the request must wait for a held-back entry. A request for one key usually waits only for that key's entries. */
  #holdsBack({ after, operation, isStateless }: CausalWait, own: Causality): boolean {
    const { state, slice, nodeContext } = this.#replica;
    const { arrivals } = state.regions;
    if (!arrivals.holdsBack(null, own.positions)) return false;
    const isInterval = 'end' in operation || (operation.kind === 'watch' && operation.prefix);
    if (!('key' in operation) || isInterval || arrivals.holdsBack(operation.key, own.positions)) return true;
    if (isStateless) return false;
    // A client concludes from a key read that the node has the positions which it does not report, and omits them from
    // its reads of other keys. These can be marks, positions in a log that is still at 0, and those of a split partition.
    const positions = after.positions.filter(
      ({ origin }) => slice.modulus > nodeContext.slices.roots || state.regions.applied(origin) === 0,
    );
    return arrivals.holdsBack(null, this.#forThisPartition({ positions, dots: [] })?.positions ?? []);
  }

  /** The positions of `after` whose entries have not all been applied. Null while that cannot be told, as before a split. */
  unappliedPositions(after: Causality): Causality['positions'] | null {
    const { regions } = this.#replica.state;
    const own = this.#forThisPartition(after);
    if (own === null || regions.isReplacing()) return null;
    return own.positions.filter((position) => !regions.hasApplied(position));
  }

  /** The writes of `after` that this partition has not committed, holds back or has discarded. Null while that cannot be told. */
  uncommitted(after: Causality): Causality | null {
    const { regions } = this.#replica.state;
    const own = this.#forThisPartition(after);
    if (own === null || regions.isReplacing()) return null;
    return {
      positions: own.positions.filter(
        (one) => !regions.hasApplied(one) || one.sequence > regions.sessionLimit(one.origin),
      ),
      dots: this.#missingFrom(own, false).dots,
    };
  }

  wait(request: CausalWait): void {
    this.#waiting.push(request);
    if (showsPending(request.operation)) return;
    // A barrier makes this node promote the pending writes that it stores for other nodes.
    const { pending, pendingWriteBarriers } = this.#replica;
    const held = this.#forThisPartition(request.after)?.dots.flatMap((dot) => pending.find(dot) ?? []) ?? [];
    pendingWriteBarriers.wait(held, () => {}, request.isOpen);
  }

  /** Entries were applied, or pending writes became durable. */
  wakeSatisfied(): void {
    if (this.#waiting.length === 0) return;
    const ready = new Set(this.#waiting.filter((request) => this.isSatisfied(request)));
    if (ready.size > 0) this.#waiting = this.#waiting.filter((request) => !ready.has(request));
    for (const { run } of ready) run();
  }

  prune(): void {
    this.#waiting = this.#waiting.filter(({ isOpen }) => isOpen());
  }

  /** Records a wait that timed out. The writes of a lost region may never arrive, and later requests should not each wait for them. */
  recordTimeout(after: Causality): void {
    if (this.#missedPositions.size > missesMax) this.#missedPositions.clear();
    if (this.#missedDots.size > missesMax) this.#missedDots.clear();
    const { positions, dots } = this.#unappliedIn(after);
    for (const { origin, sequence } of positions)
      if (!this.#isMissed({ origin, sequence })) this.#missedPositions.set(origin, sequence);
    for (const dot of dots) this.#missedDots.add(dotToText(dot));
  }

  /** True if `after` has a position beyond the end of a retired log, or beyond a discarded entry, so that waiting would not help. */
  isUnreachable(after: Causality): boolean {
    if (this.#hasSeenDiscarded(after)) return true;
    const { header, regions } = this.#replica.state;
    const positions = header.retired === undefined ? [] : (this.#forThisPartition(after)?.positions ?? []);
    return positions.some(({ origin, sequence }) => isRetired(header, origin) && regions.taken(origin) < sequence);
  }

  /** Marks do not count here, because a session gets them in a region that has not applied the entries either. */
  #hasSeenDiscarded(after: Causality): boolean {
    const { state, slice, nodeContext } = this.#replica;
    if (state.header.discardedFrom === undefined) return false;
    const positions = causalityForSlice(after, slice, nodeContext.slices.roots)?.positions ?? [];
    return positions.some(({ origin, sequence }) => sequence > state.regions.sessionLimit(origin));
  }

  /** True if `after` includes a write that an earlier wait timed out on, and that is still missing. */
  hasTimedOutBefore(after: Causality): boolean {
    const { positions, dots } = this.#unappliedIn(after);
    return positions.some((one) => this.#isMissed(one)) || dots.some((dot) => this.#missedDots.has(dotToText(dot)));
  }

  #isMissed({ origin, sequence }: Causality['positions'][number]): boolean {
    const missed = this.#missedPositions.get(origin) ?? Infinity;
    if (missed > sequence) return false;
    const needed = neededPositions(this.#replica, [{ origin, sequence: missed }]);
    return needed.some((position) => !this.#replica.state.regions.hasApplied(position));
  }

  /** The writes of `after` that are missing or held back. */
  #unappliedIn(after: Causality): Causality {
    const own = this.#forThisPartition(after) ?? after;
    const positions = own.positions.filter((position) => !this.#replica.state.regions.hasApplied(position));
    return { positions, dots: this.#missingFrom(own, true).dots };
  }

  /** The part of `after` that concerns this partition's hash range. */
  #forThisPartition(after: Causality): Causality | null {
    const own = causalityForSlice(after, this.#replica.slice, this.#replica.nodeContext.slices.roots);
    return own && { dots: own.dots, positions: neededPositions(this.#replica, own.positions) };
  }

  #missingFrom({ positions, dots }: Causality, countsPending: boolean): Causality {
    const { state, pending } = this.#replica;
    return {
      positions: positions.filter(({ origin, sequence }) => state.regions.taken(origin) < sequence),
      dots: dots.filter(
        (dot) => !state.header.context.has(dot) && !(countsPending && pending.find(dot)?.durable === true),
      ),
    };
  }
}

/**
 * False for operations that need the session's writes to be committed. All others either show pending writes or promote
 * them first.
 */
function showsPending({ kind }: ClientRequest['operation']): boolean {
  return !['watch', 'changes', 'conflicts', 'txn', 'program', 'history', 'range'].includes(kind);
}
