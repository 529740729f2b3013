import { posix } from 'node:path';
import { describe, expect, test } from 'vitest';
import { linkFindings, linkTargetsOf, referenceFindings, sourceNameFindings } from './links.ts';
import { parseMarkdown } from './markdown.ts';
import { commitHashFindings, sourcePathFindings, tableFindings } from './pages.ts';
import { commentsOf } from './passages.ts';
import { listFiles, readSource, report, type Finding } from './source.ts';
import { hasMessages, isSource, messagesOf, wordingFindings } from './wording.ts';

/** Files or directories to check, separated by spaces. The default is the whole repository. */
const selection = (process.env['SKERRY_CHECK_ONLY']?.match(/\S+/g) ?? ['.']).map((path) => posix.join('/', path, '/'));
const isBelow = (path: string, prefix: string): boolean => `/${path}/`.startsWith(prefix);
const isSelected = (path: string): boolean => selection.some((prefix) => isBelow(path, prefix));

const paths = listFiles();
const allPages = paths.filter((path) => path.endsWith('.md')).map((path) => parseMarkdown(readSource(path)));
const targets = linkTargetsOf(paths, allPages);
const pages = allPages.filter(({ path }) => isSelected(path));
const sources = paths
  .filter((path) => hasMessages(path) && isSelected(path))
  .map(readSource)
  .map((file) => ({ ...file, messages: messagesOf(file) }));
const code = paths.filter((path) => isSource(path) && isSelected(path)).map(readSource);

/** Fails with a plain list, which is easier to read and to filter than a diff. */
function expectNone(findings: readonly Finding[]): void {
  if (findings.length > 0) expect.fail(`${findings.length} found:\n${report(findings)}`);
}

describe('docs, messages and comments:', () => {
  test('every path that is selected for the text checks contains at least one file to check', () => {
    const checked = [...pages, ...sources, ...code];
    expect(selection.filter((prefix) => !checked.some(({ path }) => isBelow(path, prefix)))).toEqual([]);
  });

  test('relative links, images and anchors resolve', () => {
    expectNone(pages.flatMap((page) => linkFindings(page, targets)));
  });

  test('the source files and directories that pages name exist', () => {
    expectNone(pages.flatMap((page) => sourceNameFindings(page, targets)));
  });

  test('messages refer to pages and anchors that exist', () => {
    expectNone(sources.flatMap(({ path, messages }) => referenceFindings(path, messages, targets)));
  });

  test('pages use standard terms', () => {
    expectNone(pages.flatMap((page) => wordingFindings(page, page.prose)));
  });

  test('messages use standard terms', () => {
    expectNone(sources.flatMap((file) => wordingFindings(file, file.messages)));
  });

  test('comments use standard terms', () => {
    expectNone(code.flatMap((file) => wordingFindings(file, commentsOf(file))));
  });

  test('user pages contain no commit hash', () => {
    expectNone(pages.flatMap(commitHashFindings));
  });

  test('user pages contain no source path', () => {
    expectNone(pages.flatMap(sourcePathFindings));
  });

  test('every table column has a heading', () => {
    expectNone(pages.flatMap(tableFindings));
  });
});
