import { spawn } from 'node:child_process';
import { constants } from 'node:os';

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
export function startChildCommand(
  [file = '', ...args]: readonly string[],
  { env, onFailure }: StartOptions,
): ChildCommand {
  const child = spawn(file, args, { stdio: 'inherit', env });
  const exited = new Promise<number>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => {
      onFailure(`cannot run ${file}: ${error.code === 'ENOENT' ? 'command not found' : error.message}`);
      resolve(error.code === 'ENOENT' ? notFoundCode : notRunnableCode);
    });
    child.once('exit', (code, signal) => resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])));
  });
  return { pid: child.pid ?? null, exited, kill: (signal) => child.kill(signal) };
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
  const child = startChildCommand(words, options);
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
