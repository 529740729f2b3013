import type { LimitError, ValueType } from '@skerry/crdt';

/** The key that a write was refused for, and the write's type. */
export interface LimitedKey {
  readonly key: string;
  readonly type: ValueType;
}

/** Tells the writer how to bring a value back within a limit. A merge can exceed any of them (I33). */
export function remedyOf({ limit }: LimitError, { key, type }: LimitedKey): string {
  const name = JSON.stringify(key);
  switch (limit) {
    case 'valueBytesMax':
      return `${shrinkRemedyOf(type, name)}, or raise limits.valueBytesMax on the nodes`;
    case 'siblingsMax':
    case 'documentOperationsMax':
      return shrinkRemedyOf(type, name);
    case 'documentChunksMax':
      return `compact the document ${name}`;
    // Both count the gaps that writes leave until they have reached this region.
    case 'unfoldedIncrementsMax':
    case 'contextRangesMax':
      return `retry when the pending writes of ${name} are committed and the regions have caught up, or delete the key`;
  }
}

function shrinkRemedyOf(type: ValueType, name: string): string {
  switch (type) {
    case 'set':
      return `remove elements from ${name}`;
    case 'map':
      return `remove fields from ${name}`;
    case 'multiRegister':
      return `replace the values of ${name} by writing with the context of a read`;
    case 'document':
      return `copy the content of ${name} to a new key, which starts a new history, with "skerry doc copy", or read it and write it there with save() or PUT /v1/doc/NEW-KEY; divide content that alone exceeds the limit, and use a map for a record that keeps changing`;
    default:
      return `write a smaller value to ${name}`;
  }
}
