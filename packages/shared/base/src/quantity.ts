interface Quantity {
  readonly units: Readonly<Record<string, number>>;
  /** Completes "must be …". */
  readonly form: string;
}

const plain: Quantity = { units: {}, form: 'a number' };
const duration: Quantity = {
  units: { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 },
  form: 'a number of milliseconds, or a duration with the units ms, s, m, h or d, as in 1h30m',
};
const size: Quantity = {
  units: { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40, kB: 1e3, KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12 },
  form: 'a number of bytes, or a size with a unit such as KiB, MiB, GiB or MB',
};

/** The numbers of JSON and YAML, followed by an optional unit. */
const numberPattern = /^(0x[\da-f]+|0o[0-7]+|[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?) ?([a-z]*)$/i;

/** Parses a number, a duration such as `1h30m` in milliseconds, or a size in bytes. The error's message begins with "must be". */
export function parseQuantity(kind: 'plain' | 'duration' | 'size', text: string): number {
  const { units, form } = { plain, duration, size }[kind];
  const [, digits, unit = ''] = numberPattern.exec(text.trim()) ?? [];
  const sumMs = digits === undefined && kind === 'duration' ? durationMsOf(text.trim()) : null;
  if (sumMs !== null) return sumMs;
  if (digits === undefined || (unit !== '' && !Object.hasOwn(units, unit)))
    throw new Error(`must be ${form}, not ${JSON.stringify(text)}`);
  const value = Number(digits) * (units[unit] ?? 1);
  // In binary floating point, 1.1 * 1000 is not 1100.
  return unit === '' ? value : Number(value.toPrecision(15));
}

/** Each part needs a unit, as in `1h30m`. A plain number could be meant as a revision or as seconds. */
export function durationMsOf(text: string): number | null {
  const parts = text.match(/\d+(?:\.\d+)?(?:ms|[smhd])/g) ?? [];
  if (parts.length === 0 || parts.join('') !== text) return null;
  return parts.reduce((sum, part) => sum + parseQuantity('duration', part), 0);
}
