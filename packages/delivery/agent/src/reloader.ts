import { once } from 'node:events';
import { closeSync, constants, fstatSync, openSync, writeSync } from 'node:fs';
import { lstat, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { startCompanion, utilityPath, type Guard } from './companions.ts';
import { runHook, type HookOptions } from './hooks.ts';
import type { Log } from './log.ts';

export interface ReloaderOptions extends Pick<HookOptions, 'env' | 'output'> {
  readonly command: string;
  /** The time limit of a reload, and of the wait for an earlier agent's reload. */
  readonly timeoutMs: number;
  readonly stateDirectory: string;
  readonly log: Log;
}

const pollMs = 20;
/** A process that is still running this long after SIGKILL belongs to another user, or hangs in the kernel. */
const killWaitMs = 5_000;

/**
 * The watcher of one reload holds the named pipe as descriptor 3. Normally, the agent dismisses it with a line of input.
 * If the agent dies, the watcher stays until the shell has exited, and kills the group when a line arrives in the pipe.
 * It also kills the group if the pipe is deleted, because the next agent could then not wait for the shell.
 * `kill -0` also fails for a shell that has become `sudo`, and succeeds for a zombie, so its exit code is not enough.
 */
function watcherScript(shell: number): string {
  return `
read -r _ && exit
while read -r _; do kill -s KILL -- -${shell}; done <&3 &
while :; do
  case $(kill -0 ${shell} 2>&1) in *'o such process'*) break ;; esac
  read -r stat </proc/${shell}/stat && case \${stat##*) } in Z*) break ;; esac
  test -p "$PIPE" && { test ! -e /proc/self/fd/3 || test "$PIPE" -ef /proc/self/fd/3; } || kill -s KILL -- -${shell}
  sleep 0.05 || sleep 1
done
kill -s KILL $!
wait`;
}

/**
 * Runs `--reload`, so that two reloads never overlap, even if the agent is killed and restarted.
 *
 * The record of a running reload is a named pipe in the state directory, which has a reader for as long as the reload's
 * shell runs. The kernel keeps that fact, so it needs no disk space and cannot be stale after a reboot. No process ID is
 * stored, so the next agent cannot kill a process that has reused the ID, and it may run in another PID namespace.
 */
export class Reloader {
  readonly #options: ReloaderOptions;
  readonly #pipePath: string;
  /** Settles when the last call of `run` has ended. */
  #lastRun: Promise<void> = Promise.resolve();
  #hasWarned = false;

  constructor(options: ReloaderOptions) {
    this.#options = options;
    this.#pipePath = resolve(options.stateDirectory, 'reload.pipe');
  }

  /**
   * Creates the record ahead of time, so that `run` needs no free disk space. Call it again after the state directory
   * was recreated. It never rejects, because a reload without a record is better than no reload.
   */
  async prepare(): Promise<void> {
    const failure = await createPipe(this.#pipePath).then(
      () => null,
      (error: Error) => error.message,
    );
    if (failure !== null && !this.#hasWarned)
      this.#warn(`cannot create ${this.#pipePath}, so a restarted agent would not wait for a reload: ${failure}`);
    this.#hasWarned = failure !== null;
  }

  /**
   * Waits for the shell of an earlier agent up to the time limit, and then kills its group. Resolves with true if there
   * was one. Call it at the start, before any switch.
   */
  async awaitEarlier(): Promise<boolean> {
    const { timeoutMs } = this.#options;
    if (!this.#isReloading()) return false;
    this.#warn(`waiting up to ${timeoutMs} ms for a reload that an earlier agent started`);
    if (await this.#endsWithin(timeoutMs)) return true;
    this.#warn(`killing the reload that an earlier agent started, because it did not end within ${timeoutMs} ms`);
    this.#withPipe(constants.O_WRONLY, (pipe) => writeSync(pipe, '\n'));
    await this.#endsWithin(killWaitMs);
    return true;
  }

  /** Runs one reload with `SKERRY_DIR` set to `directory`, and with these further variables. Rejects with the reason. */
  run(directory: string, variables: HookOptions['env'] = {}): Promise<void> {
    const run = this.#lastRun.then(() => this.#run({ ...variables, SKERRY_DIR: directory }));
    this.#lastRun = run.catch(() => {});
    return run;
  }

  async #run(variables: HookOptions['env']): Promise<void> {
    const { command, timeoutMs, output } = this.#options;
    await this.prepare();
    if ((await this.awaitEarlier()) && this.#isReloading())
      throw new Error('reload cannot start: the reload of an earlier agent could not be killed; end that process');
    const env = { ...this.#options.env, ...variables };
    await runHook(command, { name: 'reload', env, timeoutMs, output, mayDetach: true, guard: this.#watch });
  }

  readonly #watch: Guard = (shell) => {
    // The pipe is opened for writing too, so that the watcher's read blocks instead of reaching the end of the input.
    const watcher = this.#withPipe(constants.O_RDWR, (pipe) =>
      startCompanion(watcherScript(shell), ['pipe', 'ignore', 'ignore', pipe], { PIPE: this.#pipePath }),
    );
    if (watcher?.pid === undefined) return () => {};
    const exited = once(watcher, 'exit');
    return async () => {
      watcher.stdin?.end('\n');
      await exited;
    };
  };

  /** Opening a named pipe for writing, without blocking, fails unless it has a reader. */
  #isReloading(): boolean {
    return this.#withPipe(constants.O_WRONLY, () => true) ?? false;
  }

  async #endsWithin(limitMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + limitMs;
    while (this.#isReloading()) {
      if (performance.now() >= deadlineMs) return false;
      await delay(pollMs);
    }
    return true;
  }

  /** Returns null if the pipe cannot be opened or used. */
  #withPipe<T>(access: number, use: (pipe: number) => T): T | null {
    let pipe: number | null = null;
    try {
      pipe = openSync(this.#pipePath, access === constants.O_WRONLY ? access | constants.O_NONBLOCK : access);
      return fstatSync(pipe).isFIFO() ? use(pipe) : null;
    } catch {
      return null;
    } finally {
      if (pipe !== null) closeSync(pipe);
    }
  }

  #warn(message: string): void {
    this.#options.log('problem', message, { kind: 'reload' });
  }
}

/** Node has no call that creates a named pipe. Only the owner may open it, because a write kills the reload. */
async function createPipe(path: string): Promise<void> {
  if ((await lstat(path).catch(() => null))?.isFIFO() === true) return;
  await rm(path, { force: true, recursive: true });
  const env = { PATH: utilityPath(), PIPE: path };
  await runHook('umask 077; mkfifo "$PIPE" || test -p "$PIPE"', { name: 'mkfifo', env });
}
