import type { Operation, TxnOperation } from './operations.ts';

/** True if `text` is a valid flags value for a register: an unsigned 64-bit integer in decimal. */
export function isFlags(text: string): boolean {
  return /^(?:0|[1-9][0-9]{0,19})$/.test(text) && BigInt(text) < 1n << 64n;
}

/** True if a `set` in either branch of the transaction specifies flags. */
export function hasFlags({ then, otherwise }: Extract<Operation, { kind: 'txn' }>): boolean {
  return then.some(isFlagged) || otherwise.some(isFlagged);
}

function isFlagged(operation: TxnOperation): boolean {
  return operation.kind === 'set' && operation.flags !== undefined;
}
