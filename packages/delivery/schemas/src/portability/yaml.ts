import { yamlLookalikes } from '../parsing/lookalikes.ts';
import { isNumeric, numberText } from '../parsing/numbers.ts';
import { readAsYaml11, readAsYaml12, timestampKind, type Reading } from '../parsing/yaml-scalars.ts';
import { isQuoted, yamlTokens, type YamlToken } from '../parsing/yaml-tokens.ts';
import { codePointName, printable, quoted } from '../wording.ts';
import type { Hazard } from './hazard.ts';

/** Each search yields its hazards in the order of the text. */
export function yamlHazards(text: string): Iterable<Hazard>[] {
  return [tokenHazards(text), flowColonHazards(text), lookalikeHazards(text)];
}

function* lookalikeHazards(text: string): Generator<Hazard> {
  for (const { offset, text: what } of yamlLookalikes(text)) yield { offset, message: `the line has ${what}` };
}

/** The colons between brackets that only YAML 1.2 reads as the end of a key. */
function* flowColonHazards(text: string): Generator<Hazard> {
  if (!/[[{]/.test(text)) return;
  let key: YamlToken | null = null;
  let isExplicit = false;
  for (const token of yamlTokens(text)) {
    const { type, offset, isInFlow } = token;
    if (type === 'space' || type === 'newline' || type === 'comment') continue;
    if (type === 'map-value-ind' && isInFlow && key !== null) {
      if (!isExplicit && text.slice(key.offset, offset).includes('\n'))
        yield { offset, message: 'Go and Python refuse a colon that is not on the line of its key; join the lines' };
      else if (key.type === 'plain' && /[,\]}]/.test(text.charAt(offset + 1)))
        yield {
          offset,
          message: 'Go reads this colon as a part of the text before it; add a value after it, or use quotes',
        };
    }
    key = type === 'plain' || isQuoted(token) ? token : null;
    if (key === null) isExplicit = type === 'explicit-key-ind';
  }
}

function* tokenHazards(text: string): Generator<Hazard> {
  // GitHub reads the key `on` of a workflow correctly, and nobody quotes it.
  const isWorkflow = /^jobs:/m.test(text);
  const colon = /[ \t]*:/y;
  const anchors = new Set<string>();
  let isYaml11 = false;
  let tag: string | null = null;
  let hasTab = false;
  let hasEnded = false;
  for (const token of yamlTokens(text)) {
    const { type, source, offset } = token;
    if (type === 'directive-line' && source.startsWith('%YAML')) isYaml11 = /^%YAML\s+1\.1\b/.test(source);
    if (type === 'doc-start') anchors.clear();
    if (type !== 'space' && type !== 'newline' && type !== 'comment') {
      if (hasEnded && type !== 'doc-start' && type !== 'doc-end' && type !== 'directive-line')
        yield { offset, message: 'Go and Python refuse a document that follows "..." without "---"; add that line' };
      hasEnded = type === 'doc-end';
    }
    if (type === 'anchor' && anchors.size === anchors.add(source).size)
      yield { offset, message: 'PyYAML refuses an anchor that is defined twice; rename one of them' };
    // One warning is enough for a file that uses tabs throughout.
    if (!hasTab && (type === 'space' || type === 'plain') && source.includes('\t')) {
      hasTab = true;
      const message = 'PyYAML refuses a tab outside of quotes and comments; use spaces, here and below';
      yield { offset: offset + source.indexOf('\t'), message };
    }
    const refusal = syntaxHazard(token);
    if (refusal !== null) yield refusal;
    if (type === 'plain' && !isYaml11 && (tag === null || tag === '!!int')) {
      colon.lastIndex = offset + source.length;
      const isKey = colon.test(text);
      // Only go-yaml v2 reads `y` and `n` as booleans, and they are common keys.
      const isHarmless = isKey && (/^[yn]$/i.test(source) || (isWorkflow && source === 'on'));
      const hazard = isHarmless ? null : scalarHazard(source, isKey);
      if (hazard !== null) yield { offset, ...hazard };
    }
    if (isQuoted(token) && !isYaml11 && tag === '!!int' && /^.[-+]?0\d/.test(source))
      yield { offset, message: 'YAML 1.1 reads an integer with a leading zero as octal; remove the zero, or the tag' };
    if (type === 'tag') tag = source;
    // After a newline, a tag usually belongs to the collection that follows.
    else if (type !== 'space' && type !== 'anchor') tag = null;
  }
}

