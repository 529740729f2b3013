import { parseTicket } from '@skerry/protocol';
import { orderNumberOf, type ClientRequest, type KeyedAnswer, type NodeAnswer } from '@skerry/replica';
import { rightsOver } from '../delivery/checks/record-access/delivery-records.ts';
import { visiblePartOf } from './programs.ts';
import type { Rights } from '../callers/rights.ts';

/**
 * True if the request uses a write ID that is reserved for nodes. Nodes pass lease grants and revocations between
 * partitions under predictable IDs, so a caller that used or fenced one would cancel another caller's operation.
 */
export function usesReservedId({ operation, id }: ClientRequest): boolean {
  const write = operation.kind === 'resolve' ? parseTicket(operation.ticket) : (id ?? null);
  return write !== null && orderNumberOf(write) !== 0;
}

/** Omits the values of the keys that the caller may not read, such as the total that an update has left. */
export function filterTxn(answer: NodeAnswer, rights: Rights): NodeAnswer {
  if (answer.kind !== 'txn') return answer;
  const results = answer.results.map((result) => {
    if (rightsOver(result.key, rights).may('read', result.key)) return result;
    const { view: _, ...rest } = result;
    return { ...rest, value: null };
  });
  return { ...answer, results };
}

/**
 * Filters the response to `resolve` or `receipt`. Tickets and receipts are transferable, so holding one grants no right
 * to the key. Version 0.2 did not store the key, so for its writes only a caller that may read every key receives
 * values and versions.
 */
export function filterOutcome(unfiltered: NodeAnswer, rights: Rights): NodeAnswer {
  // `subject` is the key of the original write. It is used only for this check, and is not sent to the caller.
  const { subject, ...rest } = unfiltered as Partial<KeyedAnswer>;
  const answer = rest as NodeAnswer;
  const may = (action: 'read' | 'write', key: string): boolean => rightsOver(key, rights).may(action, key);
  if (may('read', subject ?? '')) return answer;
  const mayWrite = subject !== undefined && may('write', subject);
  switch (answer.kind) {
    case 'key': {
      const { expiresAtMs: _deadline, ...withoutDeadline } = answer;
      const shown = mayWrite ? answer : withoutDeadline;
      // Without a value, the version is that of the ticket's own write.
      if (answer.value === null && answer.view === undefined && answer.outcome !== 'refused') return shown;
      const { view: _, ...outcome } = shown;
      return { ...outcome, value: null, version: mayWrite ? answer.version : null };
    }
    case 'txn': {
      const isUsable = (key: string): boolean => may('read', key) || may('write', key);
      const results = answer.results.filter(({ key }) => isUsable(key));
      return filterTxn({ ...answer, results, ...(answer.short && { short: answer.short.filter(isUsable) }) }, rights);
    }
    case 'program':
      return visiblePartOf(answer, rights);
    case 'receipt':
      if (mayWrite) return answer;
      if (subject === undefined) return { ...answer, version: null };
      return { kind: 'receipt', state: 'unknown', version: null, timeout: answer.timeout };
    default:
      return answer;
  }
}
