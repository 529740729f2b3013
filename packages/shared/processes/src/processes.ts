import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

/** A process as the system lists it. */
export interface ListedProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The start time, in the system's format. Together with the id, it identifies a process uniquely. */
  readonly born: string;
}

/** The system reuses process ids, so an id alone may name another process later. */
export type ProcessIdentity = Pick<ListedProcess, 'pid' | 'born'>;

/** Returns null if the process has exited or is not visible. */
export function identityOf(pid: number): ProcessIdentity | null {
  const listed = process.platform === 'linux' ? readStat(pid) : listProcesses().find((one) => one.pid === pid);
  return listed == null ? null : { pid, born: listed.born };
}

/**
 * Lists the running processes of this machine, excluding zombies. Returns an empty list if the system cannot provide
 * one.
 */
export function listProcesses(): ListedProcess[] {
  try {
    if (process.platform !== 'linux') return listedByPs();
    return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (readStat(Number(name)) ?? []) : []));
  } catch {
    return [];
  }
}

/** The state of a child that has not been reaped yet. */
export interface ChildState {
  readonly isRunning: boolean;
  /** The number of the signal that has killed it. Null if there is none, or if the child has become another user. */
  readonly fatalSignal: number | null;
}

/** Returns null unless Linux shows the process as a child of this one. */
export function childStateOf(pid: number): ChildState | null {
  const fields = statFields(pid);
  if (fields === null || Number(fields[1]) !== process.pid) return null;
  const [state = '', threads, waitStatus] = [fields[0], Number(fields[17]), Number(fields[49])];
  // A process whose first thread has exited looks like a zombie, while its other threads continue.
  const isRunning = !hasEnded(state) || threads > 1;
  return { isRunning, fatalSignal: isRunning ? null : waitStatus & 0x7f || null };
}

/** Returns null if the process has exited or is not visible. */
function readStat(pid: number): ListedProcess | null {
  const fields = statFields(pid);
  if (fields === null) return null;
  const [state = '', parent, group] = fields;
  if (hasEnded(state)) return null;
  return { pid, parent: Number(parent), group: Number(group), born: fields[19] ?? '' };
}

/** The fields of `/proc/PID/stat` from the third on. */
function statFields(pid: number): string[] | null {
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  } catch {
    return null;
  }
  // The program name is in parentheses and may contain anything, including spaces and parentheses.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

function listedByPs(): ListedProcess[] {
  const text = execFileSync('ps', ['-A', '-o', 'pid=,ppid=,pgid=,stat=,lstart='], { encoding: 'utf8' });
  return text.split('\n').flatMap((line) => {
    const [pid, parent, group, state = '', ...born] = line.trim().split(/\s+/);
    if (pid === undefined || pid === '' || hasEnded(state)) return [];
    return { pid: Number(pid), parent: Number(parent), group: Number(group), born: born.join(' ') };
  });
}

function hasEnded(state: string): boolean {
  return state.startsWith('Z') || state.startsWith('X');
}

/**
 * Whether a process was started with this `NAME=value` entry in its environment. Always false on systems other than
 * Linux.
 */
export function hasInEnvironment(pid: number, entry: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0').includes(entry);
  } catch {
    return false;
  }
}
