import { describe, expect, test } from 'vitest';
import { addCounts, parseSummary, summaryLine } from '../../infra/lib/counts.mjs';
import { countsByFile, countsOfReport, type FileResult, type TestResult } from '../../infra/lib/report.mjs';

function file(status: string, ...results: TestResult['status'][]): FileResult {
  const tests = results.map((result) => ({ name: 'test', status: result, meta: {} }));
  return { path: 'file', durationMs: 0, hasFailed: status === 'failed', tests };
}

describe('the totals of a test run', () => {
  test.each([
    [
      'passed, failed and skipped tests',
      [file('failed', 'passed', 'failed', 'skipped', 'skipped')],
      1,
      { passed: 1, failed: 1, skipped: 2 },
    ],
    [
      'a file that could not be loaded',
      [file('passed', 'passed'), file('failed')],
      1,
      { passed: 1, failed: 1, skipped: 0 },
    ],
    [
      'a file whose hook failed after its tests passed',
      [file('failed', 'passed')],
      1,
      { passed: 1, failed: 1, skipped: 0 },
    ],
    [
      'an unhandled error though every test passed',
      [file('passed', 'passed')],
      1,
      { passed: 1, failed: 1, skipped: 0 },
    ],
    ['no tests at all', [], 0, { passed: 0, failed: 1, skipped: 0 }],
    ['a run in which every test is skipped', [file('passed', 'skipped')], 0, { passed: 0, failed: 0, skipped: 1 }],
    ['a clean run', [file('passed', 'passed', 'passed')], 0, { passed: 2, failed: 0, skipped: 0 }],
  ])('count %s', (_, report, exitCode, counts) => {
    expect(countsOfReport(report, exitCode)).toEqual(counts);
  });

  test('count a missing report as one failure', () => {
    expect(countsOfReport(null, 0)).toEqual({ passed: 0, failed: 1, skipped: 0 });
  });

  test('fail a file that is missing from the report, and fail every file if no file explains a failure', () => {
    const report = [file('passed', 'passed')];
    const failures = (files: string[], failed: number) =>
      [...countsByFile(files, report, { passed: 1, failed, skipped: 0 }).values()].map((counts) => counts.failed);
    expect(failures(['file'], 0)).toEqual([0]);
    expect(failures(['file', 'missing'], 0)).toEqual([0, 1]);
    expect(failures(['file'], 1)).toEqual([1]);
  });

  test('are read only from the last line of the output', () => {
    expect(parseSummary('text\n\n12 passed, 1 failed, 3 skipped\n')).toEqual({ passed: 12, failed: 1, skipped: 3 });
    expect(parseSummary('12 passed, 0 failed\nSegmentation fault\n')).toBeNull();
  });

  test('are printed on one line, which mentions skipped tests only if there are any', () => {
    expect(summaryLine(addCounts({ passed: 1, failed: 2, skipped: 0 }, { passed: 3, failed: 0, skipped: 0 }))).toBe(
      '4 passed, 2 failed',
    );
    expect(summaryLine({ passed: 1, failed: 0, skipped: 5 })).toBe('1 passed, 0 failed, 5 skipped');
  });
});
