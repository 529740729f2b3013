import { glossary } from './glossary.ts';
import { configurationLinesOf, hasSeveralWords, lineAt, literalsOf, masked, type Passage } from './passages.ts';
import { isShipped, packageOf, sourceExtensions, type Finding, type SourceFile } from './source.ts';

// A term is exempt as part of a flag, path or identifier: --data-folder, entry.stamp, folder/a, stamp=1, answer().
const before = String.raw`(?<![\w$@#/.-])`;
const after = String.raw`(?![\w/=]|[-.]\w|\((?!s\)))`;
const alternatives = glossary.map(([pattern]) => `(${pattern.replaceAll(' ', String.raw`\s+`)})`).join('|');
const terms = new RegExp(`${before}(?:${alternatives})${after}`, 'gi');

/** Code spans, URLs, and single quoted words, which name a field or a value. */
const code = /`[^`]*`|\bhttps?:\/\/\S+|(?<!\w)(["'])\w+\1/g;

/** The glossary's terms in `passages`, except on lines that a comment with `allow-wording: REASON` exempts. */
export function wordingFindings(file: SourceFile, passages: readonly Passage[]): Finding[] {
  const lines = file.text.split('\n');
  const isAllowed = (line: number): boolean =>
    [lines[line - 1], lines[line - 2]].some((text) => /allow-wording: *\w/.test(text ?? ''));
  return passages
    .flatMap(({ line, text }) => {
      const prose = { line, text: text.replaceAll(code, masked) };
      return [...prose.text.matchAll(terms)].map((match) => {
        const [, replacement] = glossary.find((_, i) => match[i + 1] !== undefined) ?? [];
        const message = `"${match[0].replaceAll(/\s+/g, ' ')}": use ${replacement}`;
        return { path: file.path, line: lineAt(prose, match.index), message };
      });
    })
    .filter(({ line }) => !isAllowed(line));
}

/** Whether users see the text in this file: shipped source, the alerts and dashboard, or the chart. */
export function hasMessages(path: string): boolean {
  if (/^infra\/(?:monitoring|helm)\//.test(path)) return !path.endsWith('.md');
  // The simulator is a tool for contributors, and is in no published package.
  if (packageOf(path) === 'simulator') return false;
  return isSource(path) && (isShipped(path) || /^packages\/[^/]+\/[^/]+\/bin\//.test(path));
}

/** The messages in a file. A one-word string is probably an identifier, and counts only if it names a page. */
export function messagesOf(file: SourceFile): Passage[] {
  const isMessage = (passage: Passage): boolean => hasSeveralWords(passage) || passage.text.includes('docs/');
  if (!isSource(file.path)) return configurationLinesOf(file).filter(isMessage);
  return literalsOf(file).filter((literal) => literal.isJsx || isMessage(literal));
}

export function isSource(path: string): boolean {
  return sourceExtensions.some((extension) => path.endsWith(extension));
}
