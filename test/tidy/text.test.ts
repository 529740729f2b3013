import { describe, expect, test } from 'vitest';
import { linkFindings, linkTargetsOf, referenceFindings, sourceNameFindings } from './links.ts';
import { parseMarkdown, type MarkdownPage } from './markdown.ts';
import { commitHashFindings, sourcePathFindings, tableFindings } from './pages.ts';
import { commentsOf } from './passages.ts';
import { report, type Finding } from './source.ts';
import { hasMessages, messagesOf, wordingFindings } from './wording.ts';

function page(path: string, ...lines: string[]): MarkdownPage {
  return parseMarkdown({ path, text: lines.join('\n') });
}

function linesOf(findings: readonly Finding[]): number[] {
  return findings.map(({ line }) => line).toSorted((a, b) => a - b);
}

describe('names of source files', () => {
  const targets = linkTargetsOf(['packages/store/raft/src/log/entry.ts'], []);
  const findingsOf = (path: string, name: string) => sourceNameFindings(page(path, `See \`${name}\`.`), targets);

  test.each(['entry.ts', 'log/entry.ts', 'raft/src/log/', 'packages/store', '*.test.ts'])('pass for %s', (name) => {
    expect(findingsOf('test/README.md', name)).toEqual([]);
  });

  test.each(['try.ts', 'lib/entry.ts', 'raft/src/lib', 'packages/raft'])('fail for %s', (name) => {
    expect(findingsOf('test/README.md', name)).toHaveLength(1);
  });

  test("may be the reader's own in a page for users, unless they start in the repository", () => {
    expect(findingsOf('docs/a.md', 'app.mjs')).toEqual([]);
    expect(findingsOf('docs/a.md', 'examples/app.mjs')).toHaveLength(1);
  });
});

describe('links', () => {
  const other = page(
    'docs/b.md',
    '# The `lock()` call',
    '## Again',
    '## Again',
    '<a id="old"></a>',
    '',
    '```',
    '# Code',
    '```',
  );
  const targets = linkTargetsOf(['README.md', 'docs/b.md', 'docs/img/a b.png'], [other]);

  test('to existing files, directories and anchors pass, and external links and code are ignored', () => {
    const good = page(
      'docs/a.md',
      '[a](b.md#the-lock-call) [a](b.md#again-1) [a](b.md#old) [a](../README.md) [a](/README.md) [a](img/)',
      '![a](img/a%20b.png) [a](https://example.com/x.md) `[a](gone.md)` <!-- <img src="gone.png"> -->',
    );
    expect(linkFindings(good, targets)).toEqual([]);
  });

  test.each([
    ['[a](gone.md)', 'docs/gone.md does not exist'],
    ['[a](B.md)', 'docs/B.md does not exist'],
    ['![a](gone.png)', 'docs/gone.png does not exist'],
    ['<img src="gone.png">', 'docs/gone.png does not exist'],
    ['[a][b]\n\n[b]: gone.md', 'docs/gone.md does not exist'],
    ['[a](b.md#code)', 'no heading with the anchor #code'],
    ['[a](#gone)', 'no heading with the anchor #gone'],
  ])('fail for %j', (text, message) => {
    expect(linkFindings(page('docs/b.md', 'See', text), targets)).toEqual([
      { path: 'docs/b.md', line: 2, message: expect.stringContaining(message) as string },
    ]);
  });

  test.each([
    ['a.ts', "f('see docs/b.md#again.'); // docs/gone.md\nf('docs/b.md#gone');\nf(`see docs/gone.md`);"],
    ['alerts.yaml', 'url: docs/b.md#again\nurl: docs/b.md#gone\n# See docs/gone.md.'],
  ])('in the messages of %s are checked', (path, text) => {
    expect(linesOf(referenceFindings(path, messagesOf({ path, text }), targets))).toEqual([2, 3]);
  });
});

