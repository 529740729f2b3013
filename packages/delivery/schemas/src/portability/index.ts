/*
 * Finds syntax that is valid but not portable: the parsers of some applications refuse it, or read a different value.
 * This module must also run in a browser.
 */
import { utf8Decode, withoutMark } from '@skerry/base';
import type { PlainFormat } from '@skerry/protocol';
import { lineAt, ParseError } from '../parsing/document.ts';
import { parseJsonSyntax } from '../parsing/json.ts';
import { parseToml } from '../parsing/toml.ts';
import { withNewlines } from '../parsing/yaml-tokens.ts';
import { dotenvHazards } from './dotenv.ts';
import type { Hazard } from './hazard.ts';
import { tomlHazards } from './toml.ts';
import { yamlHazards } from './yaml.ts';

export interface ValueWarning {
  /** The line number, starting at 1. */
  readonly line: number;
  /** The problem and its remedy. It may quote the value. */
  readonly message: string;
  /** The message to show if the value is secret. It never quotes the value. */
  readonly secretMessage: string;
}

/** The search stops after this many warnings, and one more warning says so. */
export const warningsMax = 20;

/** Returns the warnings in line order. It takes linear time, and does not check that the value is valid. */
export function portabilityWarnings(bytes: Uint8Array, format: PlainFormat): ValueWarning[] {
  const written = format === 'text' ? null : utf8Decode(bytes);
  if (written === null) return [];
  const text = format === 'yaml' ? withNewlines(withoutMark(written)) : withoutMark(written);
  const hazards: Hazard[] = [];
  if (text.length < written.length && format !== 'yaml') {
    const parsers = `many ${format === 'dotenv' ? format : format.toUpperCase()} parsers refuse`;
    hazards.push({
      offset: 0,
      message: `the value starts with a byte-order mark, which ${parsers}; save it as UTF-8 without a BOM`,
    });
  }
  for (const search of searchesOf(text, format)) {
    let count = 0;
    for (const hazard of search) {
      hazards.push(hazard);
      if (++count > warningsMax) break;
    }
  }
  const first = hazards.sort((a, b) => a.offset - b.offset).slice(0, warningsMax + 1);
  const more = `more warnings follow from here; only the first ${warningsMax} of a value are shown`;
  const warnings = first.map((hazard, at) => {
    const { message, secretMessage = message }: Omit<Hazard, 'offset'> =
      at === warningsMax ? { message: more } : hazard;
    return { line: lineAt(text, hazard.offset), message, secretMessage };
  });
  return [...new Map(warnings.map((each) => [`${each.line} ${each.message}`, each])).values()];
}

function searchesOf(text: string, format: PlainFormat): Iterable<Iterable<Hazard>> {
  if (format === 'yaml') return yamlHazards(text);
  if (format === 'dotenv') return [dotenvHazards(text)];
  return format === 'toml' ? [tomlHazards(text)] : [];
}

/** The line and the message of the syntax error in a text, or null if it is JSON. The message does not quote a secret. */
export function jsonMistake(
  text: string,
  secret: boolean,
): { readonly line: number | null; readonly message: string } | null {
  const error = errorOf(() => parseJsonSyntax(withoutMark(text)));
  return error && { line: error.line, message: `The value ${error.explained(secret)}` };
}

/** The format of a value whose key has no telling extension, or null if the value does not look like a document. */
export function formatOfContent(bytes: Uint8Array): PlainFormat | null {
  const text = withoutMark(utf8Decode(bytes) ?? '');
  if (errorOf(() => parseJsonSyntax(text)) === null) return 'json';
  // Almost any text is valid YAML, so the first line that is not a comment decides.
  const first = /^[ \t]*([^\s#;!].{0,200})/m.exec(text)?.[1];
  if (first === undefined) return null;
  if (/^(?:---(?!--BEGIN )|%YAML|- |[A-Za-z_][\w.-]*:(?:\s|$))/.test(first)) return 'yaml';
  return errorOf(() => parseToml(text)) === null ? 'toml' : null;
}

function errorOf(parse: () => unknown): ParseError | null {
  try {
    parse();
    return null;
  } catch (error) {
    if (error instanceof ParseError) return error;
    throw error;
  }
}
