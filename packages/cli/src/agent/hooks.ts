import { spawn, type ChildProcess } from 'node:child_process';
import type { Socket } from 'node:net';
import { request } from '@skerry/sockets';

export interface HookOptions {
  /** The hook's name in failure messages, such as `health check`. */
  readonly name: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** If absent, only `signal` stops the command. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** A command that succeeds may leave processes running, because a reload may restart the application. */
  readonly mayDetach?: boolean;
}

/** The reason of a failure is part of the instance's report, whose size is limited. */
const outputCharactersMax = 600;
const outputLinesMax = 5;
/** How long to wait for output after the shell exits. A background process can hold the pipes open indefinitely. */
const drainMs = 50;

/** Runs a shell command in its own process group. Rejects with the reason unless it exits with 0. */
export function runHook(command: string, options: HookOptions): Promise<void> {
  const { name, env, timeoutMs, signal, mayDetach = false } = options;
  if (signal?.aborted === true) return Promise.reject(new Error(`${name} was interrupted`));
  const child = spawn('/bin/sh', ['-c', command], { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const lastLines = captureOutput(child);
  let outcome: string | null = null;
  const stop = (why: string): void => {
    outcome ??= why;
    killGroup(child);
  };
  const onAbort = (): void => stop('was interrupted');
  signal?.addEventListener('abort', onAbort);
  const onTimeout = (): void => stop(`timed out after ${timeoutMs} ms`);
  let timer = timeoutMs === undefined ? undefined : setTimeout(onTimeout, timeoutMs);
  return new Promise((resolve, reject) => {
    const finish = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
      if (outcome === null) resolve();
      else reject(new Error(`${name} ${outcome}${lastLines()}`));
    };
    child.once('error', (error) => {
      outcome = `could not be started: ${error.message}`;
      finish();
    });
    child.once('exit', (code, killedBy) => {
      if (code !== 0) stop(code === null ? `was killed by ${killedBy}` : `exited with ${code}`);
      else if (!mayDetach) killGroup(child);
      clearTimeout(timer);
      timer = setTimeout(finish, drainMs);
    });
    child.once('close', finish);
  });
}

/** Returns a function that gives the end of the output, after a colon. */
function captureOutput({ stdout, stderr }: ChildProcess): () => string {
  let output = '';
  for (const stream of [stdout, stderr]) {
    stream?.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-outputCharactersMax)));
    // The pipes of a daemon must not keep the agent from exiting.
    (stream as Socket | null | undefined)?.unref();
  }
  return () => {
    const lines = output.split(/[\r\n]+/).filter((line) => line.trim() !== '');
    return lines.length === 0 ? '' : `: ${lines.slice(-outputLinesMax).join(' | ')}`;
  };
}

function killGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // The group is empty, or its processes belong to another user.
  }
}

export function isUrl(probe: string): boolean {
  return /^https?:\/\//i.test(probe);
}

/** Requests a URL or runs a command, until `signal` aborts. Rejects with the reason if the health check fails. */
export async function probeHealth(
  probe: string,
  options: Required<Pick<HookOptions, 'env' | 'signal'>>,
): Promise<void> {
  if (!isUrl(probe)) return runHook(probe, { ...options, name: 'health check' });
  // A reused connection could reach a worker that still runs the previous configuration.
  const response = await request(probe, { headers: { connection: 'close' }, signal: options.signal }).catch(
    ({ message, cause }: Error & { readonly cause?: NodeJS.ErrnoException }) => {
      throw new Error(`health check failed: ${cause?.message || cause?.code || message}`);
    },
  );
  await response.body?.cancel();
  if (!response.ok) throw new Error(`health check returned ${response.status}`);
}
