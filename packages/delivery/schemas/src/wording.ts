/* Turns users' text into parts of a message: bounded in length, on one line, and without terminal controls. */

import { isNumeric, numberText } from './parsing/numbers.ts';

export type Path = readonly (string | number)[];

const quotedLengthMax = 60;
const pointerLengthMax = 200;
const listedLengthMax = 200;

export function printable(text: string, lengthMax: number): string {
  const escaped = text
    .slice(0, lengthMax + 1)
    .replace(
      /[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029]/gu,
      (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
  return escaped.length <= lengthMax ? escaped : `${escaped.slice(0, lengthMax - 1).replace(/\p{Cs}$/u, '')}…`;
}

export function quoted(value: unknown): string {
  return printable(exactJson(value), quotedLengthMax);
}

/** Like `JSON.stringify`, which refuses a `bigint`. */
export function exactJson(value: unknown): string {
  if (isNumeric(value)) return numberText(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(exactJson).join()}]`;
  const members = Object.entries(value);
  return `{${members.map(([key, item]) => `${JSON.stringify(key)}:${exactJson(item)}`).join()}}`;
}

/** For example `U+00A0`. */
export function codePointName(character: string): string {
  return `U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
}

/** A JSON Pointer. */
export function pointerOf(path: Path): string {
  const escaped = path.map((step) =>
    String(step).slice(0, pointerLengthMax).replaceAll('~', '~0').replaceAll('/', '~1'),
  );
  return printable(escaped.map((step) => `/${step}`).join(''), pointerLengthMax);
}

export function stepsOf(pointer: string): string[] {
  return pointer
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** For example `a, b or c`, or `a, b or 40 more`. */
export function alternatives(items: readonly string[]): string {
  const unique = [...new Set(items)];
  let length = 0;
  const shown = unique.filter((item) => (length += item.length + 2) <= listedLengthMax);
  if (shown.length < unique.length) shown.push(`${unique.length - shown.length} more`);
  const last = shown.pop() ?? '';
  return shown.length === 0 ? last : `${shown.join(', ')} or ${last}`;
}
