import type { Answer } from './answers.ts';
import { contentBytes } from './contents.ts';
import type { ControlOperation } from './operations.ts';
import { programResultBytes } from './program.ts';
import { ticketText, type Ticket } from './ticket.ts';

/**
 * Only results above this size are acknowledged. A smaller one takes less space than the log entry that would discard
 * it.
 */
const largeResultBytes = 1_024;
const acknowledgementTimeoutMs = 5_000;

/**
 * Whether the client should send an {@link acknowledgement} for this write's result. A region stores each result until
 * a later write of the session acknowledges it, so the last result would otherwise stay until the session expires.
 */
export function isLargeResult(answer: Answer): boolean {
  if (answer.kind === 'key') return (answer.value?.length ?? 0) + contentBytes(answer.view) > largeResultBytes;
  if (answer.kind === 'program') return programResultBytes(answer) > largeResultBytes;
  if (answer.kind !== 'txn') return false;
  const sizes = answer.results.map(({ key, value, view }) => key.length + (value?.length ?? 0) + contentBytes(view));
  return sizes.reduce((sum, size) => sum + size, 0) > largeResultBytes;
}

/** The request that discards a session's results below the unused sequence number of `next`. */
export function acknowledgement(next: Ticket): { readonly operation: ControlOperation; readonly timeoutMs: number } {
  const ticket = ticketText({ ...next, acknowledges: true });
  return { operation: { kind: 'resolve', ticket }, timeoutMs: acknowledgementTimeoutMs };
}
