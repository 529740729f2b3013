/*
 * In a parsed value, a finite number beyond 2^53 is a `bigint`, and any other number is a `number`. Each number therefore has one
 * representation, and `===`, `<` and `Set` compare integers exactly.
 */

export type Numeric = number | bigint;

export function isNumeric(value: unknown): value is Numeric {
  return typeof value === 'number' || typeof value === 'bigint';
}

/** A decimal number: `digits` times ten to the power of `exponent`. */
export interface Decimal {
  readonly digits: bigint;
  readonly exponent: number;
}

/** Reads a finite number in decimal notation, such as `-1.5e3`. */
export function decimalOf(text: string): Decimal {
  const [mantissa = '', exponent = '0'] = text.split(/e/i);
  const [whole = '', fraction = ''] = mantissa.split('.');
  return { digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

/** Reads a decimal number, or an integer with the prefix `0x`, `0o` or `0b`. Only a number that is not an integer is rounded. */
export function exactNumber(text: string): Numeric {
  const rounded = Number(text);
  if (Number.isNaN(rounded) || Math.abs(rounded) <= Number.MAX_SAFE_INTEGER) return rounded;
  if (/^(?:[-+]?\d+$|0[xob])/.test(text)) return BigInt(text);
  if (!Number.isFinite(rounded)) return rounded;
  const { digits, exponent } = decimalOf(text);
  const scale = 10n ** BigInt(Math.abs(exponent));
  if (exponent >= 0) return digits * scale;
  return digits % scale === 0n ? digits / scale : exactNumber(String(rounded));
}

/** All digits, unless an exponent gives the same number with far fewer. */
export function numberText(value: Numeric): string {
  const short = String(Number(value));
  return exactNumber(short) === value ? short : String(value);
}
