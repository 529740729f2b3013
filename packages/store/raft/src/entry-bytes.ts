import type { Entry } from './types.ts';

/** The approximate overhead of an entry, in a message and on the heap, in addition to its data. */
const entryOverheadBytes = 16;

/** Returns the size of an entry as counted by all byte limits. */
export function entryBytes(entry: Entry): number {
  return entry.data.length + entryOverheadBytes;
}
