import { send, spawnCommand } from '@skerry/processes';

/** The grace period between SIGTERM and SIGKILL. */
const killAfterMs = 5_000;
/** The exit codes that a shell uses for a command that does not exist, and for a command that cannot be executed. */
const notFoundCode = 127;
const notRunnableCode = 126;

export interface StartOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Called with the reason if the command could not be started. */
  readonly onFailure: (problem: string) => void;
}

export interface ChildCommand {
  /** Null if the command could not be started. */
  readonly pid: number | null;
  /** The exit code, as a shell reports it: 128 plus the signal number if a signal killed the process. Never rejects. */
  readonly exited: Promise<number>;
  readonly kill: (signal: NodeJS.Signals) => void;
}

/** Starts a command that inherits this process's standard input, output and error. */
export async function startChildCommand(
  words: readonly string[],
  { env, onFailure }: StartOptions,
): Promise<ChildCommand> {
  try {
    const { pid, ended } = await spawnCommand(words, { env, detached: false });
    let isRunning = true;
    const exited = ended.then((ending) => {
      isRunning = false;
      return 'code' in ending ? ending.code : 128 + ending.signal;
    });
    return { pid, exited, kill: (signal) => void (isRunning && send(pid, signal)) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    onFailure(`cannot run ${words[0]}: ${code === 'ENOENT' ? 'command not found' : message}`);
    return { pid: null, exited: Promise.resolve(code === 'ENOENT' ? notFoundCode : notRunnableCode), kill: () => {} };
  }
}

/**
 * Runs a command and resolves to its exit code. If `stop` is aborted, sends SIGTERM, and SIGKILL five seconds later.
 * Never rejects.
 */
export async function runChildCommand(
  words: readonly string[],
  { stop, ...options }: StartOptions & { readonly stop: AbortSignal },
): Promise<number> {
  let killTimer: NodeJS.Timeout | undefined;
  const child = await startChildCommand(words, options);
  const end = (): void => {
    child.kill('SIGTERM');
    killTimer = setTimeout(() => child.kill('SIGKILL'), killAfterMs);
  };
  stop.addEventListener('abort', end, { once: true });
  if (stop.aborted) end();
  try {
    return await child.exited;
  } finally {
    stop.removeEventListener('abort', end);
    clearTimeout(killTimer);
  }
}
