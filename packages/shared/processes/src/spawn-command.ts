import { once } from 'node:events';
import { constants } from 'node:os';
import { Worker } from 'node:worker_threads';
import { childStateOf } from './processes.ts';

export interface SpawnOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Starts a new session, which the signals of this process's terminal and group do not reach. */
  readonly detached: boolean;
  /** Further descriptors of this process, which the program gets under the same numbers. */
  readonly descriptors?: readonly number[];
}

/** How a process ended: with an exit code, or by the signal with this number. */
export type Ending = { readonly code: number } | { readonly signal: number };

export interface SpawnedCommand {
  readonly pid: number;
  readonly ended: Promise<Ending>;
}

type StartMessage = { readonly pid: number } | { readonly errorCode: string | undefined; readonly message: string };
type ExitMessage = readonly [code: number | null, signal: NodeJS.Signals | null];

/**
 * Node.js reports a death by a real-time signal as exit code 0, and reaps the process before any listener can look at it.
 * It reaps on the event loop that spawned the process, though. This thread spawns the command, and then sleeps until the
 * main thread has read the true status from the zombie.
 */
const parentThread = `
const { parentPort, workerData: { words, env, stdio, detached, gate } } = require('node:worker_threads');
const child = require('node:child_process').spawn(words[0], words.slice(1), { env, stdio, detached });
child.on('error', ({ code, message }) => parentPort.postMessage({ errorCode: code, message }));
child.on('exit', (code, signal) => parentPort.postMessage([code, signal]));
if (child.pid !== undefined) {
  parentPort.postMessage({ pid: child.pid });
  Atomics.wait(gate, 0, 0);
}`;

/** Starts a program with the standard streams of this process. Rejects with an error that has a `code` if the program cannot be run. */
export async function spawnCommand(
  words: readonly string[],
  { env, detached, descriptors = [] }: SpawnOptions,
): Promise<SpawnedCommand> {
  const passed = new Set([0, 1, 2, ...descriptors]);
  const stdio = Array.from({ length: Math.max(...passed) + 1 }, (_, fd) => (passed.has(fd) ? fd : 'ignore'));
  const gate = new Int32Array(new SharedArrayBuffer(4));
  // The empty environment and flags keep the thread from loading the modules of NODE_OPTIONS again.
  const thread = new Worker(parentThread, {
    eval: true,
    env: {},
    execArgv: [],
    workerData: { words, env: { ...env }, stdio, detached, gate },
  });
  const [start] = (await once(thread, 'message')) as [StartMessage];
  if ('errorCode' in start) throw Object.assign(new Error(start.message), { code: start.errorCode });
  const ended = awaitDeath(start.pid).then(async (fatalSignal): Promise<Ending> => {
    const exit = once(thread, 'message');
    Atomics.store(gate, 0, 1);
    Atomics.notify(gate, 0);
    const [[code, name]] = (await exit) as [ExitMessage];
    const signal = name === null ? fatalSignal : constants.signals[name];
    return signal === null ? { code: code ?? 1 } : { signal };
  });
  return { pid: start.pid, ended };
}

/** Resolves with the signal that has killed the child, if any. It resolves immediately if the system does not show the child. */
function awaitDeath(pid: number): Promise<number | null> {
  return new Promise((resolve) => {
    const look = (): void => {
      const state = childStateOf(pid);
      if (state?.isRunning === true) return;
      process.off('SIGCHLD', look);
      resolve(state?.fatalSignal ?? null);
    };
    process.on('SIGCHLD', look);
    look();
  });
}
