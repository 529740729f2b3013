import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { createTestDirectory, removeTestDirectory } from '../support/directories.mjs';
import type { Job, Outcome } from './schedule.ts';

export interface JobOptions {
  readonly cwd: string;
  /** Receives the job's output. */
  readonly logFile: string;
  /** Interrupts the job. */
  readonly signal: AbortSignal;
}

/** How long an interrupted job may take to stop its nodes and unmount its disks. */
const cleanupMsMax = 5_000;

/** Runs a job in its own process group, so that interrupting it also stops every process that it started. */
export async function runJob({ command }: Job, { cwd, logFile, signal }: JobOptions): Promise<Outcome> {
  const log = openSync(logFile, 'w');
  const temporary = createTestDirectory('soak');
  const env = { ...process.env, TMPDIR: temporary };
  const child = spawn(command, { cwd, env, shell: true, detached: true, stdio: ['ignore', log, log] });
  closeSync(log);
  const code = await once(child, 'exit', { signal }).then(
    ([exitCode]) => exitCode as number | null,
    (error: unknown) => {
      if (signal.aborted) return 'interrupted' as const;
      throw error;
    },
  );
  // Read before stopping: the processes of an interrupted job may report errors that the signal itself caused.
  const outcome = outcomeOf(code, stripVTControlCharacters(readFileSync(logFile, 'utf8')));
  if (child.pid !== undefined) await stopGroup(child.pid);
  // A failed scenario leaves its histories and logs there, and its output names them.
  if (outcome !== 'failed') removeTestDirectory(temporary);
  return outcome;
}

/** A job that reported a violation has failed, even if it was interrupted afterwards. */
function outcomeOf(code: number | null | 'interrupted', output: string): Outcome {
  if (code === 'interrupted') return /VIOLATED|^seed \d+: |^\s*(FAIL|×) /m.test(output) ? 'failed' : 'interrupted';
  if (code !== 0) return 'failed';
  return /^0 passed, 0 failed, \d+ skipped$|^\s*Tests +\d+ skipped/m.test(output) ? 'skipped' : 'passed';
}

async function stopGroup(leader: number): Promise<void> {
  const deadlineMs = performance.now() + cleanupMsMax;
  signalGroup(leader, 'SIGTERM');
  while (signalGroup(leader, 0) && performance.now() < deadlineMs) await sleep(50);
  signalGroup(leader, 'SIGKILL');
}

/** Returns false if the group has no process left. */
function signalGroup(leader: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-leader, signal);
  } catch {
    return false;
  }
}
