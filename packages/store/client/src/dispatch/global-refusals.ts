import {
  globalCallProblem,
  isConditionalWrite,
  keyOfGlobalWrite,
  lockStepOf,
  missingMajorityText,
  type RequestMessage,
} from '@skerry/protocol';
import type { CallEntry, CallRequest, ErrorAnswer } from './call-entry.ts';

/* How a call continues when a node cannot serve it as the client has sent it (I37, I38, I40). */

/** The global form of a condition that was sent to one region before the client knew of a second, or null if it has none. */
export function asGlobalCall({ request, call }: CallEntry, { code }: ErrorAnswer): CallRequest | null {
  // An empty region has other regions, but may not know their cluster version yet. Only the global form may leave it.
  const mustLeave =
    code === 'NOT_SYNCHRONIZED' && 'oneWinner' in request.operation && request.mayMove === true && !call.isRetry;
  if (code !== 'SCOPE_REQUIRED' && !mustLeave) return null;
  if (request.isGlobal === true || globalCallProblem(request.operation) !== null) return null;
  return { ...request, regions: 'global', isGlobal: true, region: request.mayMove === true ? null : request.region };
}

/** True if the error concerns the region, and another one may serve the call. */
export function isOfRegion({ isGlobal }: CallRequest, { code }: ErrorAnswer): boolean {
  return code === 'NOT_SYNCHRONIZED' || (isGlobal === true && (code === 'NO_MAJORITY' || code === 'UPGRADE_FIRST'));
}

/** True if the call may be repeated in another region after such an error. */
export function mayLeaveRegion({ request, call }: CallEntry): boolean {
  return request.mayMove === true && (request.isGlobal === true || (request.region === null && !call.isRetry));
}

/** Records such an error. Returns the one with which the call ends, if each of `regionCount` regions has refused it for good. */
export function countRefusal(entry: CallEntry, answer: ErrorAnswer, regionCount: number): ErrorAnswer | null {
  const { count = 0, first = answer, areAllLasting = true } = entry.regionRefusals ?? {};
  entry.regionRefusals = { count: count + 1, first, areAllLasting: areAllLasting && answer.code === 'UPGRADE_FIRST' };
  return entry.regionRefusals.areAllLasting && count + 1 >= regionCount ? first : null;
}

/** What a call has waited for, if a region has said so. */
export function missingMajorityOf({ regionRefusals, request }: CallEntry, isNotApplied: boolean): string | null {
  if (regionRefusals === null) return null;
  const { code, detail } = regionRefusals.first;
  if (code !== 'NO_MAJORITY') return `a region that can serve it; ${detail}`;
  return missingMajorityText(detail, { suggestsRegion: isNotApplied && isConditionalWrite(request.operation) });
}

/** True for a request that a node of 0.8 cannot serve. */
export function needsConditions({ operation, regions }: CallRequest): boolean {
  return regions === 'global' && (operation.kind === 'txn' || lockStepOf(operation) !== null);
}

/** The form of any other request that such a node knows. */
export function withoutOneWinner(message: RequestMessage): RequestMessage {
  if (!('oneWinner' in message.operation)) return message;
  const { oneWinner: _, ...operation } = message.operation;
  return { ...message, operation };
}

/** Adds what a region must have before it serves this global condition. */
export function withKnownState(message: RequestMessage, entry: CallEntry, life: number | null): RequestMessage {
  const { operation } = message;
  if (entry.request.isGlobal !== true || !isConditionalWrite(operation) || operation.oneWinner === undefined)
    return message;
  if (entry.known === undefined) entry.known = entry.request.knownState?.(keyOfGlobalWrite(operation)) ?? null;
  if (entry.known === null || entry.known.deletedIn === life) return message;
  const { deletedIn: _, ...known } = entry.known;
  return { ...message, operation: { ...operation, oneWinner: { ...operation.oneWinner, known } } };
}
