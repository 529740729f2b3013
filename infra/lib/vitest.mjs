// Runs vitest, and reads its report.
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../../test/support/directories.mjs';
import { runTool } from './process.mjs';
import { countsOfReport, skippedLines } from './report.mjs';

/** @import { Report } from './report.mjs' */

/**
 * Runs vitest, lists the skipped tests, and resolves to the report and its counts. If `SKERRY_TEST_RESULTS` names a file,
 * the time and the failures of each test file are appended to it as a line of JSON.
 * @param {readonly string[]} args
 * @param {{ env?: Record<string, string>, quiet?: boolean }} [options]
 */
export async function vitestReport(args, { env = {}, quiet = false } = {}) {
  // The tests get this as their temporary directory, so a run that passes leaves no file behind.
  const directory = createTestDirectory('test');
  const reportFile = join(directory, 'report.json');
  const code = await runTool('vitest/vitest.mjs', ['run', ...args], {
    // Every caller has just built, so the tests import the compiled modules, which load faster.
    env: { SKERRY_TEST_BUILT: '1', ...env, TMPDIR: directory, SKERRY_TEST_REPORT: reportFile },
    quiet,
  });
  const report = readReport(reportFile);
  // A name pattern skips every test that it does not match.
  const isFiltered = args.some((arg) => /^(?:-t|--testNamePattern)\b/.test(arg));
  if (!isFiltered) for (const line of skippedLines(report ?? [])) console.log(line);
  const resultsFile = process.env['SKERRY_TEST_RESULTS'];
  if (resultsFile !== undefined)
    for (const { path, durationMs, failures } of report ?? [])
      appendFileSync(resultsFile, `${JSON.stringify({ path, durationMs, failures })}\n`);
  if (code === 0) removeTestDirectory(directory);
  else console.log(`The report and the temporary files of the failed run are in ${directory}`);
  return { counts: countsOfReport(report, code), report };
}

/**
 * @param {string} file
 * @returns {Report | null}
 */
function readReport(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return null;
  }
}
