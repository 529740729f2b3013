import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { request } from '@skerry/sockets';
import { killWithAgent, startRelay, type Guard } from './companions.ts';

export interface HookOptions {
  /** The hook's name in failure messages, such as `health check`. */
  readonly name: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** If absent, only `signal` stops the command. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** A command that succeeds may leave processes running, because a reload may restart the application. */
  readonly mayDetach?: boolean;
  /** Decides what happens to the command if the agent dies. By default, the command is killed. */
  readonly guard?: Guard;
}

/** The reason of a failure is part of the instance's report, whose size is limited. */
const outputCharactersMax = 600;
const outputLinesMax = 5;
/** How long to wait for the output of a failed command. A process that left the group can hold the pipes open. */
const drainMs = 500;

/** The shell waits for one line, so that no command runs before its guard knows of it. If the agent dies, it exits. */
const gatedShell = 'read -r _ && exec /bin/sh -c "$1" </dev/null';

/** Runs a shell command in its own process group. Rejects with the reason unless it exits with 0. */
export async function runHook(command: string, options: HookOptions): Promise<void> {
  const { name, env, signal, mayDetach = false } = options;
  if (signal?.aborted === true) throw new Error(`${name} was interrupted`);
  const relay = mayDetach ? startRelay() : null;
  const sink = relay?.stdin ?? 'pipe';
  let streams: readonly Readable[] = [];
  try {
    const shell = spawn('/bin/sh', ['-c', gatedShell, 'sh', command], {
      env,
      detached: true,
      stdio: ['pipe', sink, sink],
    });
    relay?.stdin?.destroy();
    streams = [relay?.stdout, shell.stdout, shell.stderr].filter((stream) => stream != null);
    const lastLines = captureOutput(streams);
    const failure = await supervise(shell, options);
    if (failure !== null) throw new Error(`${name} ${failure}${await lastLines()}`);
  } finally {
    for (const stream of [relay?.stdin, relay?.stdout, ...streams]) stream?.destroy();
  }
}

/** Lets the shell run its command, and waits until it has exited. Resolves with the failure, or with null. */
async function supervise(shell: ChildProcess, options: HookOptions): Promise<string | null> {
  const { timeoutMs, signal, mayDetach = false, guard = killWithAgent } = options;
  if (shell.pid === undefined) {
    const [error] = (await once(shell, 'error')) as [Error];
    return `could not be started: ${error.message}`;
  }
  let failure: string | null = null;
  const stop = (why: string): void => {
    failure ??= why;
    killGroup(shell);
  };
  const onAbort = (): void => stop('was interrupted');
  const onTimeout = (): void => stop(`timed out after ${timeoutMs} ms`);
  const release = guard(shell.pid);
  shell.stdin?.on('error', () => {}).end('\n');
  signal?.addEventListener('abort', onAbort);
  const timer = timeoutMs === undefined ? undefined : setTimeout(onTimeout, timeoutMs);
  const [code, killedBy] = (await once(shell, 'exit')) as [number | null, NodeJS.Signals | null];
  clearTimeout(timer);
  signal?.removeEventListener('abort', onAbort);
  if (code !== 0) stop(code === null ? `was killed by ${killedBy}` : `exited with ${code}`);
  else if (!mayDetach) killGroup(shell);
  await release();
  return failure;
}

/** Returns a function that waits for the end of the output, and gives its last lines after a colon. */
function captureOutput(streams: readonly Readable[]): () => Promise<string> {
  let output = '';
  for (const stream of streams) {
    stream.setEncoding('utf8').on('data', (text: string) => (output = (output + text).slice(-outputCharactersMax)));
    stream.on('error', () => {});
  }
  return async () => {
    const signal = AbortSignal.timeout(drainMs);
    await Promise.allSettled(streams.map((stream) => finished(stream, { signal, writable: false })));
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
