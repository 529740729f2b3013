import {
  globalTicketOf,
  globalTicketText,
  parseGlobalTicket,
  type Answer,
  type ClientRequest,
  type GlobalTicket,
} from '@skerry/api';
import { timedOutRead, writeAnswer } from '../writes/answers.ts';

/** The write that a request makes or resolves, or null for a read. */
export function ticketOfRequest({ operation, id }: ClientRequest): GlobalTicket | null {
  if (operation.kind === 'resolve') return parseGlobalTicket(operation.ticket);
  return id !== undefined && operation.kind !== 'get' && 'key' in operation ? globalTicketOf(operation.key, id) : null;
}

export function outcomeNameOf({ client, sequence, idempotencyName }: GlobalTicket): string {
  return idempotencyName ?? `${client}.${sequence}`;
}

/** The response at the deadline. Only a first attempt that has logged nothing certainly has no effect. */
export function globalTimeoutAnswer(request: ClientRequest, isLogged: boolean): Answer {
  const { operation, id } = request;
  const ticket = ticketOfRequest(request);
  if (ticket === null) return timedOutRead;
  const isFirst = operation.kind !== 'resolve' && id?.retry === false && id.idempotency === undefined;
  return writeAnswer('set', globalTicketText(ticket), { kind: isFirst && !isLogged ? 'timedOut' : 'undecided' });
}
