import { parse } from 'lossless-json';
import { prettyJson } from './value.ts';

export interface SyntaxProblem {
  /** From 1, or null if it is unknown. */
  readonly line: number | null;
  readonly message: string;
}

/** What the key's name or previous value suggests about a new value: that it replaces JSON, should be JSON, or neither. */
export function jsonExpectation(key: string, previous: string | null): 'replaces' | 'named' | null {
  const isNamed = /\.json$/i.test(key);
  // Under other names, a plain number or word is no sign of JSON.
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
