import { ByteWriter, isName, isWellFormed, Slab, utf8Decode, utf8Encode, type RegionId } from '@skerry/base';
import { stampFromText } from '@skerry/crdt';
import { parseFields, type KeyAnswer, type ValueView } from '@skerry/protocol';
import { readDocument } from './crdts/document-engine.ts';
import { checkText, copyOfBytes, wrongValue } from './arguments.ts';
import { SkerryError } from './errors.ts';
import type { Form, Response, ValueOf, View } from './types.ts';

/**
 * Strings up to this length are encoded into a shared buffer, because a separate allocation would cost more than the
 * copy.
 */
const sharedTextLengthMax = 512;
const slab = new Slab();

/**
 * Encodes a value for a request. Throws a TypeError, which names the argument `what`, unless it is a string or bytes.
 */
export function toBytes(value: string | Uint8Array, what = 'value'): Uint8Array {
  if (typeof value !== 'string') {
    const bytes = copyOfBytes(value);
    if (bytes === null) throw wrongValue(what, value);
    return bytes;
  }
  if (value.length <= sharedTextLengthMax) {
    const writer = new ByteWriter(value.length, slab);
    const isAscii = writer.ascii(value);
    const bytes = writer.finish();
    if (isAscii) return bytes;
  }
  // UTF-8 encoding would replace a lone surrogate with U+FFFD, and so store a different value than the caller gave.
  if (!isWellFormed(value)) throw new SkerryError({ code: 'BAD_REQUEST', detail: `the ${what} has a lone surrogate` });
  return utf8Encode(value);
}

export function toBytesOrNull(value: string | Uint8Array | null, what: string): Uint8Array | null {
  if (value === undefined) throw wrongValue(what, value, 'a string, a Uint8Array or null');
  return value === null ? null : toBytes(value, what);
}

export function checkKey(key: string, what = 'key'): string {
  if (checkPrefix(key, what) === '') throw new SkerryError({ code: 'KEY_EMPTY', detail: `the ${what} is empty` });
  return key;
}

/** Checks that a prefix is a well-formed string. Unlike a key, it may be empty. */
export function checkPrefix(prefix: string, what = 'prefix'): string {
  checkText(prefix, what);
  if (!isWellFormed(prefix))
    throw new SkerryError({ code: 'KEY_NOT_UTF8', detail: `the ${what} has a lone surrogate` });
  return prefix;
}

export function checkRegion(region: string): RegionId {
  checkText(region, 'region');
  if (!isName(region))
    throw new SkerryError({ code: 'BAD_REQUEST', detail: `invalid region name ${JSON.stringify(region)}` });
  return region as RegionId;
}

export function formOf(...values: readonly (string | Uint8Array | null)[]): Form {
  return values.some((value) => typeof value !== 'string' && value !== null) ? 'bytes' : 'text';
}

/**
 * Converts `bytes` to the requested form. The result is a copy, so that a small value does not keep a whole frame in
 * memory.
 */
export function fromBytes<F extends Form>(bytes: Uint8Array | null, form: F): ValueOf<F> | null {
  if (bytes === null) return null;
  if (form === 'bytes') return bytes.slice() as ValueOf<F>;
  const text = utf8Decode(bytes);
  if (text === null) throw new SkerryError({ code: 'VALUE_NOT_TEXT' });
  return text as ValueOf<F>;
}

/** The response to a call on one key. The client may set `behind` too, in addition to the node. */
export type KeyResult = Omit<KeyAnswer, 'kind'> & { readonly region: string | null };

const asText = (answer: KeyResult): Response => responseOf(answer, fromBytes(answer.value, 'text'));
const asBytes = (answer: KeyResult): Response<Uint8Array> => responseOf(answer, fromBytes(answer.value, 'bytes'));

/** Returns the function that builds a response with its value in `form`. */
export function responseIn<F extends Form>(form: F): (answer: KeyResult) => Response<ValueOf<F>> {
  return (form === 'bytes' ? asBytes : asText) as (answer: KeyResult) => Response<ValueOf<F>>;
}

export function responseOf<V>(answer: KeyResult, value: V | null): Response<V> {
  const { valid, timeout, version, outcome, receipt, ticket, behind, region, replicatedTo } = answer;
  const response: { -readonly [Name in keyof Response<V>]: Response<V>[Name] } = {
    valid,
    timeout,
    version,
    value,
    stamp: version === null ? null : stampFromText(version),
    region,
  };
  // This runs for every call, and assigning the fields individually is faster than spreading empty objects.
  if (outcome !== undefined) response.outcome = outcome;
  if (receipt !== undefined) response.receipt = receipt;
  if (ticket !== undefined) response.ticket = ticket;
  if (behind !== undefined) response.behind = behind;
  if (answer.stalenessMs !== undefined) response.stalenessMs = answer.stalenessMs;
  if (answer.expiresAtMs !== undefined) response.expiresAtMs = answer.expiresAtMs;
  if (replicatedTo !== undefined) response.replicatedTo = replicatedTo;
  return response;
}

