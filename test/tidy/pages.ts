import type { MarkdownPage } from './markdown.ts';
import { lineAt, masked } from './passages.ts';
import { findLines, type Finding } from './source.ts';

/** Whether the page is written for users of Skerry, as opposed to contributors. */
export function isUserPage(path: string): boolean {
  if (path.startsWith('docs/')) return !path.startsWith('docs/internals/');
  return /^(?:README|CHANGELOG|examples\/README|packages\/\w+\/(?:client|config|express|recipes)\/README)\.md$/.test(
    path,
  );
}

/** An abbreviated or full hash. It needs both a digit and a letter, so that numbers and words do not match. */
const commitHash = /(?<![\w-])(?!ed25519\b)(?=[a-f]*\d)(?=\d*[a-f])(?:[\da-f]{7,12}|[\da-f]{40})(?![\w-])/g;
const provenanceLine = /^- commit: |\bmeasured\b.*\bcommit\b/i;

/** Commit hashes in user pages. Code blocks are exempt, because sample output contains hexadecimal ids. */
export function commitHashFindings({ path, text, prose, codeSpans }: MarkdownPage): Finding[] {
  if (!isUserPage(path) || path === 'CHANGELOG.md') return [];
  const lines = text.split('\n');
  return [...prose, ...codeSpans]
    .flatMap((passage) =>
      [...passage.text.matchAll(commitHash)].map((match) => ({
        path,
        line: lineAt(passage, match.index),
        message: `commit hash ${match[0]}: use a version number, or a provenance line ("Measured … with commit …")`,
      })),
    )
    .filter(({ line }) => !provenanceLine.test(lines[line - 1] ?? ''));
}

export function sourcePathFindings(page: MarkdownPage): Finding[] {
  if (!isUserPage(page.path)) return [];
  return findLines(
    page,
    page.text.replaceAll(/<!--[^]*?-->/g, masked),
    /\bpackages\/[\w/-]+\/src\b[\w./-]*/,
    ([path]) => `source path ${path}: describe the behavior, or move the text to docs/internals`,
  );
}

/** Columns without a heading. An unescaped | in a cell creates one, even inside a code span. */
export function tableFindings(page: MarkdownPage): Finding[] {
  return [...columnFindings(page), ...strayRowFindings(page)];
}

/** Rows that an empty line has separated from their table. They are displayed as a paragraph. */
function strayRowFindings({ path, prose }: MarkdownPage): Finding[] {
  return prose
    .filter(({ text }) => /^\|.*\|$/m.test(text))
    .map(({ line }) => ({
      path,
      line,
      message: 'table rows without headings: remove the empty line above, or add a header row',
    }));
}

function columnFindings({ path, tables }: MarkdownPage): Finding[] {
  return tables.flatMap(({ line, headings, rows }) => [
    ...headings.flatMap((heading, i) =>
      heading === '' ? [{ path, line, message: `column ${i + 1} has no heading` }] : [],
    ),
    ...rows
      .filter(({ text }) => cellCount(text) > headings.length)
      .map((row) => ({
        path,
        line: row.line,
        message: `${cellCount(row.text)} cells, but ${headings.length} headings: add a heading, or write \\| inside a cell`,
      })),
  ]);
}

function cellCount(row: string): number {
  return row.replaceAll(/^[\s>]*\||(?<!\\)\|\s*$/g, '').split(/(?<!\\)\|/).length;
}
