import {
  globalTicketOf,
  globalTicketText,
  keyOfGlobalWrite,
  parseGlobalTicket,
  type Answer,
  type ClientRequest,
  type GlobalTicket,
  type GlobalWrite,
} from '@skerry/api';
import { errorAnswer, timedOutRead, writeAnswer } from '../writes/answers.ts';

/** The write that a request makes or resolves, or null for a read. */
export function ticketOfRequest({ operation, id }: ClientRequest): GlobalTicket | null {
  if (operation.kind === 'resolve') return parseGlobalTicket(operation.ticket);
  return id === undefined || operation.kind === 'get'
    ? null
    : globalTicketOf(keyOfGlobalWrite(operation as GlobalWrite), id);
}

export function outcomeNameOf({ client, sequence, idempotencyName }: GlobalTicket): string {
  return idempotencyName ?? `${client}.${sequence}`;
}

/** The response at the deadline. Only a first attempt that has logged nothing certainly has no effect. */
export function globalTimeoutAnswer(request: ClientRequest, isLogged: boolean): Answer {
  const { operation } = request;
  const ticket = ticketOfRequest(request);
  if (ticket === null) return timedOutRead;
  const kind = isFirstAttempt(request) && !isLogged ? 'timedOut' : 'undecided';
  return writeAnswer(operation.kind === 'txn' ? 'txn' : 'set', globalTicketText(ticket), { kind });
}

/** The response of a region that knows that it lacks a majority. `missing` names the regions. */
export function noMajorityAnswer(request: ClientRequest, missing: string, isLogged: boolean): Answer {
  const ticket = ticketOfRequest(request);
  if (ticket !== null && (isLogged || !isFirstAttempt(request)))
    return { kind: 'error', code: 'NO_MAJORITY', detail: missing, ticket: globalTicketText(ticket) };
  return errorAnswer('NO_MAJORITY', missing);
}

/** A write with an idempotency key is never known to be a first attempt. */
function isFirstAttempt({ operation, id }: ClientRequest): boolean {
  return operation.kind !== 'resolve' && id?.retry === false && id.idempotency === undefined;
}
