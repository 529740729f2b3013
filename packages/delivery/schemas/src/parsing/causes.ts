import type { PlainFormat } from '@skerry/protocol';
import { errorLineAt, ParseError } from './document.ts';
import { oddSpace, oddSpaceName, smartQuote, yamlLookalikes } from './lookalikes.ts';

/* A parser reports what it expected. This module names the mistake behind that, and its remedy, without quoting the text. */

type Syntax = Exclude<PlainFormat, 'text' | 'dotenv'>;

export interface Source {
  readonly format: Syntax;
  readonly key: string;
}

interface Cause {
  readonly offset: number;
  readonly hint: string;
}

/** The text around an error. */
interface Place {
  /** The rest of the line, from the error. */
  readonly rest: string;
  readonly line: string;
}

type Rule = readonly [part: keyof Place, pattern: RegExp, hint: string];

/** Patterns look at no more than this on each side of an error, which bounds their cost. */
const contextLength = 500;

const straightQuotes = 'it has typographic quotes; use straight quotes';
const backslash = 'a backslash starts an unknown escape; write two backslashes for one';
const template = 'it has a placeholder of a template; render the template first, or put the placeholder in quotes';

const rules: Readonly<Record<Syntax, readonly Rule[]>> = {
  json: [
    ['rest', /^(?:\/[/*]|#)/, 'it has a comment, which JSON does not allow; remove it'],
    ['rest', /^'/, 'it has single quotes; JSON needs double quotes'],
    ['rest', /^[\u2018-\u201F]/, straightQuotes],
    ['rest', /^\\/, backslash],
    ['rest', /^\t/, 'a string contains a tab; write \\t'],
    [
      'rest',
      /^(?:True|False|None|TRUE|FALSE|NULL|Null|nil|undefined)\b/,
      'JSON spells its literals true, false and null',
    ],
    ['rest', /^(?:NaN|Infinity)\b/, 'JSON has no NaN or Infinity; write a string or null'],
    [
      'rest',
      /^[.+]\d/,
      'a number must start with a digit or a minus sign; write a digit before the point, and no plus sign',
    ],
    ['line', /(?:^|[:,[])\s*[${]\{/, template],
    ['rest', /^[A-Za-z_$][\w$-]*\s*:/, 'a key has no quotes; put it in double quotes'],
    ['line', /(?:^|[:,[])\s*-?0\d+\s*(?:$|[,\]}])/, 'a number has a leading zero; remove it, or write a string'],
    ['line', /[\u201C-\u201F]\s*(?:$|[:,\]}])/, straightQuotes],
    [
      'line',
      /^[^"]*(?:"[^"]*"[^"]*)*"[^"]*$/,
      'a string has no closing quote on its line; add it, or write \\n for a newline',
    ],
  ],
  yaml: [
    ['line', /^ *\t\s*[^\s#]/, 'a line is indented with a tab, which YAML does not allow; use spaces'],
    ['line', /(?:^|[:-] )\s*\{[{%]/, template],
    ['line', /^\s*\/\//, 'it has a // comment; a YAML comment starts with #'],
    ['rest', /^\\/, `${backslash}, or use single quotes`],
    [
      'line',
      /[:-] +[*@`%][^\w\s]|[:-] +[@`%]|[:-] +\*\s*$/,
      'a value starts with a reserved character; put it in quotes',
    ],
    ['line', /^[\s-]*[\w.-]+: +[^\s"'[{#&!][^#]*:(?: |$)/, 'a value contains a colon and a space; put it in quotes'],
    ['line', /^\s*[A-Za-z_][\w.-]*:[^\s:/][^:]*$/, 'a colon has no space after it; add one'],
    ['line', /^\s*[A-Za-z_][\w.-]* *=/, 'it has "=" after a key; YAML needs a colon and a space'],
  ],
  toml: [
    ['line', /\r(?!$)/, 'its lines end with a carriage return only; save it with LF or CRLF line endings'],
    ['rest', smartQuote, straightQuotes],
    ['rest', /^(?:;|\/[/*])/, 'a TOML comment starts with #'],
    ['rest', /^:/, 'it has a colon after a key; TOML needs "="'],
    [
      'line',
      /^[^"']*"(?:[^"\\]|\\[btnfre"\\])*\\(?![btnfre"\\]|[xuU][\dA-Fa-f]{2})/,
      `${backslash}, or use single quotes`,
    ],
    ['line', /^[^"'=]*=\s*(?:True|False|TRUE|FALSE)\s*(?:$|#)/, 'TOML spells its booleans true and false'],
    ['line', /^[^"'=]*=\s*(?!true|false|inf|nan)[A-Za-z/]/, 'a string has no quotes; put it in double quotes'],
  ],
};

/** Leftovers of other tools, which make a text invalid in any format, each with its hint. */
const leftovers: readonly (readonly [RegExp, string])[] = [
  [/^(?:<{7}|>{7})(?: |\r?$)/m, 'it has the markers of a merge conflict; resolve the conflict'],
  [/^```/m, 'it has a code fence of Markdown; remove it'],
  [/^version https:\/\/git-lfs\.github\.com\/spec\//, 'it is a Git LFS pointer; run "git lfs pull"'],
];

/** Other formats, by their first line that is not a comment. */
const foreignContent: readonly (readonly [RegExp, string])[] = [
  [/^<[?!A-Za-z]/, 'XML or HTML'],
  [/^-----BEGIN /, 'a PEM file'],
  [/^\[\[?(?!true|false|null)[A-Za-z_][\w. -]*\]\]?\s*$/, 'an INI or TOML file'],
  [/^(?:export +)?[A-Za-z_][\w.-]* *=/, 'a .env, .properties or TOML file'],
  [/^(?:---|%YAML|- |[A-Za-z_][\w.-]*:(?:\s|$))/, 'YAML'],
];

/** Any other part of a key after a dot, as in `db.port`, is probably not an extension. */
const foreignExtension =
  /\.(?:env(?=$|\.[\w-]+$)|(?:properties|ini|cfg|conf|cnf|config|xml|html|hcl|tf|tfvars|csv|tsv|pem|crt|key|md|sh|sql|lua|js|py|tmpl|tpl|j2)$)/i;

/** The extension of a key, if it is `.json` or names a format that a schema does not parse by default. The cause of an error depends on nothing else in the key. */
export function tellingExtensionOf(key: string): string | null {
  return /\.json$/i.test(key) ? '.json' : (foreignExtension.exec(key)?.[0] ?? null);
}

/** Returns the error with a hint and the line of its cause, or unchanged if the cause is unknown. */
export function withCause(error: ParseError, text: string, { format, key }: Source): ParseError {
  const { rule, message, hint, offset } = error;
  if (rule !== 'syntax' || hint !== null || offset === null) return error;
  const cause =
    leftoverIn(text) ??
    (format === 'json' ? (otherFormat(text, key, offset) ?? afterJsonValue(text, offset)) : null) ??
    (format === 'yaml' ? yamlLookalike(text, offset) : oddSpaceAt(text, offset)) ??
    byRule(text, offset, format) ??
    (format === 'json' ? missingComma(text, offset) : unindentedContinuation(error));
  return cause === null ? error : new ParseError(message, { line: errorLineAt(text, cause.offset), hint: cause.hint });
}

function leftoverIn(text: string): Cause | null {
  const causes = leftovers.map(([pattern, hint]) => ({ offset: text.search(pattern), hint }));
  return causes.find(({ offset }) => offset !== -1) ?? null;
}

/** Names the format that the text appears to have, or returns null. */
export function apparentFormat(text: string): string | null {
  const first = /^[ \t]*([^\s#;!].{0,200})/m.exec(text)?.[1] ?? '';
  return foreignContent.find(([pattern]) => pattern.test(first))?.[1] ?? null;
}

function otherFormat(text: string, key: string, offset: number): Cause | null {
  const [apparent, extension] = [apparentFormat(text), tellingExtensionOf(key)];
  if (apparent === null && (extension === null || extension === '.json' || /^\s*[{[]/.test(text))) return null;
  if (extension === '.json') return { offset, hint: `it looks like ${apparent}; convert it, or rename the key` };
  const subject = extension === null ? `it looks like ${apparent}, but is` : `a ${extension} file is`;
  const remedy = `set the schema's format to ${fittingFormats(apparent, extension)} (--format, or "format" in a manifest), or narrow its pattern`;
  return { offset, hint: `${subject} checked as JSON, the default format; ${remedy}` };
}

function fittingFormats(apparent: string | null, extension: string | null): string {
  if (apparent === 'YAML' && extension !== '.properties') return 'yaml';
  if (extension?.toLowerCase() === '.env') return 'dotenv';
  if (extension !== null || apparent?.includes('TOML') !== true) return 'text';
  return apparent.includes('.env') ? 'text, dotenv or toml' : 'text or toml';
}

function afterJsonValue(text: string, offset: number): Cause | null {
  const before = text.slice(0, offset).trimEnd();
  const hint = 'it has a trailing comma, which JSON does not allow; remove it';
  if (before.endsWith(',') && /[\]}]/.test(text.charAt(offset))) return { offset: before.length - 1, hint };
  if (!before.endsWith('}') && !before.endsWith(']')) return null;
  if (text.slice(offset).trim() === ',') return { offset, hint };
  const isSecond = text.charAt(offset) === '{' && text.charAt(offset - 1) === '\n';
  return isSecond
    ? { offset, hint: 'a second value starts here, but JSON holds one; put the values in an array' }
    : null;
}

/** Detects a missing comma: one value ends a line, and another value starts the next line. */
function missingComma(text: string, offset: number): Cause | null {
  const before = text.slice(0, offset).trimEnd();
  const isBetweenValues = /["\]}\del]/.test(before.slice(-1)) && /["[{\dtfn-]/.test(text.charAt(offset));
  return isBetweenValues && text.slice(before.length, offset).includes('\n')
    ? { offset: before.length - 1, hint: 'a comma is missing at the end of the line' }
    : null;
}

/**
 * Detects a quoted or bracketed value that continues on a line with too little indentation. The parsers of Go and
 * Python accept such lines, but the YAML specification and the parsers of Node.js do not.
 */
function unindentedContinuation({ detail, offset }: ParseError): Cause | null {
  const hint = 'a quote or bracket is still open; close it, or indent its following lines further than its key';
  return offset !== null && /^Missing closing|sufficiently indented/.test(detail ?? '') ? { offset, hint } : null;
}

function oddSpaceAt(text: string, offset: number): Cause | null {
  const character = text.charAt(offset);
  return oddSpace.test(character) ? { offset, hint: `it has ${oddSpaceName(character)}; use ordinary spaces` } : null;
}

/**
 * Finds a character that only looks like YAML syntax. A structural one counts on any line, because the parser often
 * reports the resulting error on another line.
 */
function yamlLookalike(text: string, offset: number): Cause | null {
  const [start, end] = [text.lastIndexOf('\n', offset - 1), text.indexOf('\n', offset)];
  for (const each of yamlLookalikes(text))
    if (each.isStructural || (each.offset > start && (end === -1 || each.offset < end)))
      return { offset: each.offset, hint: `it has ${each.text}` };
  return null;
}

function byRule(text: string, offset: number, format: Syntax): Cause | null {
  const before = text.slice(Math.max(0, offset - contextLength), offset);
  const [rest = ''] = text.slice(offset, offset + contextLength).split(/\r?\n/, 1);
  const place = { rest, line: before.slice(before.lastIndexOf('\n') + 1) + rest };
  const hint = rules[format].find(([part, pattern]) => pattern.test(place[part]))?.[2];
  return hint === undefined ? null : { offset, hint };
}
