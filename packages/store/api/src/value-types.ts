/**
 * The public description of every value type: its changes and its view. The protocol messages, the HTTP API, the
 * OpenAPI document and the CLI are derived from this table. `crdt/src/types` implements the types. The order and the
 * names are part of the protocol, so new entries must be added at the end.
 */
export const valueTypes = {
  register: { view: { value: 'bytes' }, changes: {} },
  /** Keeps concurrent values until a client that has read them writes a replacement. */
  multiRegister: {
    http: {
      path: 'multi',
      name: 'Multi',
      shows: 'all concurrent values of a multi-value register, and their context',
      does: 'Replace the values identified by the context.',
    },
    /** A write passes `context` back to replace exactly these values. */
    view: { values: 'byteStrings', context: 'context' },
    /** Replaces the values that `context` identifies. With null, it replaces none. */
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
    /** The elements are sorted bytewise. */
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
      /** Replaces the chunks that `context` identifies with one saved document. */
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
      /** Refused if this region's share is less than the amount. */
      take: { amount: 'amount' },
      /** Moves shares from other regions until this region has the amount. */
      gather: { amount: 'amount' },
    },
  },
  map: {
    http: {
      path: 'map',
      name: 'Map',
      shows: 'the fields of a map',
      does: 'Set or remove fields of a map. Other fields stay, and a write wins over a concurrent removal.',
    },
    view: { fields: 'jsonObject' },
    changes: { update: { fields: 'jsonObject' }, remove: { names: 'names' } },
  },
} as const;

/** The HTTP route of a value type. Every type has one except the register, which `/v1/kv` serves. */
export interface HttpRoute {
  /** The path segment in `/v1/<path>/<key>`. */
  readonly path: string;
  /** The type's name in the OpenAPI document. `shows` describes a read there, and `does` describes a write. */
  readonly name: string;
  readonly shows: string;
  readonly does: string;
}

/** The kinds of field in a change or a view, with their TypeScript types. */
export interface FieldKinds {
  readonly bytes: Uint8Array;
  readonly byteStrings: readonly Uint8Array[];
  /** Binary data that is never treated as text, even if it is valid UTF-8. */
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
  /** A JSON object in UTF-8. See `map-json.ts`. */
  readonly jsonObject: Uint8Array;
  /** The names of fields of such an object. */
  readonly names: readonly string[];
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

type ChangesOf<Type extends ValueType> = {
  [Action in keyof Types[Type]['changes']]: Flat<
    { readonly type: Type } & (Action extends '' ? unknown : { readonly action: Action }) &
      FieldsOf<Types[Type]['changes'][Action]>
  >;
}[keyof Types[Type]['changes']];

/** The change that an update makes. Its `context`, if any, comes from the view that the writer read. */
export type ValueChange = { [Type in ValueType]: ChangesOf<Type> }[ValueType];

/**
 * The fields of every change, in the order of their wire tags. The name is `type.action`, or just the type if it has no
 * actions.
 */
export const changeFields: readonly (readonly [name: string, fields: Readonly<Record<string, keyof FieldKinds>>])[] =
  Object.entries(valueTypes).flatMap(([type, { changes }]) =>
    Object.entries(changes).map(([action, fields]) => [action === '' ? type : `${type}.${action}`, fields] as const),
  );