/**
 * Converts a view to the requested form. One value that is not UTF-8 does not fail a whole listing: see {@link notText}.
 * `key` is given for a current value, which a caller may edit and save.
 */
export function toView<F extends Form>(view: ValueView, form: F, key?: string): View<ValueOf<F>> {
  let shown: object;
  try {
    shown = contentOf(view, form, key);
  } catch (error) {
    if (!(error instanceof SkerryError) || error.code !== 'VALUE_NOT_TEXT') throw error;
    const name = view.type === 'register' ? 'value' : view.type === 'set' ? 'elements' : 'values';
    const context = view.type === 'multiRegister' && { context: view.context };
    shown = refuseText({ type: view.type, ...context, bytes: toView(view, 'bytes') }, name);
  }
  // The field is not enumerable, so that the view compares equal to a literal without it.
  return Object.defineProperty(shown, 'valueType', { value: view.type }) as View<ValueOf<F>>;
}

function contentOf<F extends Form>(view: ValueView, form: F, key: string | undefined): View<ValueOf<F>> {
  const valueOf = (bytes: Uint8Array): ValueOf<F> => fromBytes(bytes, form) as ValueOf<F>;
  switch (view.type) {
    case 'register':
      return { type: 'register', value: valueOf(view.value) };
    case 'map':
      return { type: 'map', map: parseFields(view.fields) };
    case 'multiRegister':
      return { type: 'multiRegister', values: view.values.map(valueOf), context: view.context };
    case 'counter':
      return { type: 'counter', total: BigInt(view.total) };
    case 'boundedCounter': {
      const regions = view.regions.map(({ region, left }) => ({ region, left: BigInt(left) }));
      return { type: 'boundedCounter', total: BigInt(view.total), regions };
    }
    case 'set':
      return { type: 'set', elements: view.elements.map(valueOf) };
    case 'flag':
      return { type: 'flag', enabled: view.enabled };
    case 'document': {
      const { operations } = view;
      const chunks = view.chunks.map((chunk) => chunk.slice());
      return { type: 'document', chunks, operations, read: () => readDocument({ chunks }, key) };
    }
  }
}

/** Adds the field `name`, which throws when it is read. It is not enumerable, so the object can be logged and copied. */
export function refuseText<T extends object>(holder: T, name: string, detail = 'notText(view) returns its bytes'): T {
  return Object.defineProperty(holder, name, {
    enumerable: false,
    get: () => {
      throw new SkerryError({ code: 'VALUE_NOT_TEXT', detail });
    },
  });
}

/**
 * Returns the bytes of a value that was requested as text but is not UTF-8, given its `view` from a listing, watch,
 * transaction or conflict. Returns null for any other view.
 */
export function notText(view: View | null | undefined): View<Uint8Array> | null {
  return (view as { readonly bytes?: View<Uint8Array> } | null | undefined)?.bytes ?? null;
}

/** A key as a node sends it. Its `value` is null for every type but a register. */
interface RawEntry {
  readonly key?: string;
  readonly value: Uint8Array | null;
  readonly view?: ValueView;
}

type Converted<E, F extends Form, Missing = never> = Omit<E, 'value' | 'view'> & {
  readonly value?: ValueOf<F> | Missing;
  readonly view?: View<ValueOf<F>>;
};

/** Converts an entry of a listing to the requested form. A listed key exists, so its `value` is never null. */
export function toEntry<F extends Form, E extends RawEntry>({ value, view, ...entry }: E, form: F): Converted<E, F> {
  if (value === null) return view === undefined ? entry : Object.assign(entry, { view: toView(view, form, entry.key) });
  const shown = (form === 'bytes' ? value.slice() : utf8Decode(value)) as ValueOf<F> | null;
  return Object.assign(entry, shown === null ? { view: toView({ type: 'register', value }, form) } : { value: shown });
}

/** Like {@link toEntry}, for a change or a result, whose `value` is null if the key does not exist. */
export function toChange<F extends Form, E extends RawEntry>(change: E, form: F): Converted<E, F, null> {
  const entry = toEntry(change, form);
  return change.value === null && change.view === undefined ? Object.assign(entry, { value: null }) : entry;
}