/** Syntax that YAML 1.2 allows, but the parsers of Go or Python do not, whichever version the file declares. */
function syntaxHazard(token: YamlToken): Hazard | null {
  const { type, source, offset, isInFlow } = token;
  const at = (message: string, index = 0): Hazard => ({ offset: offset + index, message });
  const lineBreak = source.search(/[\x85\u2028\u2029]/);
  if (lineBreak !== -1) {
    const name = codePointName(source.charAt(lineBreak));
    return at(
      `YAML 1.1 reads ${name} as a line break; remove it, or write it as an escape between double quotes`,
      lineBreak,
    );
  }
  if (type === 'directive-line' && !/^%(?:TAG\s|YAML\s+1\.1\b)/.test(source))
    return at("Go's parsers refuse every directive except %YAML 1.1 and %TAG; remove it");
  if (type === 'anchor' && !/^&[\w-]+$/.test(source))
    return at('Go and Python refuse this name of an anchor; use only letters, digits, "_" and "-"');
  if (type === 'plain' && isInFlow && /^:|\?/.test(source))
    return at('between brackets, Go and Python refuse a value that contains "?" or starts with ":"; put it in quotes');
  if (type === 'block' && /^ +\t/.test(source))
    return at(
      "Go's parsers refuse a block of text that starts with a tab; add its indentation to the header, as in |2",
    );
  if (!isQuoted(token) || source.startsWith("'")) return null;
  for (const { 0: escape, index } of source.matchAll(/\\(?:u[dD][89abAB]|.)/gs)) {
    if (escape === '\\/') return at("Go's parsers refuse the escape \\/; remove the backslash", index);
    if (escape.length > 2)
      return at(
        "Go's parsers refuse escaped surrogate pairs; write the character itself, or use \\U and 8 digits",
        index,
      );
  }
  return null;
}

function scalarHazard(source: string, isKey: boolean): Omit<Hazard, 'offset'> | null {
  if (!/^[-+.\d=<yYnNoO]/.test(source)) return null;
  const difference = differenceOf(source, isKey);
  if (difference === null) return null;
  const noun = isKey ? 'key' : 'value';
  const secretMessage = `YAML 1.1 and 1.2 parsers read an unquoted ${noun} differently; put it in quotes if it is a string`;
  return { message: difference, secretMessage };
}

function differenceOf(source: string, isKey: boolean): string | null {
  const subject = `${isKey ? 'the key ' : ''}${printable(source, 60)}`;
  const quotes = `write ${quoted(source)} in quotes`;
  const timestamp = timestampKind(source);
  if (timestamp === 'valid') return `YAML 1.1 reads ${subject} as a timestamp, and YAML 1.2 as a string; ${quotes}`;
  if (timestamp === 'impossible')
    return `YAML 1.1 reads ${subject} as a timestamp, but it does not exist; correct it, or ${quotes}`;
  if (!isKey && /^(?:=|<<|[-+]?0[bx]_+)$/.test(source)) return `PyYAML refuses ${subject} as a value; ${quotes}`;
  const [older, newer] = [readAsYaml11(source), readAsYaml12(source)];
  if (older !== newer) {
    const spellings = isKey ? [] : [older, newer].filter((each) => typeof each !== 'string').flatMap(spellingOf);
    const remedy = spellings.length === 0 ? quotes : `${quotes}, or ${spellings.join(' or ')} without them`;
    return `YAML 1.1 reads ${subject} as ${nameOf(older)}, and YAML 1.2 as ${nameOf(newer)}; ${remedy}`;
  }
  if (/^[-+]\.\d/.test(source) && isNumeric(newer))
    return `PyYAML and js-yaml read ${subject} as a string; add a zero before the point`;
  if (typeof newer !== 'string') return null;
  if (/^\d{4}-\d\d?-\d\d?$/.test(source)) return `go-yaml v3 reads ${subject} as a timestamp; ${quotes}`;
  const digits = source.replaceAll('_', '');
  const isGoNumber = /^[-+]?(?:0x[\da-f]+|0o[0-7]+|0b[01]+|\d+(?:\.\d*)?(?:e[-+]?\d+)?)$/i.test(digits);
  return isGoNumber ? `Go's parsers read ${subject} as a number; ${quotes}` : null;
}

function nameOf(reading: Reading): string {
  if (typeof reading === 'string') return 'a string';
  return isNumeric(reading) ? printable(numberText(reading), 60) : String(reading);
}

/** The spelling that both versions read as this value, if a short one exists. */
function spellingOf(reading: Reading): string[] {
  const spelling = nameOf(reading).replace(/^(-?\d+)e/, '$1.0e');
  return readAsYaml11(spelling) === reading ? [spelling] : [];
}
