import { documentDepthMax } from '@skerry/crdt';
import { parse } from 'lossless-json';
import { DocumentError } from './jobs.ts';

/** A JSON object. */
export type JsonObject = Record<string, unknown>;

/** True for a JSON object, and false for lists and for Automerge's own values, such as dates and counters. */
export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

/** Parses JSON without rounding integers. Throws {@link DocumentError} for content that a document cannot hold. */
export function parseContent(text: string): unknown {
  try {
    // lossless-json would treat a member named `__proto__` as the prototype, whereas `JSON.parse` keeps it as a member.
    checkMembers(JSON.parse(text), documentDepthMax);
  } catch (error) {
    if (error instanceof SyntaxError)
      throw new DocumentError('BAD_REQUEST', `the body is not valid JSON: ${error.message}`);
    throw error;
  }
  return parse(text, null, { parseNumber, onDuplicateKey: ({ newValue }) => newValue });
}

/** Rejects reserved names, and more than `depthMax` levels of lists and objects. */
export function checkMembers(value: unknown, depthMax: number): void {
  if (!Array.isArray(value) && !isJsonObject(value)) return;
  if (depthMax <= 0)
    throw new DocumentError('BAD_REQUEST', `a document can be at most ${documentDepthMax} levels deep`);
  for (const [name, member] of Object.entries(value)) {
    checkName(name);
    checkMembers(member, depthMax - 1);
  }
}

export function checkName(name: string): void {
  if (name === '__proto__') throw new DocumentError('BAD_REQUEST', 'a document cannot have a member named __proto__');
}

function parseNumber(digits: string): number | bigint {
  const number = Number(digits);
  if (!Number.isFinite(number)) throw new DocumentError('BAD_REQUEST', 'a number exceeds the range of 64-bit floats');
  return Number.isSafeInteger(number) || !/^-?\d+$/.test(digits) ? number : BigInt(digits);
}

/** JSON text with exact integers. Bytes are base64, and dates are ISO 8601. Members are sorted, so equal values have equal texts. */
export function contentText(value: unknown): string {
  if (typeof value === 'bigint') return String(value);
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`;
  if (Array.isArray(value)) return `[${Array.from(value, contentText).join(',')}]`;
  if (!isJsonObject(value)) return typeof value === 'number' ? numberText(value) : JSON.stringify(value);
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${contentText(value[name])}`).join(',')}}`;
}

/** Writes a large float with an exponent, so that it is not parsed as an integer when it is sent back. */
function numberText(value: number): string {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? value.toExponential() : JSON.stringify(value);
}
