import { codePointName } from '../wording.ts';
import { yamlTokens } from './yaml-tokens.ts';

/* Characters that look like syntax but are not. They come with text that is pasted from documents, chats and web pages. */

const oddSpace = /[\u00A0\u1680\u2000-\u200D\u202F\u205F\u2060\u3000\uFEFF]/;
const smartQuote = /[\u2018-\u201F]/;

function oddSpaceName(character: string): string {
  const kinds = [
    ['\u00A0\u2007\u202F', 'a no-break space'],
    ['\u200B\u200C\u200D\u2060', 'an invisible character'],
    ['\uFEFF', 'a stray byte-order mark'],
  ] as const;
  const [, kind = 'a Unicode space'] = kinds.find(([characters]) => characters.includes(character)) ?? [];
  return `${kind} (${codePointName(character)})`;
}

export interface Lookalike {
  readonly offset: number;
  /** Names the character and the remedy, and continues a sentence such as "the line has …". It never quotes the text. */
  readonly text: string;
}

const space = oddSpace.source;
const places = [
  // After `key: `, a colon belongs to the text of the value.
  { where: 'after a colon', pattern: new RegExp(`(?<=:)${space}`), isStructural: true },
  { where: 'after a dash', pattern: new RegExp(`(?<=^-)${space}`), isStructural: true },
  { where: 'in its indentation', pattern: new RegExp(`^${space}`), isStructural: true },
  { where: 'next to a key or value', pattern: new RegExp(`^${space}|${space}(?:$|#)`), isStructural: false },
];

/** Yields the lookalikes in a YAML text that take the place of syntax. In quotes, comments and prose, they are legitimate. */
export function* yamlLookalikes(text: string): Generator<Lookalike> {
  if (!oddSpace.test(text) && !/[\u2018-\u201F\uFF1A]/.test(text)) return;
  for (const { type, source, offset, isAfterKey } of yamlTokens(text)) {
    if (type !== 'plain') continue;
    for (const { 0: line, index } of source.matchAll(/[^ \t\r\n][^\r\n]*/g)) {
      const found = lookalikeIn(line, isAfterKey && index === 0);
      if (found !== null) yield { ...found, offset: offset + index + found.offset };
    }
  }
}

function lookalikeIn(line: string, isValue: boolean): Lookalike | null {
  for (const { where, pattern, isStructural } of places) {
    const offset = isValue && isStructural ? -1 : line.search(pattern);
    if (offset === -1) continue;
    const name = oddSpaceName(line.charAt(offset));
    return { offset, text: `${name} ${where}, which YAML reads as text; use ordinary spaces` };
  }
  if (!isValue && /^[\w.-]+\uFF1A/.test(line))
    return { offset: 0, text: 'a full-width colon (U+FF1A); use ":" and a space' };
  if (!smartQuote.test(line.charAt(0))) return null;
  return { offset: 0, text: 'typographic quotes, which YAML reads as text; use straight quotes' };
}
