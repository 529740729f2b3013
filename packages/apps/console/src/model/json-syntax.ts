import { prettyJson } from './value.ts';

export interface SyntaxProblem {
  /** The 1-based line number, or null if it is unknown. */
  readonly line: number | null;
  readonly message: string;
}

/**
 * Returns why a new value should be JSON: it `replaces` a JSON value, or the key is `named` *.json. Returns null if
 * JSON is not expected.
 */
export function jsonExpectation(key: string, previous: string | null): 'replaces' | 'named' | null {
  const isNamed = /\.json$/i.test(key);
  // If the key does not end in .json, only an object or an array counts as JSON.
  const wasJson = previous !== null && (isNamed ? isJson(previous) : prettyJson(withoutMark(previous)) !== null);
  return wasJson ? 'replaces' : isNamed ? 'named' : null;
}

/** The text may start with a byte-order mark. */
export function isJson(text: string): boolean {
  try {
    JSON.parse(withoutMark(text));
    return true;
  } catch {
    return false;
  }
}

function withoutMark(text: string): string {
  return text.replace(/^\ufeff/, '');
}
