import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { withWaitingShell } from '@skerry/processes';
import { request } from '@skerry/sockets';
import { killWithAgent, startRelay, type Guard } from './companions.ts';

/** Where the output of a command goes. Without either destination, it is discarded. */
export interface OutputPolicy {
  /** If true, the error message of a failed command ends with the last lines of its output. */
  readonly isQuoted: boolean;
  /** Receives the name of each command that has ended, and the end of its output as one line. */
  readonly onOutput: ((name: string, text: string) => void) | null;
}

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
  /** By default, the output is quoted. */
  readonly output?: OutputPolicy | undefined;
}

const quoting: OutputPolicy = { isQuoted: true, onOutput: null };

/** The reason of a failure is part of the instance's report, whose size is limited. */
const outputCharactersMax = 600;
const outputLinesMax = 5;
const loggedCharactersMax = 8_000;
/** The limit on a filter's output. A decrypted value is far smaller, unless YAML aliases multiply its size. */
export const filterBytesMax: number = 64 * 1_024 * 1_024;
/** How long to wait for the output of a failed command. A process that left the group can hold the pipes open. */
const drainMs = 500;

/**
 * The shell waits for one line from the agent, so that no command starts before its guard knows the process group. If
 * the agent dies before it sends the line, the shell exits.
 */
const gatedShell = 'read -r _ && exec /bin/sh -c "$1" </dev/null';
/** Node's pipes are sockets, which a program cannot open as `/dev/stdin`, so `cat` provides a real pipe. */
const gatedFilter = 'read -r _ && command -p cat | /bin/sh -c "exec $1"';

/** Runs a shell command in its own process group. Rejects with the reason unless it exits with 0. */
export async function runHook(command: string, options: HookOptions): Promise<void> {
  const { name, env, signal, mayDetach = false, output = quoting } = options;
  if (signal?.aborted === true) throw new Error(`${name} was interrupted`);
  const isRead = output.isQuoted || output.onOutput !== null;
  const relay = mayDetach && isRead ? startRelay() : null;
  const sink = relay?.stdin ?? (isRead ? 'pipe' : 'ignore');
  let streams: readonly Readable[] = [];
  try {
    const shell = spawn('/bin/sh', ['-c', gatedShell, 'sh', withWaitingShell(command)], {
      env,
      detached: true,
      stdio: ['pipe', sink, sink],
    });
    relay?.stdin?.destroy();
    streams = [relay?.stdout, shell.stdout, shell.stderr].filter((stream) => stream != null);
    const conclude = captureOutput(streams, options);
    await conclude(await supervise(shell, options));
  } finally {
    for (const stream of [relay?.stdin, relay?.stdout, ...streams]) stream?.destroy();
  }
}

/** Runs one program like a hook, with `input` as its standard input, and resolves with its standard output. */
export async function runFilter(
  command: string,
  input: Uint8Array,
  options: HookOptions & { readonly timeoutMs: number },
): Promise<Buffer> {
  const { name, env, signal, timeoutMs } = options;
  if (signal?.aborted === true) throw new Error(`${name} was interrupted`);
  const shell = spawn('/bin/sh', ['-c', gatedFilter, 'sh', command], { env, detached: true });
  const chunks: Buffer[] = [];
  let size = 0;
  // A shell that could not be started may have no streams.
  const [stdout, stderr]: (Readable | undefined)[] = [shell.stdout, shell.stderr];
  stdout
    ?.on('error', () => {})
    .on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size <= filterBytesMax) chunks.push(chunk);
      else killGroup(shell);
    });
  const requireSmall = (): void => {
    if (size > filterBytesMax) throw new Error(`${name} wrote more than ${filterBytesMax} bytes`);
  };
  try {
    const conclude = captureOutput(stderr === undefined ? [] : [stderr], options);
    const failure = await supervise(shell, options, input);
    requireSmall();
    await conclude(failure);
    await finished(shell.stdout, { signal: AbortSignal.timeout(timeoutMs), writable: false }).catch(() => {
      throw new Error(`${name} did not close its output`);
    });
    requireSmall();
    return Buffer.concat(chunks);
  } finally {
    for (const stream of [shell.stdin, stdout, stderr]) stream?.destroy();
  }
}

/** Lets the shell run its command, and waits until it has exited. Resolves with the failure, or with null. */
async function supervise(shell: ChildProcess, options: HookOptions, input?: Uint8Array): Promise<string | null> {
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
  shell.stdin?.on('error', () => {}).write('\n');
  shell.stdin?.end(input);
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

/** Returns a function that passes the output on as the policy says, and throws the command's failure unless that is null. */
function captureOutput(
  streams: readonly Readable[],
  { name, output = quoting }: HookOptions,
): (failure: string | null) => Promise<void> {
  const wasQuoted = output.isQuoted;
  let tail = '';
  for (const stream of streams) {
    stream.setEncoding('utf8').on('data', (text: string) => (tail = (tail + text).slice(-loggedCharactersMax)));
    stream.on('error', () => {});
  }
  return async (failure) => {
    if (failure === null && output.onOutput === null) return;
    const signal = AbortSignal.timeout(drainMs);
    await Promise.allSettled(streams.map((stream) => finished(stream, { signal, writable: false })));
    output.onOutput?.(name, linesOf(tail).join(' | '));
    if (failure === null) return;
    // A secret may have arrived while the command was running.
    const quoted = wasQuoted && output.isQuoted ? linesOf(tail.slice(-outputCharactersMax)).slice(-outputLinesMax) : [];
    throw new Error(`${name} ${failure}${quoted.length === 0 ? '' : `: ${quoted.join(' | ')}`}`);
  };
}

function linesOf(text: string): string[] {
  return text.split(/[\r\n]+/).filter((line) => line.trim() !== '');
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
  options: Required<Pick<HookOptions, 'env' | 'signal'>> & Pick<HookOptions, 'output'>,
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
