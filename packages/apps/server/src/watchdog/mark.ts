/** A log entry of this node. */
export interface EntryId {
  readonly partition: number;
  readonly index: number;
}

/** A mark is two numbers in the machine's byte order: a partition and a log index. Index 0 means that no entry is being applied. */
export const markBytes: number = 2 * Float64Array.BYTES_PER_ELEMENT;

/** The file in the data directory that starts with the mark of the entry that is being replayed. */
export const markerFileName = 'REPLAY';

export function markedEntry([partition = 0, index = 0]: Float64Array): EntryId | null {
  return index > 0 ? { partition, index } : null;
}

export function isSameEntry(a: EntryId, b: EntryId | null): boolean {
  return a.partition === b?.partition && a.index === b.index;
}
