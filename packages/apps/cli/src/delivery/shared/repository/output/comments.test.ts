import type { RepositoryPlan } from '@skerry/delivery';
import fc from 'fast-check';
import MarkdownIt from 'markdown-it';
import { expect, test } from 'vitest';
import { planText } from '../../plan/plan-output.ts';
import { briefMarkdown, markdown } from '../../report/markup.ts';
import { blockPart } from '../../report/parts.ts';
import { commentBytesMax, reportText } from '../../report/report.ts';
import {
  abortedResult,
  repositoryPlan,
  targetPlan,
  targetResult,
  times,
} from '../../../../testing/repository-plans.ts';
import { applySummaryText } from '../../../commands/apply/apply-summary.ts';
import { refusalMarkdown, repositoryCheckText, repositoryPlanText } from './plan-text.ts';

const renderer = new MarkdownIt({ html: true, linkify: true });
const blockTypes = /^((heading|paragraph|table|thead|tbody|tr|th|td)_(open|close)|fence|inline)$/;

/** Untrusted text in these tests consists of `Z` and of characters that the output's own sentences lack. */
function expectSafeComment(text: string): void {
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(64_536);
  expect(/[\p{Cs}\uFFFD]|[^\P{Cc}\n\t]/u.exec(text)).toBeNull();
  const tokens = renderer.parse(`${text}\nThe end`, {});
  expect(tokens.at(-2)?.content).toBe('The end');
  expect(tokens.filter(({ type }) => !blockTypes.test(type))).toEqual([]);
  const outsideCode = tokens.flatMap(({ children }) => children ?? []).filter(({ type }) => type !== 'code_inline');
  const strays = outsideCode.filter(
    ({ type, content }) =>
      !/^(text|strong_open|strong_close)$/.test(type) || /[^a-zA-Y\d ,.:;()'-]/.test(content.replaceAll('.000Z', '')),
  );
  expect(strays).toEqual([]);
  // A renderer drops surplus cells silently, so count the separators.
  const rows = tokens.flatMap(({ type, map }) => (type === 'tr_open' ? [map?.[0] ?? 0] : []));
  const lines = text.split('\n');
  expect(rows.filter((row) => lines[row]?.match(/(?<!\\)\|/g)?.length !== 4)).toEqual([]);
}

const fragment = fc.constantFrom(
  ...[
    '`',
    '``',
    '```',
    '\n```\n',
    '\n~~~\n',
    '\n',
    '\r',
    '\n\n',
    ' ',
    '\t',
    '\\',
    '|',
    '\\|',
    '\u2028',
    '\u001b[2J',
    '\0',
  ],
  ...['Z', '@Z', '#1', '<Z>', '<!--', '[Z](Z)', 'https://Z.example', '&#64;', '**', '\n# Z', '\n> Z', '😀', 'é', '漢'],
);
const shortText = fc.array(fragment, { maxLength: 6 }).map((fragments) => fragments.join(''));
const repeated = (lengths: readonly number[]): fc.Arbitrary<string> =>
  fc
    .tuple(shortText, fc.constantFrom(...lengths))
    .map(([text, length]) => text.repeat(Math.ceil(length / (text.length || 1))));
const name = repeated([1, 1, 1, 100, 1_000]);
const content = fc.tuple(shortText, repeated([1, 1, 300, 3_000])).map((texts) => texts.join(''));

const change = fc.record({
  path: name,
  source: name,
  from: fc.option(content, { nil: undefined }),
  to: shortText,
  action: fc.constantFrom('create', 'update', 'delete', 'drift', 'orphan'),
  secret: fc.boolean(),
  changedBy: fc.record({ author: name, message: name, timeMs: fc.constantFrom(0, 1e20) }),
});

const hostilePlan: fc.Arbitrary<RepositoryPlan> = fc
  .record({
    prefix: name,
    texts: fc.array(name, { minLength: 3, maxLength: 3 }),
    changes: fc.array(change, { minLength: 1, maxLength: 4 }),
    count: fc.constantFrom(1, 2, 25),
    isShared: fc.boolean(),
  })
  .map(({ prefix, texts, changes, count, isShared }) => {
    const [first = '', second = '', third = ''] = texts;
    const targets = times(count, (i) => {
      const own = isShared ? '' : String(i);
      const wanted = [{ pattern: first + own, format: null, schema: second, secret: false }];
      return targetPlan(
        `${prefix}${i}/`,
        changes.map((each) => ({ ...each, path: each.path + own })),
        {
          unknownKeys: texts,
          warnings: [first + own],
          target: { rollout: { stages: [{ region: second }] } },
          plan: {
            problems: texts.map((text) => ({ key: text, message: text + own })),
            schemas: { stored: [], version: null, wanted },
            record: { author: first, message: second, timeMs: 0, hashes: new Map() },
          },
        },
      );
    });
    const commit = { hash: 'a'.repeat(40), subject: third, timeMs: 0, parents: [], modified: true };
    return repositoryPlan(targets, { commit, abandoned: texts, warnings: texts });
  });

test('every Markdown plan fits a comment, and keeps untrusted text inside code', () => {
  let shortened = 0;
  const property = fc.property(hostilePlan, (plan) => {
    const text = repositoryPlanText(plan, 'markdown', {});
    if (text.includes('**Shortened')) shortened++;
    expectSafeComment(text);
    const plans = plan.targets.map((each) => each.plan);
    for (const first of plans.slice(0, 1))
      expectSafeComment(planText({ ...first, entries: plans.flatMap(({ entries }) => entries) }, 'markdown', {}));
    const checks = plan.targets.map(({ target, plan: { problems } }) => ({ target, problems }));
    expectSafeComment(repositoryCheckText(checks, 'markdown'));
  });
  fc.assert(property, { numRuns: 15 });
  expect(shortened).toBeGreaterThan(0);
});

test('every Markdown summary and refusal fits a comment, and keeps untrusted text inside code', () => {
  const property = fc.property(name, name, fc.constantFrom(1, 10, 100), (prefix, text, count) => {
    const results = times(count, (i) => [
      abortedResult(`${prefix}a${i}/`, text, text),
      targetResult(`${prefix}b${i}/`, 'skipped', { reason: 'drift', message: text }),
      targetResult(`${prefix}c${i}/`, 'held'),
    ]);
    expectSafeComment(applySummaryText(results.flat(), 'markdown'));
    expectSafeComment(
      refusalMarkdown(
        prefix,
        times(count, () => text),
      ),
    );
  });
  fc.assert(property, { numRuns: 15 });
});

function commentOf(plan: RepositoryPlan): string {
  const text = repositoryPlanText(plan, 'markdown', {});
  expectSafeComment(text);
  return text;
}

test.each([
  ['one line of 500 KB', '😀'.repeat(125_000)],
  ['one line of backticks', '`'.repeat(500_000)],
  ['many lines of backticks', '```\n'.repeat(3_000) + '`'.repeat(40_000)],
])('a diff of %s does not crowd out small ones', (_, to) => {
  const small = times(150, (i) => ({ path: `small${i}`, from: 'a', to: `value ${i}` }));
  const text = commentOf(repositoryPlan([targetPlan('p/', [{ path: 'huge', to }, ...small])]));
  expect(text.match(/^\+value \d+$/gm)).toHaveLength(150);
  expect(text).toContain('#### create `p/huge`');
  expect(text).toContain('**Shortened to fit a comment.** Run `skerry plan`');
});

test('a diff that 2,000 targets share appears once, and all targets are named or counted', () => {
  const changes = [{ path: 'log', from: 'info', to: 'warn', source: 'common/log' }];
  const text = commentOf(
    repositoryPlan(times(2_000, (i) => targetPlan(`production/europe/service-number-${i}/`, changes))),
  );
  expect(text).toMatch(/^Plan for 2000 targets \(2000 with changes\): 2000 to update\n/);
  expect(text.match(/^\+warn$/gm)).toHaveLength(1);
  const count = (pattern: RegExp): number => Number(pattern.exec(text)?.[1]);
  expect((text.match(/^\| `/gm)?.length ?? 0) + count(/Not shown: (\d+) more targets/)).toBe(2_000);
  expect((/^Targets: .*/m.exec(text)?.[0].match(/production/g)?.length ?? 0) + count(/, (\d+) not shown/)).toBe(2_000);
});

test('in a pull request comment, thousands of findings of one kind leave room for other kinds, and the omitted findings are counted', () => {
  const changes = [
    ...times(2_000, (i) => ({ path: `u${i}`, from: 'a', to: 'b' })),
    ...times(2_000, (i) => ({ path: `h${i}`, from: 'a', to: 'b', action: 'drift' as const })),
    { path: 'gone', from: 'a' },
  ];
  const problems = times(3_000, (i) => ({ key: `p/u${i}`, message: `p/u${i}: bad` }));
  const text = commentOf(repositoryPlan([targetPlan('p/', changes, { plan: { problems }, unknownKeys: ['p/new'] })]));
  const headings = text.match(/(?<=^#### )\w+/gm) ?? [];
  expect([...new Set(headings)]).toEqual(['invalid', 'drift', 'delete', 'unknown', 'update', 'left']);
  const omitted = (kind: string): number => 2_000 - headings.filter((heading) => heading === kind).length;
  expect(text).toContain(`listed at the end: ${omitted('drift')} drifted keys, ${omitted('update')} updates.`);
  expect(text).toContain(`Not shown: ${3_000 - (text.match(/: bad$/gm)?.length ?? 0)} more problems.`);
});

test('a comment computes only the sections that it shows, and each once', () => {
  let computed = 0;
  const parts = () => {
    computed++;
    return [
      blockPart(
        briefMarkdown,
        times(100, () => 'a line of a diff'),
        { noun: 'line', bytesMin: 700, language: 'diff' },
      ),
    ];
  };
  const sections = times(5_000, (i) => ({ label: `key ${i}`, noun: 'update', count: 1, parts }));
  const text = reportText({ summary: [], chapters: [{ sections, needsDecision: false }], remedy: '' }, 'markdown');
  expect(text.match(/^```diff$/gm)).toHaveLength(computed);
});

test('a Markdown plan of one prefix ends with its summary if it fits a pull request comment, and is shortened with the summary first if it is one byte longer', () => {
  const textOf = (length: number): string =>
    planText(targetPlan('p/', [{ path: 'f', to: 'x'.repeat(length) }]).plan, 'markdown', {});
  const lengthMax = commentBytesMax - (textOf(1).length - 1);
  expect(textOf(lengthMax)).toHaveLength(commentBytesMax);
  expect(textOf(lengthMax)).toMatch(/\nPlan for `p\/`: 1 to create\n\n$/);
  expect(textOf(lengthMax + 1)).toMatch(/^Plan for `p\/`: 1 to create\n\n\*\*Shortened.*1 long line/s);
});

test("runs of backticks stay within the limits of GitHub's parser", () => {
  expect(markdown.quote('`'.repeat(200))).not.toMatch(/`{81}/);
  expect(markdown.block(` ${'`'.repeat(300)}\n`, 'diff')).toContain(`\n ${'`'.repeat(299)}\\u0060\n`);
});
