import { deliveryPrefix, holdsValues, recordKinds, recordsUnder } from '@skerry/delivery-records';
import type { ClientRequest } from '@skerry/replica';

type Operation = ClientRequest['operation'];

/** A read of one delivery record, or of all records under a key. */
export interface RecordRead {
  /** The prefix that the records are about. For a listing or watch across prefixes, it is their common start. */
  readonly prefix: string;
  /** The key without the common start of all records, such as `rollout/shop/:current`. */
  readonly record: string;
  /** True if the response can reveal values of keys. */
  readonly showsValues: boolean;
}

/** The reads of delivery records in any branch of an operation. */
export function recordReads(operation: Operation): RecordRead[] {
  switch (operation.kind) {
    case 'get':
      return readOf(operation.key, holdsValues);
    case 'watch':
      return readOf(operation.key, operation.prefix ? mayIncludeValues : holdsValues);
    case 'list':
      return readOf(operation.prefix, (key) => !operation.keysOnly && mayIncludeValues(key));
    case 'txn':
      return [...operation.compares, ...operation.then, ...operation.otherwise].flatMap(({ kind, key }) =>
        kind === 'set' || kind === 'delete' ? [] : readOf(key, () => kind !== 'version' && holdsValues(key)),
      );
    default:
      return [];
  }
}

function readOf(key: string, showsValues: (key: string) => boolean): RecordRead[] {
  if (!key.startsWith(deliveryPrefix)) return [];
  const kind = recordKinds.find((one) => key.startsWith(recordsUnder(one, '')));
  const [prefix = ''] = kind === undefined ? [] : key.slice(recordsUnder(kind, '').length).split('\0', 1);
  return [{ prefix, record: key.slice(deliveryPrefix.length).replace('\0', ':'), showsValues: showsValues(key) }];
}

/** True if a record that holds values can start with `key`. */
function mayIncludeValues(key: string): boolean {
  const overlaps = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);
  if (!overlaps(key, recordsUnder('rollout', ''))) return false;
  const end = key.indexOf('\0', 1);
  const name = end < 0 ? '' : key.slice(end + 1);
  return ['events/', 'controller/replaced/', 'controller/archive/'].some((start) => overlaps(name, start));
}
