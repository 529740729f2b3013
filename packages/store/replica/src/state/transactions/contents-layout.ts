import {
  changeFields,
  valueTypes,
  type FieldKinds,
  type Share,
  type ValueChange,
  type ValueType,
  type ValueView,
} from '@skerry/api';
import { DecodeError } from '@skerry/base';
import { bool, bytes, count, list, oneOf, optional, record, text, type Field } from '../encoding/record.ts';
import { updateRequestOf } from '../values/write-request.ts';

/* The stored forms of the changes and views in transactions, derived from the table of value types. */

const integer: Field<number> = {
  write: (w, value) => w.bool(value < 0).varint(Math.abs(value)),
  read: (r) => (r.bool() ? -r.varint() : r.varint()),
};

const kinds: { readonly [Kind in keyof FieldKinds]: Field<FieldKinds[Kind]> } = {
  bytes,
  byteStrings: list(bytes),
  chunk: bytes,
  chunks: list(bytes),
  integer,
  count,
  amount: count,
  decimal: text,
  boolean: bool,
  context: text,
  contextOrNull: optional(text),
  shares: list(record<Share>({ region: text, left: text })),
  jsonObject: bytes,
  names: list(text),
};

type Variant = readonly [name: string, fields: Readonly<Record<string, keyof FieldKinds>>];

/** Each variant is named `type` or `type.action`, and its position in the list is its tag. */
function variants<T extends { readonly type: string; readonly action?: string }>(
  what: string,
  all: readonly Variant[],
): Field<T> {
  const nameLayout = oneOf(
    what,
    all.map(([name]) => name),
  );
  const layouts = new Map(all.map(([name, fields]) => [name, layoutOf(fields)]));
  return {
    write(w, value) {
      const name = value.action === undefined ? value.type : `${value.type}.${value.action}`;
      nameLayout.write(w, name);
      layouts.get(name)?.write(w, value);
    },
    read(r) {
      const name = nameLayout.read(r);
      const [type, action] = name.split('.');
      return { type, ...(action !== undefined && { action }), ...layouts.get(name)?.read(r) } as T;
    },
  };
}

function layoutOf(fields: Variant[1]): Field<object> {
  return record<object>(Object.fromEntries(Object.entries(fields).map(([name, kind]) => [name, kinds[kind]])));
}

export const valueTypeLayout: Field<ValueType> = oneOf('value type', Object.keys(valueTypes) as ValueType[]);

export const viewLayout: Field<ValueView> = variants(
  'view',
  Object.entries(valueTypes).map(([type, { view }]) => [type, view]),
);

const anyChange = variants<ValueChange>('change', changeFields);

export const changeLayout: Field<ValueChange> = {
  write: (w, change) => anyChange.write(w, change),
  read(r) {
    const change = anyChange.read(r);
    if ('context' in change && updateRequestOf(change) === null) throw new DecodeError('not a causal context');
    return change;
  },
};
