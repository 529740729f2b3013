import { spawn } from 'node:child_process';
import type { Gate } from '@skerry/delivery';
import type { Terminal } from '../terminal.ts';

/** Runs the command in a shell. Its output goes to standard error, which keeps `-o json` parseable. */
export function shellGate(command: string, prefix: string, { env }: Terminal): Gate {
  return ({ id, stage, signal }) =>
    new Promise((resolve) => {
      const child = spawn(command, {
        shell: true,
        // Its own process group lets an abort end the programs that the shell has started.
        detached: true,
        stdio: ['ignore', 2, 2],
        env: { ...env, SKERRY_ROLLOUT_PREFIX: prefix, SKERRY_ROLLOUT_ID: id, SKERRY_ROLLOUT_STAGE: String(stage) },
      });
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
