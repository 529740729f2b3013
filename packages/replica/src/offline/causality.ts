import type { ReplicaId } from '@skerry/base';
import { dotToText } from '@skerry/crdt';
import type { Causality, ClientRequest } from '@skerry/api';
import { causalityForSlice } from '../state/regions/session-slices.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import type { OfflineCore } from './core.ts';
import type { PendingWriteBarriers } from './pending-write-barriers.ts';
import { neededPositions } from './session-marks.ts';

/**
 * A request that must observe the writes in `after`: positions in region logs, and the dots (IDs) of quorum-less
 * writes.
 */
interface CausalWait {
  readonly after: Causality;
  readonly operation: ClientRequest['operation'];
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
  readonly #partition: OfflineCore & { readonly pendingWriteBarriers: PendingWriteBarriers };
  #waiting: CausalWait[] = [];
  /** By log, the lowest position that did not arrive in time. */
  readonly #missedPositions: Map<ReplicaId, number> = new Map();
  readonly #missedDots: Set<string> = new Set();

  constructor(partition: OfflineCore & { readonly pendingWriteBarriers: PendingWriteBarriers }) {
    this.#partition = partition;
  }

  get count(): number {
    return this.#waiting.length;
  }

  /** True if this replica has all the writes that the request must observe. */
  isSatisfied({ after, operation }: CausalWait): boolean {
    const { state } = this.#partition;
    const own = this.#forThisPartition(after);
    if (own === null || state.regions.isReplacing()) return false;
    // Held-back entries delay a request for one key only if they affect that key. Null stands for any key.
    const isInterval = 'end' in operation || (operation.kind === 'watch' && operation.prefix);
    const key = 'key' in operation && !isInterval ? operation.key : null;
    const { positions, dots } = this.#missingFrom(own, showsPending(operation));
    return positions.length + dots.length === 0 && !state.regions.arrivals.holdsBack(key, own.positions);
  }

  /** The positions of `after` whose entries have not all been applied. Null while that cannot be told, as before a split. */
  unappliedPositions(after: Causality): Causality['positions'] | null {
    const { regions } = this.#partition.state;
    const own = this.#forThisPartition(after);
    if (own === null || regions.isReplacing()) return null;
    return own.positions.filter(
      ({ origin, sequence }) => regions.arrivals.appliedUpTo(origin, regions.taken(origin)) < sequence,
    );
  }

  wait(request: CausalWait): void {
    this.#waiting.push(request);
    if (showsPending(request.operation)) return;
    // A barrier makes this node promote the pending writes that it stores for other nodes.
    const { pending, pendingWriteBarriers } = this.#partition;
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
    const { positions, dots } = this.#missingFrom(this.#forThisPartition(after) ?? after, true);
    for (const { origin, sequence } of positions)
      if (!this.#isMissed({ origin, sequence })) this.#missedPositions.set(origin, sequence);
    for (const dot of dots) this.#missedDots.add(dotToText(dot));
  }

  /** True if `after` has a position beyond the end of a retired log, so that waiting would not help. */
  isBeyondRetiredLog(after: Causality): boolean {
    const { header, regions } = this.#partition.state;
    const positions = header.retired === undefined ? [] : (this.#forThisPartition(after)?.positions ?? []);
    return positions.some(({ origin, sequence }) => isRetired(header, origin) && regions.taken(origin) < sequence);
  }

  /** True if `after` includes a write that an earlier wait timed out on, and that is still missing. */
  hasTimedOutBefore(after: Causality): boolean {
    const { positions, dots } = this.#missingFrom(this.#forThisPartition(after) ?? after, true);
    return positions.some((one) => this.#isMissed(one)) || dots.some((dot) => this.#missedDots.has(dotToText(dot)));
  }

  #isMissed({ origin, sequence }: Causality['positions'][number]): boolean {
    const missed = this.#missedPositions.get(origin) ?? Infinity;
    return missed <= sequence && missed > this.#partition.state.regions.taken(origin);
  }

  /** The part of `after` that concerns this partition's hash range. */
  #forThisPartition(after: Causality): Causality | null {
    const own = causalityForSlice(after, this.#partition.slice, this.#partition.turn.slices.roots);
    return own && { dots: own.dots, positions: neededPositions(this.#partition, own.positions) };
  }

  #missingFrom({ positions, dots }: Causality, countsPending: boolean): Causality {
    const { state, pending } = this.#partition;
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
