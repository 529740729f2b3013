// Consul is written in Go, so its parameters and error messages use Go's notation for durations, integers and strings.

/** A parsed value, or Go's message for the invalid text. */
export type Parsed<T> = { readonly value: T } | { readonly problem: string };

const uint64Max = 2n ** 64n - 1n;
const durationNsMax = 2n ** 63n - 1n;
/** Longer runs of digits are out of range, or below a nanosecond. */
const digitsMax = 20;

export const nsPerMs = 1_000_000n;
export const nsPerSecond = 1_000_000_000n;

const unitsNs: ReadonlyMap<string, bigint> = new Map([
  ['ns', 1n],
  ['us', 1_000n],
  ['\u00b5s', 1_000n],
  ['\u03bcs', 1_000n],
  ['ms', nsPerMs],
  ['s', nsPerSecond],
  ['m', 60n * nsPerSecond],
  ['h', 3_600n * nsPerSecond],
]);

/** Parses a duration such as `1h30m` or `10.0s` into nanoseconds. */
export function parseDuration(text: string): Parsed<bigint> {
  const invalid = { problem: `time: invalid duration ${text}` };
  const unsigned = text.replace(/^[-+]/, '');
  if (unsigned === '0') return { value: 0n };
  if (unsigned === '') return invalid;
  const term = /(\d*)(?:\.(\d*))?([^\d.]*)/y;
  let totalNs = 0n;
  while (term.lastIndex < unsigned.length) {
    const [, whole = '', fraction = '', unit = ''] = term.exec(unsigned) ?? [];
    const significant = whole.replace(/^0+/, '');
    if (whole + fraction === '' || significant.length > digitsMax) return invalid;
    if (unit === '') return { problem: `time: missing unit in duration ${text}` };
    const unitNs = unitsNs.get(unit);
    if (unitNs === undefined) return { problem: `time: unknown unit ${unit} in duration ${text}` };
    const decimals = fraction.slice(0, digitsMax);
    totalNs += (BigInt(significant + decimals) * unitNs) / 10n ** BigInt(decimals.length);
    if (totalNs > durationNsMax) return invalid;
  }
  return { value: text.startsWith('-') ? -totalNs : totalNs };
}

/** Rounds up, so that a wait or a delay is never shorter than requested. */
export function toMs(durationNs: bigint): number {
  return Number((durationNs + nsPerMs - 1n) / nsPerMs);
}

export function parseUint64(text: string): Parsed<bigint> {
  const failure = (reason: string): Parsed<bigint> => ({
    problem: `strconv.ParseUint: parsing ${quote(text)}: ${reason}`,
  });
  if (!/^\d+$/.test(text)) return failure('invalid syntax');
  const digits = text.replace(/^0+/, '');
  const isInRange = digits.length <= digitsMax && BigInt(digits) <= uint64Max;
  return isInRange ? { value: BigInt(digits) } : failure('value out of range');
}

/** Decodes standard base64 with padding. Line breaks are ignored. */
export function parseBase64(text: string): Parsed<Uint8Array> {
  const joined = text.replaceAll(/[\r\n]/g, '');
  const end = joined.search(/[^A-Za-z0-9+/]|$/);
  const padding = ['', null, '==', '='][end % 4];
  if (joined.slice(end) === padding) return { value: Buffer.from(joined, 'base64') };
  return { problem: `illegal base64 data at input byte ${end < joined.length ? end : end - (end % 4)}` };
}

/** Matches a character that Go does not count as printable. */
export const unprintable: RegExp = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u;

const needsEscape = new RegExp(`["\\\\]|${unprintable.source}`, 'gu');
const shortEscapes: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '\u0007': 'a',
  '\b': 'b',
  '\f': 'f',
  '\n': 'n',
  '\r': 'r',
  '\t': 't',
  '\v': 'v',
};

/** Formats a string as `%q` does. */
export function quote(text: string): string {
  const escaped = text.replaceAll(needsEscape, (character) => {
    const point = character.codePointAt(0) ?? 0;
    const [letter, width] = point < 0x20 ? ['x', 2] : point <= 0xffff ? ['u', 4] : ['U', 8];
    return `\\${shortEscapes[character] ?? letter + point.toString(16).padStart(width, '0')}`;
  });
  return `"${escaped}"`;
}
