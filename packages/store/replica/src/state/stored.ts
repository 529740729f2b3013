import { partitionId, compareText } from '@skerry/base';
import { prefixEnd } from '@skerry/api';
import type { StorageReader, StorageRange } from '../ports/storage.ts';
import { raftKeys, stateKeys, type StateKeys } from '../store/keys.ts';
import type { StateHeader } from './header.ts';
import { readHeader } from './stored-header.ts';

type Source = Pick<StorageReader, 'get'>;

/** The storage keys of the partition's current state. A partition's state is stored under one generation at a time. */
export function activeKeys(storage: Source, partition: number): StateKeys {
  const id = partitionId(partition);
  return stateKeys(id, storage.get(raftKeys(id).generation)?.[0] ?? 0);
}

/**
 * The storage range of the user keys under `prefix` that sort after `after`. An empty `after` starts at the first key.
 */
export function userRange(keys: StateKeys, prefix: string, after = ''): Pick<StorageRange, 'from' | 'to'> {
  const end = prefixEnd(prefix);
  const isInside = after !== '' && compareText(after, prefix) >= 0;
  return {
    from: isInside ? `${keys.user(after)}\0` : keys.user(prefix),
    to: end === null ? keys.userTo : keys.user(end),
  };
}

/**
 * The state headers of all partitions, indexed by partition. They are written together, so storage has either all of
 * them or none.
 */
export function storedHeaders(storage: Source): StateHeader[] {
  const headers: StateHeader[] = [];
  for (;;) {
    const header = readHeader(storage, activeKeys(storage, headers.length));
    if (header === null) return headers;
    headers.push(header);
  }
}
