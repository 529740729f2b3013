/*
 * In a dotenv file, `sops` writes a newline as `\n`, and does not escape a backslash. So the `\n` inside a JSON credential that
 * `sops set` has stored looks like a newline. The JSON output of `sops` tells them apart. The delivered file stays as `sops` wrote it,
 * and the positions of the literal `\n` accompany it.
 */
import { encryptionOf, sopsTypeOf } from '@skerry/delivery-records';

/** By line number, the indexes of the `\n` in the line's value that are a backslash and an `n`. */
export type LiteralEscapes = Readonly<Record<number, readonly number[]>>;

/** The instance passes a plaintext on as the same object, and knows nothing of its format. */
const byPlaintext = new WeakMap<Uint8Array, LiteralEscapes>();

/** True if the plaintext of the stored file `name` does not determine its variables. */
export function hasAmbiguousEscapes(name: string, plaintext: Uint8Array): boolean {
  return encryptionOf(name) === 'sops' && sopsTypeOf(name) === 'dotenv' && Buffer.from(plaintext).includes('\\n');
}

export function literalEscapesOf(plaintext: Uint8Array): LiteralEscapes | undefined {
  return byPlaintext.get(plaintext);
}

export function setLiteralEscapes(plaintext: Uint8Array, escapes: LiteralEscapes): void {
  byPlaintext.set(plaintext, escapes);
}

/** Compares the two outputs of `sops` for one file. An error quotes neither. */
export function findLiteralEscapes(dotenv: Uint8Array, json: Uint8Array): LiteralEscapes {
  const values = valuesIn(json);
  const escapes: Record<number, number[]> = {};
  for (const [at, line] of Buffer.from(dotenv).toString().split('\n').entries()) {
    const value = values.get(line.split('=', 1)[0] ?? '');
    if (typeof value !== 'string') continue;
    const indexes = (value.match(/\n|\\n/g) ?? []).flatMap((found, index) => (found === '\n' ? [] : index));
    if (indexes.length > 0) escapes[at + 1] = indexes;
  }
  return escapes;
}

function valuesIn(json: Uint8Array): Map<string, unknown> {
  try {
    return new Map(Object.entries(JSON.parse(Buffer.from(json).toString()) as object));
  } catch {
    // The parser's message would quote the secret.
    throw new Error('sops printed invalid JSON for --output-type json; check the sops on the PATH');
  }
}

/** Whether a field that was read from the disk has the shape of {@link LiteralEscapes}. */
export function isLiteralEscapes(field: unknown): field is LiteralEscapes {
  const isIndexes = (list: unknown): boolean => Array.isArray(list) && list.every(Number.isInteger);
  return typeof field === 'object' && field !== null && Object.values(field).every(isIndexes);
}
