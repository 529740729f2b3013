import type { ControlOperation, Operation } from './operations.ts';

/** Marks an operation that writes values as exempt from schemas, and returns any other one unchanged. */
export function skippingSchemas<O extends Operation | ControlOperation>(operation: O): O {
  const { kind } = operation;
  const writesValues = kind === 'set' || kind === 'swap' || kind === 'txn' || kind === 'update' || kind === 'restore';
  return writesValues ? { ...operation, skipSchema: true } : operation;
}
