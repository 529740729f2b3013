import { hasInEnvironment, listProcesses, type ListedProcess, type ProcessIdentity } from './processes.ts';

export interface TreeOptions {
  /** The command's first process, or null if it is unknown. Its descendants belong to the command. */
  readonly root: number | null;
  /**
   * The process group that the command shares with its caller. Null if the command has a session of its own, so that a
   * group with one of its processes has no others.
   */
  readonly group: number | null;
  /** Processes that are known to belong to the command. */
  readonly known?: readonly ProcessIdentity[];
  /** A `NAME=value` entry in the command's environment, which distinguishes its processes from others in the group. */
  readonly mark: string;
  readonly list?: () => readonly ListedProcess[];
}

/**
 * Tracks all processes of a command. Signaling only the first process is not enough: `sh -c 'backup & wait'` does not
 * forward signals, so `backup` would keep running.
 *
 * A separate process group would detach the command from the terminal (password prompts, Ctrl-Z), and a process can
 * leave its group. Processes are therefore found through their parents or, if those have exited, through
 * {@link TreeOptions.mark}.
 */
export class CommandTree {
  readonly #options: TreeOptions;
  /** The start time of each process that has ever belonged to the command, by process id. It detects reused ids. */
  readonly #known = new Map<number, string>();

  constructor(options: TreeOptions) {
    this.#options = options;
    for (const { pid, born } of options.known ?? []) this.#known.set(pid, born);
  }

  /** Returns the ids of the command's running processes. `ownGroup` is a group that certainly belongs to the command now. */
  scan(ownGroup: number | null = null): number[] {
    const { root, group, mark, list = listProcesses } = this.#options;
    const all = list().filter(({ pid }) => pid !== process.pid);
    const found = new Set<number>();
    for (const { pid, born, group: its } of all) {
      const isKnown = this.#known.has(pid) ? this.#known.get(pid) === born : pid === root && this.#known.size === 0;
      if (isKnown || its === ownGroup || (its === (group ?? its) && hasInEnvironment(pid, mark))) found.add(pid);
    }
    for (let before = -1; before !== found.size;) {
      before = found.size;
      const groups = new Set(group === null ? all.filter(({ pid }) => found.has(pid)).map((one) => one.group) : []);
      for (const { pid, parent, group: its } of all) if (found.has(parent) || groups.has(its)) found.add(pid);
    }
    for (const { pid, born } of all) if (found.has(pid)) this.#known.set(pid, born);
    return [...found];
  }
}

export interface EndOptions {
  /** Processes that still run after this long get SIGKILL. */
  readonly graceMs: number;
  /** If aborted, sends SIGKILL immediately. */
  readonly force?: AbortSignal;
}

const scanEveryMs = 25;

/**
 * Sends SIGTERM to all processes of a command, including those that it starts meanwhile. Resolves when all have exited.
 */
export async function terminateTree(tree: CommandTree, { graceMs, force }: EndOptions): Promise<void> {
  const told = new Set<number>();
  const forceAtMs = performance.now() + graceMs;
  for (let pids = tree.scan(); pids.length > 0; pids = tree.scan()) {
    const isForced = force?.aborted === true || performance.now() >= forceAtMs;
    for (const pid of pids) {
      if (isForced) send(pid, 'SIGKILL');
      else if (!told.has(pid)) {
        send(pid, 'SIGTERM');
        // A stopped process (Ctrl-Z) handles SIGTERM only after it is resumed.
        send(pid, 'SIGCONT');
      }
      told.add(pid);
    }
    await new Promise((resolve) => setTimeout(resolve, scanEveryMs));
  }
}

/** Ignores a process that has exited or belongs to another user. The caller keeps waiting for the latter. */
export function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // See the comment above.
  }
}
