// The test tiers that CI runs. `vitest.config.ts` selects their files.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../../test/lib/directories.mjs';
import { installAndBuild } from './build.mjs';
import { addCounts, noTests, oneFailure, parseSummary, summaryLine } from './counts.mjs';
import { printError, root, run, runTool } from './process.mjs';
import { countsOfReport, skippedLines } from './report.mjs';
import { extendPath, missingPrograms, programsOfTier } from './system-programs.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @import { Report } from './report.mjs'
 * @import { SystemProgram } from './system-programs.mjs'
 * @typedef {readonly [name: string, run: () => Promise<Counts>]} Step
 */

/** Tests import the compiled modules, which load faster. `runSteps` has just built them. */
const compiled = { SKERRY_TEST_BUILT: '1' };

/**
 * Leaves out the tests and the cases that the release tier runs.
 * @param {string} projects
 * @param {readonly string[]} args
 */
function shortRun(projects, args) {
  return vitest(projects, ['--tags-filter=!slow', ...args], { ...compiled, SKERRY_TEST_SHORT: '1' });
}

/** @param {readonly string[]} vitestArgs */
export function fastTier(vitestArgs) {
  return runSteps([['tests', () => shortRun('fast*', vitestArgs)]]);
}

/** @param {readonly string[]} vitestArgs */
export function longTier(vitestArgs) {
  return runSteps([['long tests', () => shortRun('long', vitestArgs)]]);
}

export function checkTier() {
  return runSteps([
    ['types', () => asOneTest(runTool('typescript/bin/tsc', ['-p', 'tsconfig.test.json']))],
    ['lint', () => asOneTest(runTool('oxlint/bin/oxlint', ['--type-aware', '--deny-warnings']))],
    ['format', () => asOneTest(runTool('oxfmt/bin/oxfmt', ['--check', '.']))],
    ['generated pages', () => asOneTest(run(process.execPath, ['infra/generate/run.mjs', '--check']))],
    ['repository rules', () => vitest('check', [], compiled)],
  ]);
}

/** @param {readonly string[]} args */
export function systemTier(args) {
  extendPath();
  const isRequired = args.includes('--require-programs');
  const vitestArgs = args.filter((arg) => arg !== '--require-programs');
  const missing = missingPrograms(programsOfTier('system'));
  // The list comes first so that the user can stop and install, and last so that it is not lost in the output.
  printMissing(missing);
  /** @type {Step[]} */
  const steps = [['system tests', () => shortRun('system*', vitestArgs)]];
  if (missing.length > 0)
    steps.push([
      'missing programs',
      async () => {
        printMissing(missing);
        return { ...noTests, failed: isRequired ? missing.length : 0 };
      },
    ]);
  return runSteps(steps);
}

/** @param {readonly SystemProgram[]} programs */
export function printMissing(programs) {
  for (const { name, source, package: from, tests } of programs)
    console.log(`${name} is missing (${source} package ${from}), so the tests of ${tests} are skipped.`);
}

/**
 * Builds, runs every step even if an earlier one failed, and prints the summary line. Resolves to the exit code.
 * @param {readonly Step[]} steps
 */
export async function runSteps(steps) {
  let total = noTests;
  const failures = [];
  if ((await countsOf(() => installAndBuild().then(() => noTests))).failed > 0) total = oneFailure;
  else
    for (const [name, step] of steps) {
      console.log(`── ${name}`);
      const startMs = performance.now();
      const counts = await countsOf(step);
      console.log(`── ${name}: ${summaryLine(counts)} in ${Math.round((performance.now() - startMs) / 1_000)} s`);
      if (counts.failed > 0) failures.push(`${name} (${counts.failed})`);
      total = addCounts(total, counts);
    }
  if (failures.length > 0) console.log(`\nFailed: ${failures.join(', ')}`);
  console.log(`\n${summaryLine(total)}`);
  return total.failed === 0 ? 0 : 1;
}

/**
 * A step that throws counts as one failed test.
 * @param {() => Promise<Counts>} step
 */
export async function countsOf(step) {
  try {
    return await step();
  } catch (error) {
    printError(error);
    return oneFailure;
  }
}

/**
 * Runs a test command, passes its output through, and resolves to the counts in its summary line.
 * @param {readonly string[]} command
 * @param {Record<string, string>} [env]
 * @returns {Promise<Counts>}
 */
export async function runCounted([file = '', ...args], env = {}) {
  const child = spawn(file, args, { cwd: root, env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'inherit'] });
  let tail = '';
  child.stdout.on('data', (data) => {
    process.stdout.write(data);
    tail = (tail + data).slice(-200);
  });
  const [code] = await once(child, 'close');
  const counts = parseSummary(tail) ?? oneFailure;
  return code !== 0 && counts.failed === 0 ? addCounts(counts, oneFailure) : counts;
}

/**
 * A tool that checks the whole repository counts as one test.
 * @param {Promise<number>} exitCode
 * @returns {Promise<Counts>}
 */
async function asOneTest(exitCode) {
  return (await exitCode) === 0 ? { ...noTests, passed: 1 } : oneFailure;
}

/**
 * @param {string} projects A pattern of project names.
 * @param {readonly string[]} args
 * @param {Record<string, string>} [env]
 */
export async function vitest(projects, args, env = {}) {
  return (await vitestReport(['--project', projects, ...args], { env })).counts;
}

/**
 * Runs vitest, lists the skipped tests, and resolves to the report and its counts. If `SKERRY_TEST_TIMES` names a file,
 * the time of each test file is appended to it as a line of JSON.
 * @param {readonly string[]} args
 * @param {{ env?: Record<string, string>, quiet?: boolean }} [options]
 */
export async function vitestReport(args, { env = {}, quiet = false } = {}) {
  // The tests get this as their temporary directory, so a run that passes leaves no file behind.
  const directory = createTestDirectory('test');
  const reportFile = join(directory, 'report.json');
  const code = await runTool('vitest/vitest.mjs', ['run', ...args], {
    env: { ...env, TMPDIR: directory, SKERRY_TEST_REPORT: reportFile },
    quiet,
  });
  const report = readReport(reportFile);
  // A name pattern skips every test that it does not match.
  const isFiltered = args.some((arg) => /^(?:-t|--testNamePattern)\b/.test(arg));
  if (!isFiltered) for (const line of skippedLines(report ?? [])) console.log(line);
  const timesFile = process.env['SKERRY_TEST_TIMES'];
  if (timesFile !== undefined)
    for (const { path, durationMs } of report ?? [])
      appendFileSync(timesFile, `${JSON.stringify({ path, durationMs })}\n`);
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
