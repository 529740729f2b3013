/*
 * Skerry's one dotenv dialect, for the schema format and for the environment of the agent's command. The parser is our own because it
 * must read the dialect of SOPS, which writes values without quotes: `#`, `$` and spaces are part of a value, and `\n` is a newline. The
 * dotenv libraries would cut or expand such a secret, and they skip a malformed line without an error.
 * An error quotes no value and no malformed line, because the text may be a decrypted secret.
 */
import { utf8Length } from '@skerry/base';
import { quoted } from '../wording.ts';
import { ParseError, type ParsedDocument } from './document.ts';

export interface Variable {
  readonly name: string;
  readonly value: string;
  /** The text after the equals sign, with its quotes and escapes. */
  readonly written: string;
  readonly line: number;
  /** The offset of the line in the text. */
  readonly offset: number;
}

/** Whether the `\n` with this index in the value of a line is a backslash and an `n`. Only the writer of the text can know that. */
export type IsLiteral = (line: number, index: number) => boolean;

/** Linux refuses to start a process if `NAME=VALUE` and its terminator exceed 128 KiB. */
const variableBytesMax = 128 * 1_024 - 1;
/** Linux allows 2 MiB by default, which must also hold the arguments and the inherited variables. */
export const environmentBytesMax: number = 1_024 * 1_024;

const assignment = /^[ \t]*(?:export[ \t]+)?(\w[\w.-]*)=/;

const notAssignment =
  'the line is neither a # comment nor NAME=VALUE, with a name of ASCII letters, digits, "_", "." or "-" directly before "="; ' +
  'write each value on one line, with \\n for a newline';

const onlyStrings =
  'every variable of a dotenv file is a string, so the schema needs "type": "string" with a "pattern" or an "enum"';

/** Returns the variables in the order of the text, or throws {@link ParseError}. */
export function dotenvVariables(text: string, isLiteral?: IsLiteral): Variable[] {
  const variables = new Map<string, Variable>();
  let [line, offset, bytes] = [0, 0, 0];
  for (const raw of text.split('\n')) {
    const variable = variableIn(raw, { line: ++line, offset, isLiteral });
    offset += raw.length + 1;
    if (variable === null) continue;
    const earlier = variables.get(variable.name);
    if (earlier !== undefined) {
      const message = `sets a variable that line ${earlier.line} has already set; remove one of the lines`;
      throw new ParseError(message, { line, detail: quoted(variable.name) });
    }
    variables.set(variable.name, variable);
    bytes += environmentBytesOf(variable.name, variable.value);
    if (bytes > environmentBytesMax)
      throw tooLarge('has more than 1 MiB of variables, which is too much for the environment of a process', line);
  }
  return [...variables.values()];
}

/** The variables as an object of strings. */
export function parseDotenv(text: string): ParsedDocument {
  const variables = dotenvVariables(text);
  const lines = new Map<unknown, number>(variables.map(({ name, line }) => [name, line]));
  return {
    value: Object.fromEntries(variables.map(({ name, value }) => [name, value])),
    lineOf: ([name]) => lines.get(name) ?? null,
    typeNote: onlyStrings,
  };
}

/** The space that a variable takes in an environment, with its equals sign, its terminator and the pointer to it. */
export function environmentBytesOf(name: string, value: string): number {
  return name.length + utf8Length(value) + 10;
}

/** The quote that is the first and the last character of a value, if there is one. */
export function enclosingQuote(written: string): '"' | "'" | null {
  const first = written.charAt(0);
  return (first === '"' || first === "'") && written.length > 1 && written.endsWith(first) ? first : null;
}

/** Returns null for a comment or an empty line. */
function variableIn(
  raw: string,
  { line, offset, isLiteral }: Pick<Variable, 'line' | 'offset'> & { readonly isLiteral: IsLiteral | undefined },
): Variable | null {
  let end = raw.length;
  while (raw.charAt(end - 1) === '\r') end--;
  const content = raw.slice(0, end);
  if (content.includes('\0'))
    throw invalid(
      'it has a NUL byte, which no variable can hold; save the file as UTF-8, and use Base64 for binary values',
      line,
    );
  // `sops` writes a CRLF inside a value as a carriage return and `\n`.
  if (/\r(?!\\n)/.test(content))
    throw invalid('its lines end with a carriage return only; save it with LF or CRLF line endings', line);
  if (/^[ \t]*(?:#|$)/.test(content)) return null;
  const [start, name] = assignment.exec(content) ?? [];
  if (start === undefined || name === undefined) throw invalid(notAssignment, line);
  const written = content.slice(start.length);
  const quote = enclosingQuote(written);
  const inner = quote === null ? written : written.slice(1, -1);
  let index = 0;
  const unescaped = (escape: string): string => (isLiteral?.(line, index++) === true ? escape : '\n');
  const value = quote === "'" ? inner : inner.replaceAll('\\n', unescaped);
  if (name.length + 1 + utf8Length(value) > variableBytesMax)
    throw tooLarge('has a variable of 128 KiB or more, which is too large for the environment of a process', line);
  return { name, value, written, line, offset };
}

function invalid(hint: string, line: number): ParseError {
  return new ParseError('is not a valid dotenv file', { line, hint });
}

function tooLarge(message: string, line: number): ParseError {
  return new ParseError(message, { rule: 'limit', line, hint: 'deliver large values as files' });
}
