import { randomBytes } from 'node:crypto';
import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { CommandTree, send, identityOf, spawnCommand, type Ending } from '@skerry/processes';
import type { Log } from '../log.ts';
import type { Environment } from './environment.ts';
import { ProcessRecord, type CommandIdentity } from './process-record.ts';
import { readdress } from './systemd.ts';

export interface CommandOptions {
  /** The program and its arguments. */
  readonly words: readonly string[];
  readonly stopSignal: NodeJS.Signals;
  /** Processes that still run this long after the stop signal are killed. */
  readonly stopTimeoutMs: number;
}

interface LauncherOptions extends CommandOptions {
  /** The descriptors that the command gets in addition to its standard streams. */
  readonly descriptors?: readonly number[];
}

/** How the command ended. */
export interface CommandExit {
  /** The status as a shell reports it: 128 plus the number of a signal, or 126 or 127 if the program could not be run. */
  readonly status: number;
  /** A sentence such as `the command exited with 1`. */
  readonly reason: string;
}

/** One start of the command. */
export interface CommandProcess {
  readonly pid: number;
  /** Resolves when the first process has exited. */
  readonly exited: Promise<CommandExit>;
  /** Signals the first process, unless it has exited. */
  readonly signal: (signal: NodeJS.Signals) => void;
  /** Resolves when the first process and all its descendants have exited. Rejects if one cannot be killed. */
  readonly stop: () => Promise<void>;
}

const markName = 'SKERRY_COMMAND_ID';
const scanMs = 50;
/** A process that is still running this long after SIGKILL belongs to another user, or hangs in the kernel. */
const killWaitMs = 5_000;

/**
 * Starts and stops the processes of the command. The command runs without a shell, and in a session of its own, so that a
 * Ctrl-C or a signal to the agent's group reaches it only through the agent.
 */
export class Launcher {
  readonly #options: LauncherOptions;
  readonly #record: ProcessRecord;
  readonly #log: Log;
  #hasWarned = false;

  constructor(options: LauncherOptions, stateDirectory: string, log: Log) {
    this.#options = options;
    this.#record = new ProcessRecord(stateDirectory);
    this.#log = log;
  }

  /** Stops the command of an earlier agent that was killed. Rejects if a process cannot be killed. */
  async endSurvivor(): Promise<void> {
    const survivor = this.#record.read();
    if (survivor === null) return;
    const tree = treeOf(survivor);
    const pids = tree.scan();
    if (pids.length > 0) {
      const message = `stopping the command that an earlier agent started (${describeProcesses(pids)})`;
      this.#log('command', message, { action: 'stopping', pids });
      const { root } = survivor;
      const isRootRunning = root !== null && identityOf(root.pid)?.born === root.born;
      for (const pid of isRootRunning ? [root.pid] : pids) this.#sendStop(pid);
      await this.#awaitEnd(tree, performance.now() + this.#options.stopTimeoutMs);
    }
    this.#updateRecord(() => this.#record.remove());
  }

  /** Resolves with a {@link CommandExit} if the program cannot be run. */
  async start(env: Environment): Promise<CommandProcess | CommandExit> {
    const { words, descriptors = [] } = this.#options;
    const mark = randomBytes(16).toString('hex');
    // The mark is recorded first, because the agent can be killed at any time.
    this.#updateRecord(() => this.#record.write({ mark, root: null }));
    const invocation = readdress({ words, env: { ...env, [markName]: mark } });
    for (const warning of invocation.warnings) this.#log('problem', `warning: ${warning}`, { kind: 'environment' });
    try {
      const { pid, ended } = await spawnCommand(invocation.words, { env: invocation.env, detached: true, descriptors });
      const identity = { mark, root: identityOf(pid) };
      this.#updateRecord(() => this.#record.write(identity));
      const tree = treeOf(identity);
      let isRunning = true;
      const exited = ended.then((ending) => {
        isRunning = false;
        // The group's ID is certain only now. Once the group is empty, the system may reuse it.
        tree.scan(pid);
        return exitOf(ending);
      });
      // Until just before the agent sees the exit, the process is at least a zombie, so its ID is not reused.
      const signal = (name: NodeJS.Signals): void => void (isRunning && send(pid, name));
      return { pid, exited, signal, stop: () => this.#stop(tree, isRunning ? { pid, exited } : null) };
    } catch (error) {
      return failureOf(words[0] ?? '', error as NodeJS.ErrnoException);
    }
  }

  /** Restores the record of the running command, for example after its directory was deleted. */
  repairRecord(): void {
    this.#updateRecord(() => this.#record.repair());
  }

  /** `root` is null if the first process has exited, and can therefore not pass the stop signal on. */
  async #stop(tree: CommandTree, root: Pick<CommandProcess, 'pid' | 'exited'> | null): Promise<void> {
    const { stopTimeoutMs } = this.#options;
    const deadlineMs = performance.now() + stopTimeoutMs;
    // The scan precedes the signal, because a descendant loses its parent when that exits.
    const pids = tree.scan();
    for (const pid of root === null ? pids : [root.pid]) this.#sendStop(pid);
    if (root !== null && !(await settlesWithin(root.exited, stopTimeoutMs))) {
      this.#warnOfKill([...new Set([root.pid, ...tree.scan()])]);
      // This works even if the system cannot list processes.
      send(-root.pid, 'SIGKILL');
      await this.#kill(tree);
      await settlesWithin(root.exited, killWaitMs);
    }
    await this.#awaitEnd(tree, deadlineMs);
    this.#updateRecord(() => this.#record.remove());
  }

