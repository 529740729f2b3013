import { ByteWriter, isName, isWellFormed, Slab, utf8Decode, utf8Encode, type RegionId } from '@skerry/base';
import { stampFromText } from '@skerry/crdt';
import { earlierView, parseFields, type EarlierView, type KeyAnswer, type ValueView } from '@skerry/protocol';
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

export function toView<F extends Form>(view: ValueView, form: F): View<ValueOf<F>> {
  const known = toKnown(earlierView(view), form);
  const valueType = view.type;
  if (valueType === 'map') return { ...known, valueType, map: parseFields(view.fields) };
  if (valueType === 'boundedCounter') return { ...known, valueType, actual: view };
  // Where the field only repeats `type`, it is not enumerable, so that the view compares equal to a literal without it.
  return Object.defineProperty(known, 'valueType', { value: valueType });
}

function toKnown<F extends Form>(view: EarlierView, form: F): View<ValueOf<F>> {
  const valueOf = (bytes: Uint8Array): ValueOf<F> => fromBytes(bytes, form) as ValueOf<F>;
  switch (view.type) {
    case 'register':
      return { type: 'register', value: valueOf(view.value) };
    case 'multiRegister':
      return { type: 'multiRegister', values: view.values.map(valueOf), context: view.context };
    case 'counter':
      return { type: 'counter', total: BigInt(view.total) };
    case 'set':
      return { type: 'set', elements: view.elements.map(valueOf) };
    case 'flag':
      return { type: 'flag', enabled: view.enabled };
    case 'document': {
      const { operations } = view;
      const chunks = view.chunks.map((chunk) => chunk.slice());
      return { type: 'document', chunks, operations, read: () => readDocument({ chunks }) };
    }
  }
}

/**
 * Replaces a view when the caller requested text but the value is not UTF-8, so that one value does not fail a whole
 * listing. It is not part of `View`, so that applications with an exhaustive switch over the types still compile. See
 * {@link notText}.
 */
interface NotText {
  readonly type: 'notText';
  readonly bytes: View<Uint8Array>;
}

/**
 * Returns the bytes of a value that was requested as text but is not UTF-8, given its `view` from a listing, watch,
 * transaction or conflict. Returns null for any other view.
 */
export function notText(view: View | null | undefined): View<Uint8Array> | null {
  const shown = view as View | NotText | null | undefined;
  return shown?.type === 'notText' ? shown.bytes : null;
}

/** Like {@link toView}, but returns {@link NotText} if text was requested and the value is not UTF-8. */
export function toShown<F extends Form>(view: ValueView, form: F): View<ValueOf<F>> {
  try {
    return toView(view, form);
  } catch (error) {
    if (!(error instanceof SkerryError) || error.code !== 'VALUE_NOT_TEXT') throw error;
    const shown: NotText = { type: 'notText', bytes: toView(view, 'bytes') };
    return Object.defineProperty(shown, 'valueType', { value: view.type }) as unknown as View<ValueOf<F>>;
  }
}

/** Converts an entry of a listing, or an event of a watch, to the requested form. */
export function toEntry<F extends Form, E extends { readonly value: Uint8Array | null; readonly view?: ValueView }>(
  { value, view, ...entry }: E,
  form: F,
): Omit<E, 'value' | 'view'> & { readonly value: ValueOf<F> | null; readonly view?: View<ValueOf<F>> } {
  if (value === null) return { ...entry, value, ...(view === undefined ? {} : { view: toShown(view, form) }) };
  const shown = (form === 'bytes' ? value.slice() : utf8Decode(value)) as ValueOf<F> | null;
  return shown === null
    ? { ...entry, value: null, view: toShown({ type: 'register', value }, form) }
    : Object.assign(entry, { value: shown });
}
