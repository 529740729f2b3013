// Runs the tiers of CI in order, and adds up their summary lines.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../../test/lib/directories.mjs';
import { addCounts, noTests, summaryLine } from './counts.mjs';
import { slowestLines } from './report.mjs';
import { countsOf, runCounted } from './tiers.mjs';

/**
 * Runs the shell commands until one fails, and resolves to the exit code. `install` runs meanwhile, and only the last
 * command waits for it.
 * @param {readonly string[]} commands
 * @param {() => Promise<void>} install
 */
export async function runCi(commands, install) {
  const directory = createTestDirectory('ci');
  const timesFile = join(directory, 'times.jsonl');
  writeFileSync(timesFile, '');
  const installing = countsOf(() => install().then(() => noTests));
  let total = noTests;
  const lines = [];
  for (const command of commands) {
    if (total.failed > 0 || (command === commands.at(-1) && (await installing).failed > 0)) {
      lines.push(`${command}: not run`);
      continue;
    }
    const startMs = performance.now();
    const counts = await runCounted(['sh', '-c', command], { SKERRY_TEST_TIMES: timesFile });
    total = addCounts(total, counts);
    lines.push(`${command} (${Math.round((performance.now() - startMs) / 1_000)} s): ${summaryLine(counts)}`);
  }
  // An installation that is abandoned could leave the system's package database half updated.
  const installed = await installing;
  if (installed.failed > 0) lines.push('Installing the system programs failed.');
  total = addCounts(total, installed);

  const times = readFileSync(timesFile, 'utf8').split('\n').slice(0, -1);
  removeTestDirectory(directory);
  console.log(['\nSlowest test files:', ...slowestLines(times.map((line) => JSON.parse(line)))].join('\n'));
  console.log(`\n${lines.join('\n')}\nTotal time: ${Math.round(process.uptime())} s`);
  console.log(`\n${total.passed} passed, ${total.failed} failed`);
  return total.failed === 0 ? 0 : 1;
}
