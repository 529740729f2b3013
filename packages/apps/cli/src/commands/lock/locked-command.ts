import { CommandTree, terminateTree, listProcesses } from '@skerry/processes';
import { startChildCommand, type StartOptions } from '../../shared/base/child-command.ts';
import { startGuard } from './guard.ts';

export interface LockedCommandOptions extends StartOptions {
  /** The name of a variable in `env` whose value is unique to this command. */
  readonly markName: string;
  /** If aborted, the command gets SIGTERM, and SIGKILL after `graceMs`. */
  readonly stop: AbortSignal;
  /** If aborted, the command gets SIGKILL immediately. */
  readonly kill: AbortSignal;
  readonly graceMs: number;
  /** The grace period if this process dies, after which nothing renews the lock. */
  readonly orphanGraceMs: number;
}

/**
 * Runs a command that must not outlive the lock, and resolves to its exit code. After `stop` or `kill`, it resolves
 * only when all of the command's processes have exited. If this process is killed, the guard terminates them soon
 * after. Background processes of a command that exits by itself keep running.
 */
export async function runLockedCommand(
  words: readonly string[],
  { markName, stop, kill, graceMs, orphanGraceMs, ...options }: LockedCommandOptions,
): Promise<number> {
  const what = { group: ownGroup(), mark: `${markName}=${options.env[markName] ?? ''}` };
  const guard = startGuard({ ...what, graceMs: orphanGraceMs });
  const child = await startChildCommand(words, options);
  if (child.pid === null) {
    guard.dismiss();
    return child.exited;
  }
  guard.started(child.pid);
  const tree = new CommandTree({ ...what, root: child.pid });
  // Scan immediately, while this id certainly belongs to the command's first process.
  tree.scan();
  let ended = Promise.resolve();
  const end = (): void => {
    // If the system cannot list processes, kill at least the first one.
    if (tree.scan().length === 0) child.kill('SIGKILL');
    ended = terminateTree(tree, { graceMs, force: kill });
  };
  const either = AbortSignal.any([stop, kill]);
  either.addEventListener('abort', end, { once: true });
  if (either.aborted) end();
  try {
    const code = await child.exited;
    await ended;
    return code;
  } finally {
    either.removeEventListener('abort', end);
    guard.dismiss();
  }
}

function ownGroup(): number {
  return listProcesses().find(({ pid }) => pid === process.pid)?.group ?? process.pid;
}
