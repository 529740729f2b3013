import { decodeValue, ParseError, parseYaml, type ParsedDocument } from '@skerry/schemas';
import { Place, type Mistakes } from './mistakes.ts';

/** Limits how often missing quotes are added, because each such repair parses the whole text again. */
const repairsMax = 20;

/** Quoted text, a comment, or an unquoted word that may contain variables. */
const tokenPattern = /'[^']*'|"(?:[^"\\]|\\.)*"|#.*|(?:\{[\w-]+\}|[^\s,[\]{}])+/g;

/** Characters that break the structure of a file. The parser's own messages would name only a consequence. */
const lineCauses: readonly (readonly [RegExp, string])[] = [
  [/^<{7}(?: |$)/, 'this line starts an unresolved merge conflict'],
  [/^ *\t\s*[^\s#]/, 'this line is indented with a tab, which YAML does not allow; use spaces'],
  [/^```/, 'this line is a code fence of Markdown; remove it'],
  [/^[^#'"]*[\u00a0\u2007\u202f\u3000]/, 'this line has a non-breaking or wide space; use ordinary spaces'],
];

interface Parsed {
  readonly documents: readonly ParsedDocument[];
  readonly duplicates: readonly ParseError[];
}

/** Parses the YAML of a manifest. Returns null if its mistakes leave nothing to read. */
export function parseDocument(bytes: Uint8Array, mistakes: Mistakes): Place | null {
  let lines: string[];
  try {
    lines = decodeValue(bytes, 'yaml').split(/\r\n?|\n/);
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    mistakes.add(error.line ?? 1, describe(error));
    return null;
  }
  const parsed = parseWithRepairs(lines, mistakes);
  if (parsed === null) return null;
  for (const duplicate of parsed.duplicates) mistakes.add(duplicate.line, `${describe(duplicate)}; keep only one`);
  const [document, second] = parsed.documents;
  if (second !== undefined)
    mistakes.add(second.lineOf([]), 'a second YAML document starts here, but a manifest is one; remove the "---"');
  if (document !== undefined && document.value !== null) return new Place(document, mistakes);
  mistakes.add(1, 'the manifest is empty; it needs "targets", a list of entries with "prefix" and "from"');
  return null;
}

/** Missing quotes are reported and then added, so that the same run also finds the mistakes behind them. */
function parseWithRepairs(written: readonly string[], mistakes: Mistakes): Parsed | null {
  let lines = written;
  let result = parse(lines);
  for (let repairs = 0; result instanceof ParseError && repairs < repairsMax; repairs++) {
    const line = result.line ?? 1;
    const { text, messages } = withQuotes(lines[line - 1] ?? '', lines);
    if (messages.length === 0) break;
    const repaired = lines.with(line - 1, text);
    const next = parse(repaired);
    if (next instanceof ParseError && next.line === line) break;
    for (const message of messages) mistakes.add(line, message);
    [lines, result] = [repaired, next];
  }
  if (!(result instanceof ParseError)) return result;
  const causes = lines.flatMap((text, at) =>
    lineCauses.filter(([pattern]) => pattern.test(text)).map(([, message]) => ({ line: at + 1, message })),
  );
  for (const { line, message } of causes) mistakes.add(line, message);
  if (causes.length === 0) mistakes.add(result.line ?? 1, describe(result));
  return null;
}

function parse(lines: readonly string[]): Parsed | ParseError {
  const duplicates: ParseError[] = [];
  try {
    const documents = parseYaml(lines.join('\n'), { asWritten: true, onDuplicate: (error) => duplicates.push(error) });
    return { documents, duplicates };
  } catch (error) {
    if (error instanceof ParseError) return error;
    throw error;
  }
}

function describe(error: ParseError): string {
  return `the manifest ${error.explained(false)}`;
}

/** Quotes the paths and patterns of a line that YAML reads as syntax. */
function withQuotes(line: string, lines: readonly string[]): { readonly text: string; readonly messages: string[] } {
  const messages: string[] = [];
  const anchors = new Set(lines.join('\n').match(/(?<=&)[^\s,[\]{}]+/g));
  const text = line.replace(tokenPattern, (token) => {
    const word = token.replace(/:$/, '');
    const cause = /^['"#]/.test(word) ? null : whyQuoted(word, anchors);
    if (cause === null) return token;
    const quotedWord = `'${word.replaceAll("'", "''")}'`;
    messages.push(`${cause}; write ${quotedWord} in quotes`);
    return quotedWord + token.slice(word.length);
  });
  return { text, messages };
}

function whyQuoted(word: string, anchors: ReadonlySet<string>): string | null {
  if (word.startsWith('*')) {
    if (anchors.has(word.slice(1))) return null;
    return `YAML reads ${word} as an alias, and no anchor has that name`;
  }
  if (/^![^!]/.test(word)) return `YAML reads ${word} as a tag`;
  if (/^[@%]/.test(word)) return `YAML does not allow ${word[0]} at the start of a value`;
  return word.includes('{') ? `YAML reads the braces in ${word} as a mapping` : null;
}
