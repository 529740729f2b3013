// Runs the steps of a test command, and adds up their counts.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { installAndBuild } from './build.mjs';
import { addCounts, noTests, oneFailure, parseSummary, summaryLine } from './counts.mjs';
import { printError, root } from './process.mjs';

/**
 * @import { Counts } from './counts.mjs'
 * @typedef {readonly [name: string, run: () => Promise<Counts>]} Step
 */

/**
 * Builds, runs every step even if an earlier one failed, and prints the summary line. Resolves to the exit code.
 * @param {readonly Step[]} steps
 * @param {() => readonly string[]} [closingLines] Printed after the last step.
 */
export async function runSteps(steps, closingLines = () => []) {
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
  for (const line of closingLines()) console.log(line);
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
 * Runs a test command, and resolves to the counts in its summary line.
 * @param {readonly string[]} command
 * @param {{ env?: Record<string, string>, isBuffered?: boolean }} [options] A buffered command's output is printed when
 * it exits, so that it does not mix with that of another command.
 * @returns {Promise<Counts>}
 */
export async function runCounted([file = '', ...args], { env = {}, isBuffered = false } = {}) {
  const child = spawn(file, args, { cwd: root, env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] });
  /** @type {Buffer[]} */
  const buffered = [];
  let tail = '';
  child.stdout.on('data', (data) => (tail = (tail + data).slice(-200)));
  child.stdout.on('data', (data) => (isBuffered ? buffered.push(data) : process.stdout.write(data)));
  child.stderr.on('data', (data) => (isBuffered ? buffered.push(data) : process.stderr.write(data)));
  const [code] = await once(child, 'close');
  process.stdout.write(Buffer.concat(buffered));
  const counts = parseSummary(tail) ?? oneFailure;
  return code !== 0 && counts.failed === 0 ? addCounts(counts, oneFailure) : counts;
}

/**
 * A tool that checks the whole repository counts as one test.
 * @param {Promise<number>} exitCode
 * @returns {Promise<Counts>}
 */
export async function asOneTest(exitCode) {
  return (await exitCode) === 0 ? { ...noTests, passed: 1 } : oneFailure;
}