  #sendStop(pid: number): void {
    send(pid, this.#options.stopSignal);
    // A paused process handles the signal only after it is resumed.
    send(pid, 'SIGCONT');
  }

  /** Waits until the processes have exited, and kills them at the deadline. */
  async #awaitEnd(tree: CommandTree, deadlineMs: number): Promise<void> {
    for (let pids = tree.scan(); pids.length > 0; pids = tree.scan()) {
      if (performance.now() >= deadlineMs) {
        this.#warnOfKill(pids);
        return this.#kill(tree);
      }
      await delay(scanMs);
    }
  }

  async #kill(tree: CommandTree): Promise<void> {
    const deadlineMs = performance.now() + killWaitMs;
    for (let pids = tree.scan(); pids.length > 0; pids = tree.scan()) {
      if (performance.now() >= deadlineMs)
        throw new Error(`cannot kill the command (${describeProcesses(pids)}); end it, or run it as the agent's user`);
      for (const pid of pids) send(pid, 'SIGKILL');
      await delay(scanMs);
    }
  }

  #warnOfKill(pids: readonly number[]): void {
    const { stopSignal, stopTimeoutMs } = this.#options;
    const message =
      `killing the command (${describeProcesses(pids)}), because it still runs ${stopTimeoutMs} ms after ${stopSignal}; ` +
      'check --stop-signal and --stop-timeout, and let a wrapper script use exec';
    this.#log('problem', message, { kind: 'stop', pids });
  }

  /** A failure is only logged, because a full disk must not keep the command from returning to a good version. */
  #updateRecord(update: () => void): void {
    try {
      update();
      this.#hasWarned = false;
    } catch (error) {
      const message = `cannot update ${this.#record.path}, so the next agent may miss a command that survives this one`;
      if (!this.#hasWarned) this.#log('problem', `${message}: ${(error as Error).message}`, { kind: 'record' });
      this.#hasWarned = true;
    }
  }
}

function treeOf({ mark, root }: CommandIdentity): CommandTree {
  return new CommandTree({ root: null, group: null, mark: `${markName}=${mark}`, known: root === null ? [] : [root] });
}

async function settlesWithin(task: Promise<unknown>, limitMs: number): Promise<boolean> {
  const over = new AbortController();
  const timeout = delay(limitMs, false, { signal: over.signal });
  return Promise.race([task.then(() => true), timeout]).finally(() => over.abort());
}

function describeProcesses(pids: readonly number[]): string {
  return `${pids.length === 1 ? 'process' : 'processes'} ${pids.join(', ')}`;
}

function exitOf(ending: Ending): CommandExit {
  if ('code' in ending) return { status: ending.code, reason: `the command exited with ${ending.code}` };
  const { signal } = ending;
  const name = Object.entries(constants.signals).find(([, number]) => number === signal)?.[0] ?? `signal ${signal}`;
  return { status: 128 + signal, reason: `the command was killed by ${name}` };
}

/** Only the error's code is used, because its message can quote the environment. */
function failureOf(file: string, { code = 'unknown error' }: NodeJS.ErrnoException): CommandExit {
  const causes: Readonly<Record<string, string>> = {
    ENOENT: 'the program or its interpreter was not found; check the path, and pass each argument as a separate word',
    EACCES: 'the program is not executable; check its permissions, or --executable for a file of the prefix',
    E2BIG: 'its environment and arguments are too large; deliver large values as files',
  };
  return { status: code === 'ENOENT' ? 127 : 126, reason: `cannot run ${file}: ${causes[code] ?? code}` };
}
