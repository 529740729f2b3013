import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, openSync, renameSync, statSync } from 'node:fs';
import type { NodeState } from '../../shared/cluster/dev-state.ts';

/** `stopped`: not started, or stopped on request. `crashed`: exited unexpectedly. */
export interface NodeExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The exit was requested. */
  readonly expected: boolean;
}

export interface NodeProcessOptions {
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly logFile: string;
  readonly onExit: (exit: NodeExit) => void;
}

/** A log larger than this is rotated to `.1` at the next start. */
const logBytesMax = 16 * 1_024 * 1_024;

/**
 * One node of the dev cluster, run as a child process with its output in a log file. An IPC channel without messages
 * connects it to the supervisor. The child stops when the channel closes, so no node outlives its supervisor, even a
 * killed one.
 */
export class NodeProcess {
  readonly name: string;
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | null = null;
  #ended: Promise<void> = Promise.resolve();
  /** A stop was requested, so the exit is not a crash. */
  #stopping = false;
  #paused = false;
  #state: NodeState = 'stopped';

  constructor(options: NodeProcessOptions) {
    this.name = options.name;
    this.#options = options;
  }

  get state(): NodeState {
    return this.#state;
  }

  /** Null while there is no process. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** `extraArgs` are for this run only. */
  start(extraArgs: readonly string[] = []): void {
    if (this.#child !== null) return;
    const log = openLog(this.#options.logFile);
    const child = spawn(this.#options.command, [...this.#options.args, ...extraArgs], {
      stdio: ['ignore', log, log, 'ipc'],
      // With fixed thresholds, glibc returns freed memory to the system, as in the image and the systemd unit.
      env: { MALLOC_MMAP_THRESHOLD_: '1048576', MALLOC_TRIM_THRESHOLD_: '33554432', ...process.env },
    });
    closeSync(log);
    this.#child = child;
    this.#stopping = false;
    this.#paused = false;
    this.#state = 'running';
    this.#ended = new Promise((resolve) => {
      const end = (code: number | null, signal: NodeJS.Signals | null): void => {
        if (this.#child !== child) return;
        this.#child = null;
        this.#state = this.#stopping ? 'stopped' : 'crashed';
        this.#options.onExit({ code, signal, expected: this.#stopping });
        resolve();
      };
      child.once('exit', end);
      // The process could not be spawned, so there will be no exit event.
      child.once('error', () => {
        if (child.pid === undefined) end(null, null);
      });
    });
  }

  /** Kills the process (SIGKILL), and resolves when it has exited. */
  async kill(): Promise<void> {
    this.#stopping = true;
    this.#child?.kill('SIGKILL');
    await this.#ended;
  }

  /** Sends SIGTERM, and SIGKILL if the process has not exited after `graceMs`. */
  async stop(graceMs: number): Promise<void> {
    this.#stopping = true;
    const child = this.#child;
    if (child === null) return;
    // A paused process handles SIGTERM only after it is resumed.
    if (this.#paused) child.kill('SIGCONT');
    child.kill('SIGTERM');
    const timer = setTimeout(() => child.kill('SIGKILL'), graceMs);
    await this.#ended;
    clearTimeout(timer);
  }

  /** False if there is no process to pause. */
  pause(): boolean {
    if (this.#child === null) return false;
    this.#child.kill('SIGSTOP');
    this.#paused = true;
    this.#state = 'paused';
    return true;
  }

  resume(): boolean {
    if (this.#child === null) return false;
    this.#child.kill('SIGCONT');
    this.#paused = false;
    this.#state = 'running';
    return true;
  }
}

function openLog(file: string): number {
  try {
    if (statSync(file).size > logBytesMax) renameSync(file, `${file}.1`);
  } catch {
    // The log does not exist yet.
  }
  return openSync(file, 'a', 0o600);
}
