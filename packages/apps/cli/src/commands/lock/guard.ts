import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { CommandTree, terminateTree, type TreeOptions } from '@skerry/processes';

export interface Guarded extends Pick<TreeOptions, 'group' | 'mark'> {
  readonly graceMs: number;
}

export interface Guard {
  /** Names the command's first process. Until then, the guard finds the command by its mark. */
  readonly started: (root: number) => void;
  /** Stops the guard, because the command has exited or may keep running. */
  readonly dismiss: () => void;
}

/**
 * Starts a watchdog process that terminates the command if this process dies abruptly (SIGKILL, out of memory). The
 * lock expires soon after, and the command must not still be running when the next holder starts. Call this before the
 * command starts, because this process can die at any time.
 */
export function startGuard(guarded: Guarded): Guard {
  const entry = fileURLToPath(new URL('../../../bin/lock-guard.mjs', import.meta.url));
  // Detached, so that signals to this process and its group do not reach the guard.
  const child = spawn(process.execPath, [entry], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  child.unref();
  // The command can run without a guard, so ignore errors.
  child.on('error', () => {});
  child.stdin.on('error', () => {});
  // The pipe keeps these lines for the guard, however long it takes to start.
  child.stdin.write(`${JSON.stringify(guarded)}\n`);
  return {
    started: (root) => {
      child.stdin.write(`${root}\n`);
    },
    dismiss: () => {
      child.stdin.end('dismissed\n');
    },
  };
}

/** The guard's main function. Waits until its input closes, and then terminates the command unless it was dismissed. */
export async function guard(input: NodeJS.ReadableStream): Promise<void> {
  let guarded: Guarded | null = null;
  let tree: CommandTree | null = null;
  for await (const line of createInterface({ input })) {
    if (line === 'dismissed') return;
    if (guarded === null) guarded = JSON.parse(line) as Guarded;
    else {
      tree = new CommandTree({ ...guarded, root: Number(line) });
      // Record the process's start time immediately, because its id may be reused later.
      tree.scan();
    }
  }
  if (guarded !== null) await terminateTree(tree ?? new CommandTree({ ...guarded, root: null }), guarded);
}
