// Installs the system programs, runs each argument as a test command, and adds up the summary lines.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { addCounts, parseSummary, summaryLine } from '../infra/lib/counts.mjs';
import { printError } from '../infra/lib/process.mjs';
import { buildGoPrograms, installNewestNode, installPrograms } from './install-programs.mjs';

/** @import { Counts } from '../infra/lib/counts.mjs' */

const oneFailure = { passed: 0, failed: 1, skipped: 0 };

let total = { passed: 0, failed: 0, skipped: 0 };
/** @type {string[]} */
const report = [];
const goPrograms = install('the Go programs', buildGoPrograms);
await install('the system programs', installPrograms);
await install('the newest Node.js', installNewestNode);
for (const command of process.argv.slice(2)) {
  if (command.includes('test:system')) await goPrograms;
  const startMs = performance.now();
  const counts = await runTier(command);
  total = addCounts(total, counts);
  report.push(`${command} (${Math.round((performance.now() - startMs) / 1_000)} s): ${summaryLine(counts)}`);
}
await goPrograms;
console.log(`\n${report.join('\n')}\nTotal time: ${Math.round(process.uptime())} s`);
console.log(`\n${total.passed} passed, ${total.failed} failed`);
process.exitCode = total.failed === 0 ? 0 : 1;

/**
 * A failed installation counts as a failed test.
 * @param {string} what
 * @param {() => Promise<void>} action
 */
async function install(what, action) {
  try {
    await action();
  } catch (error) {
    printError(error);
    total = addCounts(total, oneFailure);
    report.push(`Installing ${what} failed.`);
  }
}

/**
 * @param {string} command
 * @returns {Promise<Counts>}
 */
async function runTier(command) {
  const child = spawn(command, { shell: true, stdio: ['ignore', 'pipe', 'inherit'] });
  let tail = '';
  child.stdout.on('data', (data) => {
    process.stdout.write(data);
    tail = (tail + data).slice(-200);
  });
  const [code] = await once(child, 'close');
  const counts = parseSummary(tail) ?? oneFailure;
  return code !== 0 && counts.failed === 0 ? addCounts(counts, oneFailure) : counts;
}
