import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';

export interface ChildOptions extends SpawnOptions {
  /** Called when the child is killed, to end its own children that have left its process group. */
  readonly onKill?: (() => void) | undefined;
}

/** The children that have not closed yet. */
const alive = new Map<ChildProcess, ChildOptions>();
let forwardsSignals = false;

function killAll(): void {
  for (const child of alive.keys()) killChild(child);
}

process.on('exit', killAll);

/** Starts a process that is killed when this process exits. */
export function spawnChild([file = '', ...args]: readonly string[], options: ChildOptions): ChildProcess {
  const child = spawn(file, args, options);
  alive.set(child, options);
  child.once('close', () => alive.delete(child));
  if (options.detached === true) forwardSignals();
  return child;
}

/** The signal that interrupts a test run does not reach a child in another process group. */
function forwardSignals(): void {
  if (forwardsSignals) return;
  forwardsSignals = true;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      killAll();
      process.kill(process.pid, signal);
    });
  }
}

/** Sends SIGKILL to a child, and to its process group if it has its own. */
export function killChild(child: ChildProcess): void {
  const options = alive.get(child);
  if (options === undefined || child.pid === undefined) return;
  if (options.detached === true) signalIfAlive(-child.pid, 'SIGKILL');
  else child.kill('SIGKILL');
  options.onKill?.();
}

/** The environment of this process without extra CA certificates. Parsing them can double the cost of a start of Node.js. */
export function inheritedEnv(): NodeJS.ProcessEnv {
  const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env;
  return env;
}

/** Signals a process, or a process group if `pid` is negative. Returns false if it does not exist. */
export function signalIfAlive(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    return false;
  }
}

export function isAlive(pid: number): boolean {
  return signalIfAlive(pid, 0);
}
