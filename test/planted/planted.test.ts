import { describe, expect, it } from 'vitest';
import { PatchError, plant, type Edit } from './lib/bug.ts';
import { exitCodeOf, summaryOf } from './lib/report.ts';
import { realFailures, type Result } from './lib/result.ts';
import { failedTests, type VitestReport } from './lib/vitest-report.ts';

describe('the source edit of a mutation', () => {
  const edit: Edit = { file: 'f.ts', find: 'a + b', replace: 'a - b' };

  it('replaces the text that it targets', () => {
    expect(plant('x = a + b;', edit)).toBe('x = a - b;');
  });

  it('throws if its text is missing or occurs twice', () => {
    expect(() => plant('x = a * b;', edit)).toThrow(PatchError);
    expect(() => plant('x = a + b; y = a + b;', edit)).toThrow('2 places');
  });
});

describe('a vitest report', () => {
  const reportOf = (status: string, ...tests: string[]): VitestReport => ({
    testResults: [
      {
        name: '/copy/a.test.ts',
        message: 'SyntaxError',
        status,
        assertionResults: tests.map((test) => ({
          title: 'adds',
          status: test,
          failureMessages: ['1 is not 2\nstack'],
        })),
      },
    ],
  });

  it('yields the failed tests', () => {
    expect(failedTests(reportOf('passed', 'passed'), ['a.test.ts'])).toEqual([]);
    expect(failedTests(reportOf('failed', 'passed', 'failed'), ['a.test.ts'])).toEqual([
      { by: 'adds', message: '1 is not 2' },
    ]);
  });

  it('is rejected if a test file was not found, even when another test failed', () => {
    expect(() => failedTests({ testResults: [] }, ['a.test.ts'])).toThrow('did not find a.test.ts');
    expect(() => failedTests(reportOf('failed', 'failed'), ['a.test.ts', 'b.test.ts'])).toThrow('did not find b');
  });

  it('is rejected if a test file did not load or ran no test', () => {
    expect(() => failedTests(reportOf('failed'), ['a.test.ts'])).toThrow('could not be loaded: SyntaxError');
    expect(() => failedTests(reportOf('passed', 'skipped'), ['a.test.ts'])).toThrow('ran no test');
  });
});

describe('a failure', () => {
  const assertion = { by: 'adds', message: 'AssertionError: expected 1 to be 2' };

  it.each([
    'ReferenceError: sum is not defined',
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
  const caught: Result = { kind: 'caught', by: 'I1', message: 'two leaders', seed: 3 };

  it('succeeds if every mutation was caught', () => {
    expect(exitCodeOf(new Map([['a', caught]]))).toBe(0);
  });

  it.each<Result>([
    { kind: 'survived', seeds: 10 },
    { kind: 'error', message: 'no such test' },
  ])('fails and prints a rerun command for the result $kind', (result) => {
    const results = new Map<string, Result>().set('a', caught).set('b', result);
    expect(exitCodeOf(results)).toBe(1);
    expect(summaryOf(results)).toContain('npm run planted -- b\n1 caught');
  });
});
