import { spawn, type SpawnOptions } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Gate } from '@skerry/delivery';
import { withWaitingShell } from '@skerry/processes';
import type { Terminal } from '../../../shared/base/terminal.ts';

/** Linux starts no process that has a variable of more than 128 KiB. */
const variableBytesMax = 100_000;

interface GateContext {
  readonly prefix: string;
  readonly terminal: Terminal;
  /** The working directory of the command. The default is that of this process. */
  readonly directory?: string | undefined;
}

/** Runs the command in a shell. Its output goes to standard error, which keeps `-o json` parseable. */
export function shellGate(command: string, { prefix, terminal, directory: cwd }: GateContext): Gate {
  return async ({ id, stage, instances, stageStartMs, signal }) => {
    // The library refuses control characters in an instance's name, but any client with its token can forge a report.
    const names = instances.map((name) => name.replaceAll(/\p{Cc}/gu, '\uFFFD')).join('\n');
    const directory = await mkdtemp(join(tmpdir(), 'skerry-gate-'));
    try {
      const file = join(directory, 'instances');
      await writeFile(file, names === '' ? '' : `${names}\n`);
      const env = {
        ...terminal.env,
        SKERRY_ROLLOUT_PREFIX: prefix,
        SKERRY_ROLLOUT_ID: id,
        SKERRY_ROLLOUT_STAGE: String(stage),
        SKERRY_ROLLOUT_STAGE_START: String(Math.floor(stageStartMs / 1_000)),
        SKERRY_ROLLOUT_INSTANCES: Buffer.byteLength(names) <= variableBytesMax ? names : undefined,
        SKERRY_ROLLOUT_INSTANCES_FILE: file,
      };
      return signal.aborted ? 'it was stopped' : await runShell(command, { env, cwd }, signal);
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  };
}

function runShell(
  command: string,
  place: Pick<SpawnOptions, 'env' | 'cwd'>,
  signal: AbortSignal,
): Promise<string | null> {
  return new Promise((resolve) => {
    // The shell gets its own process group, so that an abort also kills the programs that it has started.
    const child = spawn(withWaitingShell(command), { shell: true, detached: true, stdio: ['ignore', 2, 2], ...place });
    const kill = (): void => {
      try {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      } catch {
        child.kill('SIGKILL');
      }
    };
    const finish = (problem: string | null): void => {
      signal.removeEventListener('abort', kill);
      resolve(problem);
    };
    signal.addEventListener('abort', kill, { once: true });
    child.once('error', (error) => finish(`it could not be run (${error.message})`));
    child.once('exit', (code, name) => finish(code === 0 ? null : `it exited with ${code ?? name}`));
  });
}
