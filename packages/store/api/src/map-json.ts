/* The fields of a map travel as one JSON object in UTF-8. A node stores each field's value as `JSON.stringify` writes it. */
import { compareText, endOfJsonString, isWellFormed, utf8Decode } from '@skerry/base';

export type JsonValue = null | boolean | number | string | readonly JsonValue[] | JsonFields;

export interface JsonFields {
  readonly [name: string]: JsonValue;
}

/** The levels of objects and arrays in a map, including the map itself. Many JSON parsers are recursive. */
export const mapDepthMax = 100;

/** Parses the `fields` of a view, or of a valid change. A field named `__proto__` becomes an ordinary property. */
export function parseFields(fields: Uint8Array): JsonFields {
  return JSON.parse(utf8Decode(fields) ?? '') as JsonFields;
}

/** The names and JSON values of valid `fields`, sorted by name. */
export function fieldList(fields: Uint8Array): readonly (readonly [name: string, json: string])[] {
  return Object.entries(parseFields(fields))
    .map(([name, value]) => [name, JSON.stringify(value)] as const)
    .sort(([a], [b]) => compareText(a, b));
}

/** Why a map cannot store these `fields`; null if it can. */
export function fieldsProblem(fields: Uint8Array): string | null {
  const text = utf8Decode(fields) ?? '';
  const problem = jsonProblem(text);
  if (problem !== null) return problem;
  const notAnObject = 'the fields of a map must be a JSON object, such as {"name": "Ana"}';
  if (!text.trimStart().startsWith('{')) return notAnObject;
  try {
    return namesProblem(Object.keys(JSON.parse(text) as object));
  } catch {
    return notAnObject;
  }
}

export function namesProblem(names: readonly string[]): string | null {
  const invalid = names.find((name) => !isWellFormed(name));
  return invalid === undefined ? null : `the field name ${JSON.stringify(invalid.slice(0, 40))} has a lone surrogate`;
}

/**
 * Finds what `JSON.parse` would accept but a map could not return: too many levels, or a number that would come back as
 * another one. `outerLevels` counts the levels of the text that enclose the fields.
 */
export function jsonProblem(text: string, outerLevels = 0): string | null {
  const tokens = /["[\]{}]|-?\d[\d.eE+-]*/g;
  let depth = -outerLevels;
  for (let match = tokens.exec(text); match !== null; match = tokens.exec(text)) {
    const [token] = match;
    if (token === '"') tokens.lastIndex = endOfJsonString(text, match.index) + 1;
    else if (token === ']' || token === '}') depth--;
    else if (token === '[' || token === '{') depth++;
    else if (isAltered(token))
      return `a map stores numbers as 64-bit floats, which cannot hold ${token.slice(0, 40)}; write it as a string`;
    if (depth > mapDepthMax) return `a map can be at most ${mapDepthMax} levels deep`;
  }
  return null;
}

/** Writers of fractions expect rounding, but an integer is often an ID. */
function isAltered(literal: string): boolean {
  const value = Math.abs(Number(literal));
  if (value === Number.POSITIVE_INFINITY) return true;
  return value > Number.MAX_SAFE_INTEGER && /^-?\d+$/.test(literal) && String(Number(literal)) !== literal;
}
