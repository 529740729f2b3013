import type { RegionId } from '@skerry/base';
import {
  globalCallProblem,
  globalTicketOf,
  globalTicketText,
  keyOfGlobalWrite,
  ticketText,
  type GlobalWrite,
} from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';

type ErrorAnswer = Extract<Answer, { kind: 'error' }>;

export interface RetryContext {
  readonly region: RegionId;
  /** The initial partition of the request's first key. */
  readonly partition: number;
  /** Sends a request with the node's own privileges. It is canceled when the caller's request ends. */
  readonly ask: (request: ClientRequest) => Promise<Answer>;
}

/**
 * Returns the response to a write that a schema, a protection or a freeze refuses, or null if the write must reach the core.
 *
 * An earlier attempt may have passed a node that did not know the rule (I8). Resolving its ticket either prevents it
 * permanently, or shows that the log has its result, which the retry then receives. The refusal keeps the ticket if the
 * outcome stays unknown.
 */
export async function refusalOfWrite(
  { operation, id, timeoutMs, regions }: ClientRequest,
  refusal: ErrorAnswer,
  { region, partition, ask }: RetryContext,
): Promise<ErrorAnswer | null> {
  if (id === undefined) return refusal;
  const isGlobal = regions === 'global' && globalCallProblem(operation) === null;
  const ticket = isGlobal
    ? globalTicketText(globalTicketOf(keyOfGlobalWrite(operation as GlobalWrite), id))
    : ticketText({ region, partition, ...id });
  // Any region may have an earlier attempt with this idempotency key. Resolving the ticket would use up that key, so the caller decides.
  if (isGlobal && id.idempotency !== undefined) return { ...refusal, ticket };
  if (!id.retry) return refusal;
  // A quorum-less write cannot be prevented once a node has stored it.
  if ('consistent' in operation && !operation.consistent) return { ...refusal, ticket };
  const earlier = await ask({ operation: { kind: 'resolve', ticket }, timeoutMs });
  if (!('outcome' in earlier) || earlier.timeout) return { ...refusal, ticket };
  return earlier.outcome === 'notApplied' ? refusal : null;
}
