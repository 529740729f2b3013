import { partitionId, compareText } from '@skerry/base';
import { prefixEnd } from '@skerry/api';
import type { StorageReader, StorageRange } from '../ports/storage.ts';
import { raftKeys, stateKeys, type StateKeys } from '../store/keys.ts';
import { decodeHeader, type StateHeader } from './header.ts';

type Source = Pick<StorageReader, 'get'>;

/** The keys of the generation that holds the partition's state. */
export function activeKeys(storage: Source, partition: number): StateKeys {
  const id = partitionId(partition);
  return stateKeys(id, storage.get(raftKeys(id).generation)?.[0] ?? 0);
}

/** The stored records of the keys under `prefix` that sort after `after`; '' is before all keys. */
export function userRange(keys: StateKeys, prefix: string, after = ''): Pick<StorageRange, 'from' | 'to'> {
  const end = prefixEnd(prefix);
  const isInside = after !== '' && compareText(after, prefix) >= 0;
  return {
    from: isInside ? `${keys.user(after)}\0` : keys.user(prefix),
    to: end === null ? keys.userTo : keys.user(end),
  };
}

/** By partition. All headers are written together, so there are as many as partitions, or none. */
export function storedHeaders(storage: Source): StateHeader[] {
  const headers: StateHeader[] = [];
  for (;;) {
    const record = storage.get(activeKeys(storage, headers.length).header);
    if (record === undefined) return headers;
    headers.push(decodeHeader(record));
  }
}
