import { replicaId, type ReplicaId } from '@skerry/base';
import type { After, Causality } from './sessions.ts';

type Dot = Causality['dots'][number];
type Position = Causality['positions'][number];

const shortIdLimit = 2 ** 24;
const lossQueryMsMax = 250;

/**
 * The request that asks whether the writes which a node lacks of `partitions` were lost with their region. The node then responds
 * with `WRITES_LOST`. It is a `replicated` that waits for nothing, so a node of 0.8 serves it too, and never reports a loss.
 */
export function lossQuery(partitions: After['partitions']): {
  readonly operation: { readonly kind: 'replicated' };
  readonly timeoutMs: number;
  readonly after: After;
} {
  return { operation: { kind: 'replicated' }, timeoutMs: lossQueryMsMax, after: { partitions, waitMs: 0, once: true } };
}

export function isLossQuery({
  operation,
  after,
}: {
  readonly operation: { readonly kind: string };
  readonly after?: After | Causality;
}): boolean {
  return operation.kind === 'replicated' && after !== undefined && 'once' in after;
}

/** The low bits of a log's or a writer's ID. They are the same in every form that a session token has of that ID. */
export function shortLogId(id: number): number {
  return id % shortIdLimit;
}

/**
 * The ID of a *life mark*, which records the life of the region that accepted a quorum-less write, because other regions may never have
 * heard of its node. A token holds the mark as a position with sequence 0, which every node of every release has reached.
 */
export function lifeMarkOf({ replica }: Dot, life: number): ReplicaId {
  return replicaId(shortLogId(replica) * shortIdLimit + shortLogId(life));
}

export function isLifeMarkOf({ origin, sequence }: Position, { replica }: Dot): boolean {
  return sequence === 0 && Math.floor(origin / shortIdLimit) === shortLogId(replica);
}

/** The short ID of the life that accepted the write, or null if `positions` have no mark for it. */
export function lifeIn(positions: readonly Position[], dot: Dot): number | null {
  const mark = positions.findLast((position) => isLifeMarkOf(position, dot));
  return mark === undefined ? null : shortLogId(mark.origin);
}
