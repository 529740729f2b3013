import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { plan, type PlantedBug } from './lib/bug.ts';
import { exitCodeOf, summaryOf } from './lib/report.ts';
import { realFailures, type Result } from './lib/result.ts';
import { switchesOf } from './lib/switches.ts';
import { failureOf } from './lib/test-report.ts';
import { isDeterministicCiFile, testTitles } from './lib/test-titles.ts';

describe('a mutation cannot name a test', () => {
  it('that is skipped, expected to fail or commented out', () => {
    const source = [
      "describe.skip('a', () => { it('in a skipped group', run); });",
      "it.skipIf(true)('skipped', run);",
      "test.fails('failing', run);",
      "// it('commented out', run);",
      "describe('b', () => { it.each([1, 2])('adds %i', run); });",
    ].join('\n');
    expect(testTitles(source)).toEqual(['adds %i']);
  });

  it('that is outside CI or uses real I/O', () => {
    const files = ['a.test.ts', 'a.core.test.ts', 'a.release.test.ts', 'a.soak.test.ts', 'a.system.test.ts'];
    expect(files.filter(isDeterministicCiFile)).toEqual(['a.test.ts', 'a.core.test.ts']);
  });
});

it('a test file that does not load catches no mutation', () => {
  expect(() => failureOf({ errors: ['no such export'], tests: [] })).toThrow('outside the tests: no such export');
});

it('in a build with many mutations, only the one that is switched on changes the result', () => {
  const source = `const base = 100;
    const double = (a) => 2 * a;
    function result() { const one = 1; return base + double(5) + one; }`;
  const mutationOf = (name: string, ...edits: [find: string, replace: string][]): PlantedBug => ({
    name,
    what: '',
    edits: edits.map(([find, replace]) => ({ file: 'a.ts', find, replace })),
    caughtBy: plan('any'),
  });
  const { names, sources } = switchesOf(
    [
      mutationOf('arrow', ['(a) => 2 * a', '(a) => 30 * a']),
      mutationOf('twice', ['one = 1', 'one = 1000'], ['base + ', '']),
      mutationOf('same function', ['+ one', '- one']),
      mutationOf('outside', ['2 * a', 'a'], ['= 100', '= 0']),
    ],
    () => source,
  );
  const resultWith = (skerryMutation: string): unknown =>
    runInNewContext(`${sources.get('a.ts')}; result()`, { skerryMutation });
  expect([...names]).toEqual(['arrow', 'twice', 'same function']);
  expect(['none', ...names].map(resultWith)).toEqual([111, 251, 1_010, 109]);
});

describe('a failure', () => {
  const assertion = { by: 'adds', message: 'AssertionError: expected 1 to be 2' };

  it.each([
    'ReferenceError: sum is not defined',
    'TypeError: this.sum is not a function',
    "Error: Cannot find module './sum.ts'",
    'Error: Test timed out in 120000ms.',
    'Error: listen EADDRINUSE: address already in use 127.0.0.1:7000',
  ])('with the message "%s" does not catch a mutation', (message) => {
    const unrelated = { by: 'starts', message };
    expect(() => realFailures([unrelated])).toThrow('does not show the bug');
    expect(realFailures([unrelated, assertion])).toEqual([assertion]);
  });
});

describe('a mutation testing run', () => {
  const caught: Result = { kind: 'caught', by: 'I1', message: 'two leaders' };

  it('succeeds if every mutation was caught', () => {
    expect(exitCodeOf(new Map([['a', caught]]))).toBe(0);
  });

  it.each<Result>([{ kind: 'survived' }, { kind: 'error', message: 'no such test' }])(
    'fails and prints the next command for the result $kind',
    (result) => {
      const results = new Map<string, Result>().set('a', caught).set('b', result);
      expect(exitCodeOf(results)).toBe(1);
      expect(summaryOf(results)).toMatch(/npm run planted -- (?:--find )?b\n1 caught/);
    },
  );
});
