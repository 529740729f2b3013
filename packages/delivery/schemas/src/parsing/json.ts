import { endOfJsonString, locateJsonError } from '@skerry/base';
import { parse } from 'lossless-json';
import type { Path } from '../wording.ts';
import { childOf, depthMax, duplicateKey, lineAt, ParseError, tooDeep, type ParsedDocument } from './document.ts';
import { exactNumber, type Numeric } from './numbers.ts';

type OnNumber = (source: string, path: Path, offset: number) => void;

/** Parses JSON. With `isValue`, a number beyond the range of a 64-bit float is refused, as it is in Go. */
export function parseJson(text: string, { isValue = false }: { readonly isValue?: boolean } = {}): ParsedDocument {
  const root = [parseJsonSyntax(text)];
  const large: { readonly path: Path; readonly exact: Numeric }[] = [];
  // `JSON.parse` accepts duplicate keys and any depth, and rounds large integers.
  scan(
    text,
    () => false,
    (source, path, offset) => {
      const size = Math.abs(Number(source));
      if (size === Infinity && isValue)
        throw new ParseError('has a number that is too large for a 64-bit float', { line: lineAt(text, offset) });
      if (size > Number.MAX_SAFE_INTEGER) large.push({ path: [0, ...path], exact: exactNumber(source) });
    },
  );
  for (const { path, exact } of large)
    Reflect.set(path.slice(0, -1).reduce<unknown>(childOf, root) as object, path.at(-1) as string, exact);
  const [value] = root;
  const lineOf = (wanted: Path): number | null => {
    const offset = scan(text, (path) => path.length === wanted.length && path.every((step, i) => step === wanted[i]));
    return offset === null ? null : lineAt(text, offset);
  };
  return { value, lineOf };
}

/** Accepts duplicate keys and any depth. */
export function parseJsonSyntax(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw syntaxError(text);
  }
}

/** `JSON.parse` omits the position of some errors, so another parser finds it. */
function syntaxError(text: string): ParseError {
  if (text.trim() === '') return new ParseError('is empty, which is not valid JSON');
  try {
    parse(text, null, { parseNumber: Number, onDuplicateKey: () => undefined });
  } catch (error) {
    if (error instanceof RangeError) return tooDeep(null);
    const found = locateJsonError(error, text);
    if (found !== null) return new ParseError('is not valid JSON', { ...found, detail: found.reason });
  }
  return new ParseError('is not valid JSON');
}

/**
 * Scans valid JSON, and returns the offset of the first location whose path is wanted. Throws on a duplicate key or
 * excessive depth.
 */
function scan(text: string, isWanted: (path: Path) => boolean, onNumber?: OnNumber): number | null {
  const path: (string | number)[] = [];
  /** The keys seen so far in each open object, or null for an open array. */
  const open: (Set<string> | null)[] = [];
  let startsMember = true;
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at);
    if (character <= ' ') continue;
    const isNumber = character === '-' || (character >= '0' && character <= '9');
    const end = character === '"' ? endOfJsonString(text, at) : isNumber ? endOfNumber(text, at) : at;
    if (character === '}' || character === ']') {
      open.pop();
      path.pop();
    } else if (startsMember) {
      const keys = open.at(-1);
      if (keys === null) path.push(Number(path.pop()) + 1);
      else if (keys !== undefined) {
        const key = JSON.parse(text.slice(at, end + 1)) as string;
        if (keys.has(key)) throw duplicateKey(key, lineAt(text, at));
        keys.add(key);
        path[path.length - 1] = key;
      }
      if (isWanted(path)) return at;
    }
    if (isNumber) onNumber?.(text.slice(at, end + 1), path, at);
    const opens = character === '{' || character === '[';
    if (opens) {
      if (open.push(character === '{' ? new Set() : null) > depthMax) throw tooDeep(lineAt(text, at));
      path.push(-1);
    }
    startsMember = opens || character === ',';
    at = end;
  }
  return null;
}

/** The offset of the last character, in valid JSON. */
function endOfNumber(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && '0123456789.eE+-'.includes(text.charAt(at))) at++;
  return at - 1;
}
