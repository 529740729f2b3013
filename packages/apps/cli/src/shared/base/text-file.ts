import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { fixedShapeProblem, isWellFormed, readProblem, readText } from '@skerry/base';
import { parseJson } from './json.ts';

/** Reads a text file in UTF-8. Errors do not include the path. */
export function readTextFile(path: string, bytesMax?: number): string {
  return readText(readBinaryFile(path, bytesMax));
}

/** Errors do not include the path. */
export function readBinaryFile(path: string, bytesMax?: number): Uint8Array {
  let bytes: Uint8Array;
  try {
    bytes = bytesMax === undefined ? readFileSync(path) : readStart(path, bytesMax + 1);
  } catch (error) {
    throw new Error(readProblem(error), { cause: error });
  }
  if (bytesMax !== undefined && bytes.length > bytesMax)
    throw new Error(`the file is larger than the limit of ${bytesMax} bytes; check that it is the right file`);
  return bytes;
}

/** Reads at most `count` bytes. A device or pipe reports no size and may never end. */
function readStart(path: string, count: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(count);
  const fd = openSync(path, 'r');
  try {
    let length = 0;
    for (let read = -1; read !== 0 && length < count; length += read)
      read = readSync(fd, bytes, length, count - length, null);
    return bytes.subarray(0, length);
  } finally {
    closeSync(fd);
  }
}

export const settingsBytesMax: number = 1_024 * 1_024;

/** Reads the JSON object in a settings file. Errors do not include the path. */
export function readSettingsFile(path: string): Record<string, unknown> {
  const text = readTextFile(path, settingsBytesMax);
  const settings = settingsIn(parseJson(text), 'a JSON object');
  // The parser keeps the last of two members with one name, which could silently turn off `secure`.
  const problem = fixedShapeProblem(text);
  if (problem !== null) throw new Error(problem);
  return settings;
}

/**
 * Returns `value` if it is an object whose strings are all well-formed Unicode. `what` describes the expected content,
 * for the error message.
 */
export function settingsIn(value: unknown, what: string): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new Error(`must contain ${what}`);
  const half = findUnpairedSurrogate(value, []);
  // In a path, an unpaired surrogate would name a different file than intended.
  if (half !== null) throw new Error(`${half} contains an unpaired surrogate, such as half of an emoji`);
  return value as Record<string, unknown>;
}

function findUnpairedSurrogate(value: unknown, path: readonly string[]): string | null {
  if (typeof value === 'string') return isWellFormed(value) ? null : path.join('.');
  if (typeof value !== 'object' || value === null) return null;
  for (const [name, child] of Object.entries(value)) {
    const half = isWellFormed(name)
      ? findUnpairedSurrogate(child, [...path, name])
      : [...path, JSON.stringify(name)].join('.');
    if (half !== null) return half;
  }
  return null;
}
