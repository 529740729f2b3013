import { checkHeld } from './acknowledged.ts';
import type { Dump, Violation, WriteFact } from './facts.ts';

/**
 * Checks I4: an acknowledged consistent write survives the loss of any minority, and a crash of all nodes. At the end
 * of the run, each node must hold the write or a later write of some client.
 */
export function checkConsistentWrites(writes: readonly WriteFact[], dumps: readonly Dump[]): Violation[] {
  return checkHeld(writes, dumps, { invariant: 'I4', isWanted: ({ consistent }) => consistent, name: 'write' });
}
