import { compareText, partitionPoint, utf8Decode, utf8Encode } from '@skerry/base';

/** One key, or consecutive keys in the order of their UTF-8 bytes. */
export interface KeyInterval {
  readonly key: string;
  /**
   * The exclusive end of the interval that starts at `key`, or '' for no upper bound. If absent, only `key` matches.
   */
  readonly end?: string;
}

/** A register as the front ends see it. */
export interface KeyState {
  readonly key: string;
  /** Null if the read omits values. */
  readonly value: Uint8Array | null;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes since the key was created, which etcd calls its version. */
  readonly changeCount: number;
  /** The lease or session of this region that the key is attached to. */
  readonly lease?: string;
  /** Consul's unsigned 64-bit flags, in decimal. Absent if they are 0. */
  readonly flags?: string;
  /** How often a session has acquired the key. Absent if it is 0. */
  readonly lockIndex?: number;
}

export const sortTargets = ['key', 'changeCount', 'createRevision', 'modRevision', 'value'] as const;

/** Chooses among the keys of an interval. Filters apply first, then the order, then the limit. All bounds are inclusive. */
export interface Selection {
  /** The maximum number of entries. If absent, there is no limit. */
  readonly limit?: number;
  readonly keysOnly?: true;
  /** Returns no entries, only their count. */
  readonly countOnly?: true;
  /** The default is `key`. Entries that tie are in ascending order of their keys. */
  readonly sortBy?: (typeof sortTargets)[number];
  readonly descending?: true;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

/** A read of an interval, by itself or as a step of a program. */
export interface IntervalRead extends KeyInterval, Selection {
  /** The revision to read. The default is the latest. */
  readonly revision?: number;
}

export interface IntervalResult {
  readonly entries: readonly KeyState[];
  /** The number of keys in the interval, regardless of the filters and the limit. */
  readonly count: number;
  /** True if the limit excluded some entries. */
  readonly more: boolean;
}

/** The most bytes of keys and values that one read of an interval returns. A larger one fails with `LIMIT_EXCEEDED`. */
export const intervalBytesMax: number = 64 * 1_024 * 1_024;

/** No setting allows a key of this many bytes, so the rest of a longer bound makes no difference. */
const significantBytes = 1_125;

/** The maximum length of an interval bound, in UTF-8 bytes. `roundUp` can add three bytes to complete a character. */
export const boundBytesMax: number = significantBytes + 3;

const codePointMax = 0x10ffff;
const surrogates = { first: 0xd800, count: 0x800 };

/** The first string above every string that starts with `prefix`; null when there is none. */
export function prefixEnd(prefix: string): string | null {
  const points = Array.from(prefix);
  for (let i = points.length - 1; i >= 0; i--) {
    let next = (points[i]?.codePointAt(0) as number) + 1;
    if (next === surrogates.first) next += surrogates.count;
    if (next <= codePointMax) return points.slice(0, i).join('') + String.fromCodePoint(next);
  }
  return null;
}

export function prefixInterval(prefix: string): KeyInterval {
  return { key: prefix, end: prefixEnd(prefix) ?? '' };
}

/** The keys that an operation with a `prefix` flag covers. */
export function intervalOf(operation: KeyInterval & { readonly prefix?: boolean }): KeyInterval {
  return operation.prefix === true ? prefixInterval(operation.key) : operation;
}

export function inInterval(key: string, { key: from, end }: KeyInterval): boolean {
  if (end === undefined) return key === from;
  return compareText(key, from) >= 0 && (end === '' || compareText(key, end) < 0);
}

export function isEmptyInterval({ key, end }: KeyInterval): boolean {
  return end !== undefined && end !== '' && compareText(end, key) <= 0;
}

/** The keys that are in both intervals, or null if there are none. */
export function intersection(a: KeyInterval, b: KeyInterval): KeyInterval | null {
  if (a.end === undefined) return inInterval(a.key, b) ? { key: a.key } : null;
  if (b.end === undefined) return intersection(b, a);
  const key = compareText(a.key, b.key) < 0 ? b.key : a.key;
  const end = a.end === '' || (b.end !== '' && compareText(b.end, a.end) < 0) ? b.end : a.end;
  return isEmptyInterval({ key, end }) ? null : { key, end };
}

/** The keys whose UTF-8 bytes are at least `from` and below `to` (null: no upper bound). The bounds need not be valid UTF-8. */
export function intervalOfBytes(from: Uint8Array, to: Uint8Array | null): KeyInterval {
  const key = roundUp(from);
  const end = to === null ? null : roundUp(to);
  return key === null || end === '' ? { key: '\0', end: '\0' } : { key, end: end ?? '' };
}

/** The first string whose UTF-8 bytes are not below `bound`; null when there is none. */
function roundUp(bound: Uint8Array): string | null {
  const bytes = bound.subarray(0, significantBytes);
  const whole = utf8Decode(bytes);
  if (whole !== null) return whole;
  // The loop copies the valid characters, and ends at the first invalid one.
  let text = '';
  for (let rest = bytes; ;) {
    const character = characterFrom(rest);
    if (character === null) return prefixEnd(text);
    const encoded = utf8Encode(character);
    text += character;
    if (!encoded.every((byte, i) => byte === rest[i])) return text;
    rest = rest.subarray(encoded.length);
  }
}

/** The character that `bytes` begin with, or else the first one above them; null when there is none. */
function characterFrom(bytes: Uint8Array): string | null {
  const first = bytes[0] as number;
  if (first < 0x80) return String.fromCharCode(first);
  const at = (index: number): string =>
    String.fromCodePoint(index < surrogates.first ? index : index + surrogates.count);
  const count = codePointMax + 1 - surrogates.count;
  const found = partitionPoint(count, (index) => {
    const encoded = utf8Encode(at(index));
    const differs = encoded.findIndex((byte, i) => byte !== bytes[i]);
    return differs >= 0 && (encoded[differs] as number) < (bytes[differs] ?? -1);
  });
  return found < count ? at(found) : null;
}
