import { checkHeld } from './acknowledged.ts';
import type { Dump, Violation, WriteFact } from './facts.ts';

/**
 * Checks I5: an acknowledged quorum-less write survives a crash of the nodes that acknowledged it. At the end of the
 * run, when all pending writes are promoted, each node must hold the write or a later write of some client.
 */
export function checkQuorumlessWrites(writes: readonly WriteFact[], dumps: readonly Dump[]): Violation[] {
  return checkHeld(writes, dumps, {
    invariant: 'I5',
    isWanted: ({ consistent }) => !consistent,
    name: 'quorum-less write',
  });
}
