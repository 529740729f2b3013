import { DecodeError } from '@skerry/base';
import { bareVersionOf, isFlags, type Compare, type TxnOperation, type Expiry } from '@skerry/api';
import { stampFromText } from '@skerry/crdt';
import {
  undefinable,
  bool,
  bytes,
  oneOf,
  optional,
  text,
  union,
  marked,
  uint48,
  type Alternatives,
  type Field,
} from '../encoding/record.ts';
import { txnWriteFields, type TxnWrite } from '../regions/write-set.ts';
import { changeLayout, valueTypeLayout } from './contents-layout.ts';

const version: Field<string> = {
  write: (w, value) => w.text(value),
  read(r) {
    const value = r.text();
    if (!isVersion(value)) throw new DecodeError('not a version');
    return value;
  },
};

export const compareLayout: Field<Compare> = union<Compare>('comparison', {
  value: [0, { key: text, equals: optional(bytes) }],
  version: [1, { key: text, relation: oneOf('relation', ['<', '=', '>']), version: optional(version) }],
});

/** Precedes the flags of a set, which need the feature `flags`. A set without them continues with a boolean. */
const flagsMark = 2;

const flags: Field<string | undefined> = {
  write(w, value) {
    if (value !== undefined) w.u8(flagsMark).text(value);
  },
  read(r) {
    const value = r.skipU8(flagsMark) ? r.text() : undefined;
    if (value !== undefined && !isFlags(value)) throw new DecodeError('invalid flags');
    return value;
  },
};

const expiry = marked(
  0x40,
  union<Expiry>('expiry', { in: [0, { ms: uint48 }], at: [1, { ms: uint48 }], never: [2, {}] }),
);

const operations: Alternatives<TxnOperation> = {
  get: [0, { key: text }],
  set: [1, { key: text, value: bytes, expiry, flags: flags as Field<string>, lease: undefinable(text) }],
  delete: [2, { key: text }],
  read: [4, { key: text, type: valueTypeLayout }],
  update: [5, { key: text, expiry, change: changeLayout }],
};

export const operationLayout: Field<TxnOperation> = union<TxnOperation>('operation', operations);

/**
 * Makes a held-back write of another region's transaction `name` visible. Only nodes issue this operation, never
 * clients, and it takes effect only if all parts have arrived.
 */
export interface ReleaseHeldWrite extends TxnWrite {
  readonly kind: 'letIn';
  readonly name: string;
  /** See `Arrivals.hasWrite`. */
  readonly isLate: boolean;
}

export type CrossPartitionOperation = TxnOperation | ReleaseHeldWrite;

export const crossPartitionOperationLayout: Field<CrossPartitionOperation> = union<CrossPartitionOperation>(
  'operation',
  {
    ...operations,
    letIn: [3, { ...txnWriteFields, name: text, isLate: bool }],
  },
);

const versionLengthMax = 64;

/** True if the string is a valid version, as responses carry it, or with a digest of the content. */
export function isVersion(candidate: string): boolean {
  return candidate.length <= versionLengthMax && stampFromText(bareVersionOf(candidate)) !== null;
}
