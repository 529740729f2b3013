/**
 * Every type of value as the outside knows it: what may be asked of it, and how it is shown. Messages, the HTTP API with its
 * OpenAPI document and the command line are made from this; `crdt/src/types` has what a type does. Order and names are part of the
 * protocol: append only.
 */
export const valueTypes = {
  register: { view: { value: 'bytes' }, changes: {} },
  /** Keeps concurrent values until somebody who saw them writes another. */
  multiRegister: {
    http: {
      path: 'multi',
      name: 'Multi',
      shows: 'all concurrent values of a multi-value register, and their context',
      does: 'Replace the values identified by the context.',
    },
    /** `context`: what the next write names in order to replace exactly these. */
    view: { values: 'byteStrings', context: 'context' },
    /** Replaces the values that `context` names; null replaces none. */
    changes: { '': { value: 'bytes', context: 'contextOrNull' } },
  },
  counter: {
    http: { path: 'counter', name: 'Counter', shows: 'a counter', does: 'Add to a counter, or reset it to 0.' },
    view: { total: 'decimal' },
    changes: { add: { amount: 'integer' }, reset: {} },
  },
  set: {
    http: {
      path: 'set',
      name: 'Set',
      shows: 'a set',
      does: 'Add or remove a set element. An add wins over a concurrent remove.',
    },
    /** In byte order. */
    view: { elements: 'byteStrings' },
    changes: { add: { element: 'bytes' }, remove: { element: 'bytes' } },
  },
  flag: {
    http: {
      path: 'flag',
      name: 'Flag',
      shows: 'a flag',
      does: 'Enable or disable a flag. An enable wins over a concurrent disable.',
    },
    view: { enabled: 'boolean' },
    changes: { enable: {}, disable: {} },
  },
  document: {
    http: {
      path: 'doc',
      name: 'Document',
      shows: 'the chunks of an Automerge document',
      does: 'Add changes to a document, or replace the chunks identified by the context with one compacted chunk.',
    },
    view: { chunks: 'chunks', operations: 'count', context: 'context' },
    changes: {
      /** Automerge changes, and how many operations they hold. */
      change: { bytes: 'chunk', operations: 'count' },
      /** One saved document in place of the chunks that `context` names. */
      compact: { bytes: 'chunk', operations: 'count', context: 'context' },
    },
  },
  boundedCounter: {
    http: {
      path: 'bounded',
      name: 'Bounded',
      shows: 'a bounded counter: the total remaining and the share of each region',
      does: 'Add to a bounded counter, take from it, or gather shares from other regions.',
    },
    view: { total: 'decimal', regions: 'shares' },
    changes: {
      add: { amount: 'amount' },
      /** Refused where so much is not left in this region. */
      take: { amount: 'amount' },
      /** Other regions hand over until so much is left here. */
      gather: { amount: 'amount' },
    },
  },
} as const;

/** Of every type but the register, which `/v1/kv` serves. */
export interface HttpRoute {
  /** In addresses: `/v1/<path>/<key>`. */
  readonly path: string;
  /** In the OpenAPI document, as what it shows and what a write does. */
  readonly name: string;
  readonly shows: string;
  readonly does: string;
}

/** What a field of a change or of a view may be. */
export interface FieldKinds {
  readonly bytes: Uint8Array;
  readonly byteStrings: readonly Uint8Array[];
  /** Bytes that are no text, whatever is in them. */
  readonly chunk: Uint8Array;
  readonly chunks: readonly Uint8Array[];
  readonly integer: number;
  /** 0 or more. */
  readonly count: number;
  /** 1 or more. */
  readonly amount: number;
  /** An integer of any size, as a decimal string. */
  readonly decimal: string;
  readonly boolean: boolean;
  /** Opaque to clients. */
  readonly context: string;
  readonly contextOrNull: string | null;
  readonly shares: readonly Share[];
}

/** A region's share of a bounded counter. `left` is an integer written as a decimal string. */
export interface Share {
  readonly region: string;
  readonly left: string;
}

type Types = typeof valueTypes;
type FieldsOf<Described> = { readonly [Name in keyof Described]: FieldKinds[Described[Name] & keyof FieldKinds] };
type Flat<T> = { readonly [Name in keyof T]: T[Name] };

export type ValueType = keyof Types;

/** A value of any type, tagged with its `type`. */
export type ValueView = {
  [Type in ValueType]: Flat<{ readonly type: Type } & FieldsOf<Types[Type]['view']>>;
}[ValueType];

/** The value types that every client of protocol version 2 supports. */
export type EarlierView = Exclude<ValueView, { readonly type: 'boundedCounter' }>;

/** What such programs are shown in the place of types that came later. */
export function earlierView(view: ValueView): EarlierView {
  return view.type === 'boundedCounter' ? { type: 'counter', total: view.total } : view;
}

type ChangesOf<Type extends ValueType> = {
  [Action in keyof Types[Type]['changes']]: Flat<
    { readonly type: Type } & (Action extends '' ? unknown : { readonly action: Action }) &
      FieldsOf<Types[Type]['changes'][Action]>
  >;
}[keyof Types[Type]['changes']];

/** What an update does. A `context` is that of the view that the writer saw. */
export type ValueChange = { [Type in ValueType]: ChangesOf<Type> }[ValueType];

/** The fields of every change, by `type.action` or by the type alone, in the order of their tags. */
export const changeFields: readonly (readonly [name: string, fields: Readonly<Record<string, keyof FieldKinds>>])[] =
  Object.entries(valueTypes).flatMap(([type, { changes }]) =>
    Object.entries(changes).map(([action, fields]) => [action === '' ? type : `${type}.${action}`, fields] as const),
  );