describe('wording', () => {
  const inPage = (...lines: string[]): Finding[] => {
    const parsed = page('a.md', ...lines);
    return wordingFindings(parsed, parsed.prose);
  };
  const inSource = (path: string, ...lines: string[]): Finding[] => {
    const file = { path, text: lines.join('\n') };
    return wordingFindings(file, messagesOf(file));
  };

  test('comments are checked across their lines, except for the code in them', () => {
    const lines = [
      "const folder = 'é // whoever'; // The folder.",
      '/**',
      ' * It is turned',
      ' * away; see `stamp` and {@link answer}.',
      ' */',
      '// The node may go',
      '// on. It is put',
      'f();',
      '// back.',
    ];
    const file = { path: 'a.ts', text: lines.join('\n') };
    expect(linesOf(wordingFindings(file, commentsOf(file)))).toEqual([1, 3, 6]);
  });

  test('a finding gives the line number and the standard term, even for a phrase that spans lines', () => {
    expect(report(inPage('# Folders', '', 'A node', 'is *turned*', 'away.'))).toBe(
      'a.md:1: "Folders": use directory\na.md:4: "turned away": use reject',
    );
  });

  test('table cells, link texts and image descriptions are checked', () => {
    expect(linesOf(inPage('| a |', '| - |', '| anew |', '', '[the answer](x)', '![a stamp](x)'))).toEqual([3, 5, 6]);
  });

  test('a multi-line code span does not shift the lines after it', () => {
    expect(linesOf(inPage('Run `a', 'b` and', 'then anew'))).toEqual([3]);
  });

  test('code, flags, identifiers, paths and longer words are exempt', () => {
    const text =
      '`folder` --data-folder dataFolder SKERRY_DATA_FOLDER entry.stamp folder/a "stamp" timestamp recommend';
    expect(inPage(text, '[a](folder) put `x` back', '```', 'the folder', '```', '<!-- the folder -->')).toEqual([]);
  });

  test('an allow-wording comment exempts the next line only if it gives a reason', () => {
    expect(inPage('<!-- allow-wording: a product name -->', 'Grafana folder')).toEqual([]);
    expect(inPage('<!-- allow-wording: -->', 'Grafana folder')).toHaveLength(1);
  });

  test('strings, templates and JSX text are checked', () => {
    const lines = ["f('ä no\\nanswer');", 'f(`a ${g(', 'x)} b', 'the folder`);', '<p title="a stamp">', 'Stamp</p>;'];
    expect(linesOf(inSource('a.tsx', ...lines))).toEqual([1, 4, 5, 6]);
  });

  test('comments, identifiers, template expressions and one-word strings are exempt', () => {
    const lines = [
      '// the folder',
      "const answer = { kind: 'answer' };",
      'f(`in ${folder} see \\`stamp\\``, /a folder/);',
    ];
    expect(inSource('a.ts', ...lines)).toEqual([]);
  });

  test('values and comments of configuration files are checked, and keys are not', () => {
    const lines = ['folder: {{ .Values.folder }}', 'summary: No answer', '# The folder.', '"title": "Processor time",'];
    expect(linesOf(inSource('a.yaml', ...lines))).toEqual([2, 3, 4]);
  });

  test('messages are checked in shipped source, monitoring files and the Helm chart, but not in tests', () => {
    const shipped = [
      'packages/apps/console/src/a.tsx',
      'infra/monitoring/alerts.yaml',
      'infra/helm/skerry/values.yaml',
    ];
    const others = [
      'packages/apps/cli/src/a.test.ts',
      'packages/apps/cli/src/testing/a.ts',
      'packages/verification/simulator/src/a.ts',
    ];
    expect([...shipped, ...others].filter(hasMessages)).toEqual(shipped);
  });
});

describe('user pages', () => {
  test('may contain a commit hash only in the changelog and in provenance lines', () => {
    const lines = ['Since 23cddb2,', 'or `2370f03`.', 'Measured with commit 59ce3760dd.', '- commit: bb91501bb5'];
    expect(linesOf(commitHashFindings(page('docs/a.md', ...lines)))).toEqual([1, 2]);
    for (const path of ['CHANGELOG.md', 'CONTRIBUTING.md', 'docs/internals/a.md'])
      expect(commitHashFindings(page(path, ...lines))).toEqual([]);
    expect(commitHashFindings(page('README.md', '1048576 defaced ed25519', '```', 'id 23cddb2', '```'))).toEqual([]);
  });

  test('contain no source path', () => {
    const lines = [
      '`packages/store/api/src/errors.ts`',
      '[a](../packages/apps/cli/src)',
      '[a](../packages/store/client/README.md)',
    ];
    expect(linesOf(sourcePathFindings(page('docs/a.md', ...lines)))).toEqual([1, 2]);
    expect(sourcePathFindings(page('ARCHITECTURE.md', ...lines))).toEqual([]);
  });
});

test('a table fails for an empty heading, and for a row with more cells than headings', () => {
  expect(linesOf(tableFindings(page('a.md', '| | b |', '| - | - |', '| `a|b` | c |', '| a \\| b | c |')))).toEqual([
    1, 3,
  ]);
});

test('a table fails if an empty line separates rows from their headings', () => {
  expect(linesOf(tableFindings(page('a.md', '| a |', '| - |', '| 1 |', '', '| 2 |')))).toEqual([5]);
});
