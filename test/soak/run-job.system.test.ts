import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';
import { runJob } from './run-job.ts';

const cwd = createTestDirectory('job');
const logFile = join(cwd, 'log');
afterAll(() => removeTestDirectory(cwd));

test.each([
  ['echo "1 passed, 0 failed"', 'passed'],
  ['echo "0 passed, 0 failed, 1 skipped"', 'skipped'],
  ['exit 3', 'failed'],
])('the job `%s` has %s', async (command, outcome) => {
  expect(await runJob({ command }, { cwd, logFile, signal: new AbortController().signal })).toBe(outcome);
});

test.each([
  ['', 'interrupted'],
  ['VIOLATED: a write was lost', 'failed'],
])('interrupting a job that printed %j stops its children, and the outcome is %s', async (line, outcome) => {
  const interrupt = new AbortController();
  const child = `sh -c 'trap "echo stopped; exit" TERM; echo started; while :; do sleep 0.05; done'`;
  const job = runJob({ command: `echo "${line}"; ${child} & wait` }, { cwd, logFile, signal: interrupt.signal });
  await vi.waitFor(() => expect(readFileSync(logFile, 'utf8')).toContain('started'), 10_000);
  interrupt.abort();
  expect(await job).toBe(outcome);
  expect(readFileSync(logFile, 'utf8')).toContain('stopped');
});
