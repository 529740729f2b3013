import { compareNumber, isInteger, isNumber, LosslessNumber, parse } from 'lossless-json';
import { contentText, isJsonObject } from './content.ts';

/*
 * Parses JSON with its exact digits and duplicate members, for the rules of RFC 6902 that depend on more than the
 * stored values.
 */

/** A member that occurs more than once in its object, with its last value. */
export class Repeated {
  readonly value: unknown;

  constructor(value: unknown) {
    this.value = value;
  }
}

/** Parses text that `parseContent` has accepted. Numbers keep their digits, and members with several values are {@link Repeated}. */
export function parseLiterals(text: string): unknown {
  return parse(text, null, { onDuplicateKey: ({ newValue }) => new Repeated(newValue) });
}

/** The equality of RFC 6902, section 4.6, between a value of a document and a result of {@link parseLiterals}. */
export function equalsLiteral(value: unknown, literal: unknown): boolean {
  if (literal instanceof Repeated) return equalsLiteral(value, literal.value);
  if (literal instanceof LosslessNumber) return equalsNumber(value, literal.value);
  if (Array.isArray(literal))
    return (
      Array.isArray(value) &&
      value.length === literal.length &&
      literal.every((item, at) => equalsLiteral(value[at], item))
    );
  if (!isJsonObject(literal)) return contentText(value) === contentText(literal);
  const names = Object.keys(literal);
  return (
    isJsonObject(value) &&
    Object.keys(value).length === names.length &&
    names.every((name) => Object.hasOwn(value, name) && equalsLiteral(value[name], literal[name]))
  );
}

/** A float also equals the digits that a patch would round to it, so that a test passes for the number that was written. */
function equalsNumber(value: unknown, digits: string): boolean {
  const shown = contentText(value);
  if (!isNumber(shown)) return false;
  if (compareNumber(shown, digits) === 0) return true;
  if (typeof value !== 'number') return false;
  return isInteger(digits) ? Number.isInteger(value) && BigInt(value) === BigInt(digits) : value === Number(digits);
}
