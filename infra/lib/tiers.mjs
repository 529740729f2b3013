// The test tiers behind `npm test`, `npm run check` and `npm run test:system`. `vitest.config.ts` selects their files.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installAndBuild } from './build.mjs';
import { isInstalled, quickCompatPrograms } from './compat-programs.mjs';
import { addCounts, countsOfReport, summaryLine } from './counts.mjs';
import { printError, run, runTool } from './process.mjs';
import { extendPath, missingPrograms } from './system-programs.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @typedef {readonly [name: string, run: () => Promise<Counts>]} Step
 */

/** @param {readonly string[]} vitestArgs */
export function fastTier(vitestArgs) {
  return runSteps([['tests', () => vitest('fast*', vitestArgs)]]);
}

export function checkTier() {
  return runSteps([
    ['types', () => asOneTest(runTool('typescript/bin/tsc', ['-p', 'tsconfig.test.json']))],
    ['lint', () => asOneTest(runTool('oxlint/bin/oxlint', ['--type-aware', '--deny-warnings']))],
    ['format', () => asOneTest(runTool('oxfmt/bin/oxfmt', ['--check', '.']))],
    ['generated pages', () => asOneTest(run(process.execPath, ['infra/generate/run.mjs', '--check']))],
    ['repository rules', () => vitest('check', [])],
  ]);
}

/** @param {readonly string[]} args */
export async function systemTier(args) {
  extendPath();
  const isRequired = args.includes('--require-programs');
  const vitestArgs = args.filter((arg) => arg !== '--require-programs');
  const missing = [
    ...missingPrograms().map(
      ({ name, source, package: from, tests }) =>
        `${name} is missing (${source} package ${from}), so the tests of ${tests} are skipped.`,
    ),
    ...quickCompatPrograms
      .filter((program) => !isInstalled(program))
      .map(({ name }) => `${name} is missing (npm run compat installs it), so its tests in test/compat are skipped.`),
  ];
  /** @returns {Promise<Counts>} */
  const reportMissing = async () => {
    for (const message of missing) console.log(message);
    return { passed: 0, failed: isRequired ? missing.length : 0, skipped: 0 };
  };
  // The list comes first so that the user can stop and install, and last so that it is not lost in the output.
  await reportMissing();
  /** @type {Step[]} */
  const steps = [['system tests', () => vitest('system*', vitestArgs)]];
  if (missing.length > 0) steps.push(['missing programs', reportMissing]);
  return runSteps(steps);
}

/**
 * Builds, runs every step even if an earlier one failed, and prints the summary line. Resolves to the exit code.
 * @param {readonly Step[]} steps
 */
export async function runSteps(steps) {
  let total = { passed: 0, failed: 0, skipped: 0 };
  const failures = [];
  try {
    await installAndBuild();
    for (const [name, step] of steps) {
      console.log(`── ${name}`);
      const counts = await step();
      if (counts.failed > 0) failures.push(`${name} (${counts.failed})`);
      total = addCounts(total, counts);
    }
  } catch (error) {
    printError(error);
    total = addCounts(total, { passed: 0, failed: 1, skipped: 0 });
  }
  if (failures.length > 0) console.log(`\nFailed: ${failures.join(', ')}`);
  console.log(`\n${summaryLine(total)}`);
  return total.failed === 0 ? 0 : 1;
}

/**
 * A tool that checks the whole repository counts as one test.
 * @param {Promise<number>} exitCode
 * @returns {Promise<Counts>}
 */
async function asOneTest(exitCode) {
  const isPassed = (await exitCode) === 0;
  return { passed: isPassed ? 1 : 0, failed: isPassed ? 0 : 1, skipped: 0 };
}

/**
 * @param {string} projects A pattern of project names.
 * @param {readonly string[]} args
 */
async function vitest(projects, args) {
  return (await vitestReport(['--project', projects, ...args])).counts;
}

/**
 * Runs vitest, and resolves to its JSON report and the counts in it.
 * @param {readonly string[]} args
 * @param {{ env?: Record<string, string>, quiet?: boolean }} [options]
 */
export async function vitestReport(args, { env = {}, quiet = false } = {}) {
  // The tests get this as their temporary directory, so a run that passes leaves no file behind.
  const directory = mkdtempSync(join(tmpdir(), 'skerry-test-'));
  const reportFile = join(directory, 'report.json');
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${reportFile}`];
  const code = await runTool('vitest/vitest.mjs', ['run', ...reporters, ...args], {
    env: { ...env, TMPDIR: directory },
    quiet,
  });
  const report = readReport(reportFile);
  if (code === 0) rmSync(directory, { recursive: true, force: true });
  else console.log(`The report and the temporary files of the failed run are in ${directory}`);
  return { counts: countsOfReport(report, code), report };
}

/** @param {string} file */
function readReport(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return null;
  }
}
