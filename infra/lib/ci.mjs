// Runs the commands of CI, and adds up their summary lines.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../../test/support/directories.mjs';
import { addCounts, noTests, summaryLine } from './counts.mjs';
import { failureLines, slowestLines } from './report.mjs';
import { countsOf, runCounted } from './steps.mjs';

/**
 * The shell commands of CI.
 * @typedef {object} CiPlan
 * @property {string} first If it fails, nothing else runs.
 * @property {() => Promise<void>} install Runs beside `first`. Only `foreground` needs it.
 * @property {string} foreground Starts real clusters, whose timeouts need the CPU as soon as they ask for it.
 * @property {readonly string[]} background These have no real timeouts. They run at a low priority, on the CPU time that
 * `foreground` leaves idle. They run together, because a command with one thread cannot use two idle cores.
 */

/**
 * Resolves to the exit code.
 * @param {CiPlan} plan
 */
export async function runCi({ first, install, foreground, background }) {
  const directory = createTestDirectory('ci');
  const files = { foreground: join(directory, 'foreground.jsonl'), background: join(directory, 'background.jsonl') };
  for (const file of Object.values(files)) writeFileSync(file, '');
  const installing = countsOf(() => install().then(() => noTests));
  let total = noTests;
  const lines = new Map([first, foreground, ...background].map((command) => [command, `${command}: not run`]));
  /** @param {string} command */
  const runCommand = async (command, isBackground = false) => {
    const startMs = performance.now();
    const counts = await runCounted([...(isBackground ? ['nice', '-n', '10'] : []), 'sh', '-c', command], {
      env: isBackground
        ? { SKERRY_TEST_BACKGROUND: '1', SKERRY_TEST_RESULTS: files.background }
        : { SKERRY_TEST_RESULTS: files.foreground },
      isBuffered: isBackground,
    });
    total = addCounts(total, counts);
    lines.set(command, `${command} (${Math.round((performance.now() - startMs) / 1_000)} s): ${summaryLine(counts)}`);
  };
  const runForeground = async () => {
    if ((await installing).failed === 0) await runCommand(foreground);
  };
  const runBackground = () => Promise.all(background.map((command) => runCommand(command, true)));
  await runCommand(first);
  if (total.failed === 0) await Promise.all([runForeground(), runBackground()]);
  // An installation that is abandoned could leave the system's package database half updated.
  const installed = await installing;
  if (installed.failed > 0) lines.set('installation', 'Installing the system programs failed.');
  total = addCounts(total, installed);

  const timed = readResults(files.foreground);
  const failures = failureLines([...timed, ...readResults(files.background)]);
  removeTestDirectory(directory);
  console.log(['\nSlowest test files:', ...slowestLines(timed)].join('\n'));
  if (failures.length > 0) console.log(`\n${failures.join('\n')}`);
  console.log(`\n${[...lines.values()].join('\n')}\nTotal time: ${Math.round(process.uptime())} s`);
  console.log(`\n${total.passed} passed, ${total.failed} failed`);
  return total.failed === 0 ? 0 : 1;
}

/**
 * @param {string} file
 * @returns {Pick<import('./report.mjs').FileResult, 'path' | 'durationMs' | 'failures'>[]}
 */
function readResults(file) {
  return readFileSync(file, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));
}
