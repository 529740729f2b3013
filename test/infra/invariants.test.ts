import { expect, test } from 'vitest';
import { invariantProblems, parseInvariants } from '../../infra/lib/invariants.mjs';
import type { TestResult } from '../../infra/lib/report.mjs';

const definitions = '- **I1.** One leader.\n- **I2.** Logs agree.\n\n| invariant | test |\n| --- | --- |\n';
const row = '| I1, I2 | [elects one](../../packages/a.test.ts) |\n';

function problems(markdown: string, tests: Record<string, TestResult['status']>, path = 'packages/a.test.ts') {
  const results = Object.entries(tests).map(([name, status]) => ({ name, status, meta: {} }));
  return invariantProblems(parseInvariants(markdown), [{ path, durationMs: 0, hasFailed: false, tests: results }]);
}

test('a table is true if every invariant has a test that passed', () => {
  expect(problems(definitions + row, { 'a group > elects one leader': 'passed', other: 'skipped' })).toEqual([]);
});

test('an invariant without a row is reported', () => {
  const markdown = `- **I3.** Linearizable.\n${definitions}${row}`;
  expect(problems(markdown, { 'elects one': 'passed' })).toEqual([expect.stringContaining('no test for I3')]);
  expect(problems(row, { 'elects one': 'passed' })).toEqual([expect.stringContaining('lists no invariant')]);
});

test('a test that was renamed, moved or skipped is reported', () => {
  const reported = [expect.stringMatching(/I1, I2 .* packages\/a\.test\.ts > elects one$/)];
  expect(problems(definitions + row, { 'chooses one': 'passed' })).toEqual(reported);
  expect(problems(definitions + row, { 'elects one': 'passed' }, 'packages/b.test.ts')).toEqual(reported);
  expect(problems(definitions + row, { 'elects one': 'passed', 'elects one more': 'skipped' })).toEqual(reported);
});

test('a row without a link to a test file is refused', () => {
  expect(() => parseInvariants('| I1 | the simulator |')).toThrow('links to its file');
});
