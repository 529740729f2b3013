import { parse } from 'lossless-json';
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
  const wasJson =
    previous !== null && (isNamed ? jsonProblem(previous) === null : prettyJson(withoutMark(previous)) !== null);
  return wasJson ? 'replaces' : isNamed ? 'named' : null;
}

/** Returns null for valid JSON, which may start with a byte-order mark. */
export function jsonProblem(text: string): SyntaxProblem | null {
  const json = withoutMark(text);
  try {
    JSON.parse(json);
    return null;
  } catch {
    return locateProblem(json);
  }
}

/** Browsers omit the position of some errors, so another parser finds it. */
function locateProblem(json: string): SyntaxProblem {
  try {
    parse(json, null, { parseNumber: Number, onDuplicateKey: () => undefined });
  } catch (error) {
    const [, message, offset] = /^(.*) at position (\d+)$/s.exec((error as Error).message) ?? [];
    if (message !== undefined) return { line: json.trimEnd().slice(0, Number(offset)).split('\n').length, message };
  }
  return { line: null, message: 'The value is not valid JSON' };
}

function withoutMark(text: string): string {
  return text.replace(/^\ufeff/, '');
}
