// Reads the report of a vitest run, which `test/support/vitest/report-writer.ts` writes.
import { noTests, oneFailure } from './counts.mjs';

/**
 * @import { CompatMeta } from './compat-table.mjs'
 * @import { Counts } from './counts.mjs'
 * @typedef {object} TestResult
 * @property {string} name
 * @property {'passed' | 'failed' | 'skipped'} status An expected failure is `skipped`.
 * @property {string | null} [note] Why the test was skipped, unless its name says so.
 * @property {{ compat?: CompatMeta }} meta
 * @typedef {{ path: string, durationMs: number }} FileTime
 * @typedef {{ name: string, message: string, line: number | null }} Failure
 * @typedef {FileTime & { hasFailed: boolean, tests: TestResult[], failures?: Failure[] }} FileResult
 * @typedef {readonly FileResult[]} Report
 */

/**
 * @param {Report | null} report Null if vitest wrote none.
 * @param {number} exitCode
 * @returns {Counts}
 */
export function countsOfReport(report, exitCode) {
  if (report === null) return oneFailure;
  const counts = { ...noTests };
  for (const { tests, hasFailed } of report) {
    for (const { status } of tests) counts[status]++;
    // A file that cannot be loaded has no tests to fail.
    if (hasFailed && !tests.some(({ status }) => status === 'failed')) counts.failed++;
  }
  // An unhandled error, or a filter that matches no test, fails the run although no test failed.
  const isEmpty = counts.passed + counts.skipped === 0;
  if (counts.failed === 0 && (exitCode !== 0 || isEmpty)) counts.failed = 1;
  return counts;
}

/**
 * The counts of each file of a run. A failure that belongs to no file, such as a crash of vitest, fails all of them.
 * @param {readonly string[]} files
 * @param {Report | null} report
 * @param {Counts} total The counts of the whole run.
 * @returns {Map<string, Counts>}
 */
export function countsByFile(files, report, total) {
  const resultsOf = (/** @type {string} */ file) => (report ?? []).filter(({ path }) => path === file);
  const counts = new Map(files.map((file) => [file, countsOfReport(resultsOf(file), 0)]));
  const isExplained = total.failed === 0 || [...counts.values()].some(({ failed }) => failed > 0);
  return isExplained ? counts : new Map([...counts].map(([file, own]) => [file, { ...own, failed: 1 }]));
}

/**
 * One line for each skipped test.
 * @param {Report} report
 */
export function skippedLines(report) {
  return report.flatMap(({ path, tests }) =>
    tests
      .filter(({ status }) => status === 'skipped')
      .map(({ name, note }) => `Skipped: ${path} > ${name}${note == null ? '' : ` [${note}]`}`),
  );
}

/**
 * The first ten failures, each with the start of its message. They end the output of CI, of which a host may keep only the end.
 * @param {readonly Pick<FileResult, 'path' | 'failures'>[]} files
 */
export function failureLines(files) {
  const all = files.flatMap(({ path, failures = [] }) => failures.map((failure) => ({ path, ...failure })));
  const charactersMax = 6_000 / Math.min(all.length, 10);
  return all
    .slice(0, 10)
    .flatMap(({ path, line, name, message }) => [
      `Failed: ${path}${line === null ? '' : `:${line}`} > ${name}`,
      message.slice(0, charactersMax).replaceAll(/^/gm, '  '),
    ]);
}

/**
 * One line for each of the ten slowest files.
 * @param {readonly FileTime[]} files
 */
export function slowestLines(files) {
  return files
    .toSorted((a, b) => b.durationMs - a.durationMs)
    .slice(0, 10)
    .map(({ path, durationMs }) => `${(durationMs / 1_000).toFixed(0).padStart(5)} s  ${path}`);
}
