import { parseReceipt, type After, type Answer } from '@skerry/protocol';
import type { CallRequest } from '../dispatch/call-entry.ts';
import { isQuorumless } from '../dispatch/traits.ts';
import type { Views } from './views.ts';

/*
 * The client's part of the session guarantee (I13). A request names what the session has seen and the node is not known to have. The
 * node waits for it, or responds with `behind`. The writes of a region that is down may not arrive for long, so after one wait has
 * timed out, later calls on that partition do not wait until the node has caught up, or `LossCheck` has given the writes up.
 */

/** Returns the request's `after` field, or null if the node has everything that the request depends on. */
export function afterOf(request: CallRequest, views: Views, defaultMs: number): After | null {
  const partitions = missingFor(request, views);
  if (partitions.length === 0) return null;
  const waitMs = request.catchUpMs ?? (views.node.stuck.has(request.partition) ? 0 : defaultMs);
  const after = { partitions, waitMs: Number.isFinite(waitMs) ? Math.ceil(waitMs) : null };
  return request.write ? { ...after, once: true } : after;
}

/**
 * Returns the writes that the request depends on, that the session has seen, and that the node is not known to have.
 */
function missingFor({ operation, partition, others, shows }: CallRequest, views: Views): After['partitions'] {
  // A quorum-less write takes its timestamp from the node's clock, which must have passed the writes that the session has seen.
  if (shows || isQuorumless(operation)) return views.missing(partition);
  if (partition === null || !dependsOnValue.has(operation.kind)) return none;
  return missingAtLeader([partition, ...(others ?? [])], views);
}

/** The leader decides a consistent write, and has everything that any node of its region has applied. */
function missingAtLeader(partitions: readonly number[], views: Views): After['partitions'] {
  return partitions.flatMap((one) => views.missing(one)).filter((missing) => views.regionMayLack(missing));
}

const dependsOnValue: ReadonlySet<string> = new Set(['swap', 'update', 'expire', 'restore', 'txn', 'purge']);
const none: After['partitions'] = [];

/**
 * Records in the session token the state that a response reflects. `awaited` lists the writes that the node was asked
 * to wait for.
 */
export function noteAnswer(
  { request, awaited }: { readonly request: CallRequest; readonly awaited: After['partitions'] | null },
  answer: Answer,
  { token, node }: Views,
): void {
  if (request.shows || request.write) token.fold(request.partition, node);
  // A resolved write joins the session, so that `replicated()` waits for it. Its ticket does not name all its partitions.
  if (request.operation.kind === 'resolve' && 'outcome' in answer && answer.outcome === 'applied')
    token.fold(null, node);
  if (request.others !== null) for (const partition of request.others) token.fold(partition, node);
  if (awaited !== null && request.shows) {
    if ('behind' in answer) node.stuck.add(request.partition);
    else if (answer.kind === 'key' && answer.valid) for (const marks of awaited) node.confirm(marks.partition, marks);
  }
  const isSettled = answer.kind === 'receipt' && answer.state !== 'accepted' && answer.state !== 'unknown';
  const receipt = isSettled && request.operation.kind === 'receipt' ? parseReceipt(request.operation.receipt) : null;
  if (receipt !== null) token.settled(receipt.partition, receipt.dot, node);
}
