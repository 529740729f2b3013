import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, constants, openSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** The process that holds a lock, described so that a later process with the same pid is not mistaken for it. */
export interface Holder {
  readonly pid: number;
  /** The kernel's boot id; empty without /proc. */
  readonly boot: string;
  /** When the process started, in clock ticks since boot; empty without /proc. */
  readonly started: string;
  /** The PID namespace, outside which `pid` means nothing. Absent without /proc, and before release 0.6. */
  readonly namespace?: string;
  /** The holder has a kernel lock on the lock file. */
  readonly hasKernelLock?: true;
  /** A named pipe in the directory. The holder keeps it open, and the kernel closes it when the holder dies. */
  readonly pipe?: string;
}

const pipeName = /^LOCK\.[\da-f-]+\.pipe$/;

/** Linux gives the PID namespace of the host this fixed number. */
const hostNamespace = 'pid:[4026531836]';

/**
 * Describes this process as the holder of `folder`. `release` frees what the description needs.
 *
 * The pipe is for readers that have no kernel lock to check. It is omitted where the pid tells them
 * enough, because some programs cannot copy a directory that contains a pipe.
 */
export function becomeHolder(
  folder: string,
  hasKernelLock: boolean,
): { readonly holder: Holder; readonly release: () => void } {
  const namespace = ownNamespace();
  const holder: Holder = {
    ...(describeProcess(process.pid) as Holder),
    ...(namespace !== null && { namespace }),
    ...(hasKernelLock && { hasKernelLock }),
  };
  const needsPipe = !hasKernelLock || namespace !== hostNamespace;
  const pipe = `LOCK.${randomUUID()}.pipe`;
  const path = join(folder, pipe);
  // Node has no call that creates a named pipe. Without the program, or on a file system without pipes, there is none.
  // The option -m is omitted because it needs /proc.
  if (!needsPipe || spawnSync('mkfifo', [path]).status !== 0) return { holder, release: () => {} };
  let descriptor: number | null = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const release = (): void => {
    if (descriptor !== null) closeSync(descriptor);
    descriptor = null;
    rmSync(path, { force: true });
  };
  return { holder: { ...holder, pipe }, release };
}

/** True if the holder's pid is known to belong to another PID namespace than that of this process. */
export function isInOtherNamespace({ namespace }: Holder): boolean {
  return namespace !== undefined && namespace !== ownNamespace();
}

function ownNamespace(): string | null {
  try {
    return readlinkSync('/proc/self/ns/pid');
  } catch {
    return null;
  }
}

/** Judges a holder without a kernel lock. `unknown` means that the holder's pid cannot tell. */
export function livenessOf(holder: Holder, folder: string): 'alive' | 'dead' | 'unknown' {
  if (holder.pipe !== undefined) {
    try {
      closeSync(openSync(join(folder, holder.pipe), constants.O_WRONLY | constants.O_NONBLOCK));
      return 'alive';
    } catch (error) {
      // ENXIO means that the pipe has no reader. It is missing in a copy of the directory.
      if (['ENXIO', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) return 'dead';
    }
  }
  if (isInOtherNamespace(holder) && holder.boot === describeProcess(process.pid)?.boot) return 'unknown';
  const now = describeProcess(holder.pid);
  if (now === null || (now.boot !== '' && holder.boot !== '' && now.boot !== holder.boot)) return 'dead';
  if (now.started === '' || holder.started === '') return 'unknown';
  return now.started === holder.started ? 'alive' : 'dead';
}

/** Returns null if there is no such process. */
function describeProcess(pid: number): Holder | null {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // EPERM means that the process exists and belongs to another user.
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return null;
  }
  const boot = readOrNull('/proc/sys/kernel/random/boot_id')?.trim() ?? '';
  const status = readOrNull(`/proc/${pid}/stat`);
  if (status === null) return { pid, boot, started: '' };
  // The name in field 2 may contain spaces and parentheses. Field 3 is the state, 20 the thread count, and 22 the start time.
  const fields = status.slice(status.lastIndexOf(')') + 2).split(' ');
  // A zombie counts as alive while one of its threads is still blocked on the disk.
  if (fields[0] === 'Z' && Number(fields[17]) <= 1) return null;
  return { pid, boot, started: fields[19] ?? '' };
}

/** Returns null for text that no holder writes, such as a file that a power failure left empty. */
export function parseHolder(content: string): Holder | null {
  try {
    const { pid, boot, started, namespace, hasKernelLock, pipe } = JSON.parse(content) as Partial<Holder>;
    if (!Number.isInteger(pid) || typeof boot !== 'string' || typeof started !== 'string') return null;
    return {
      pid: pid as number,
      boot,
      started,
      ...(typeof namespace === 'string' && { namespace }),
      ...(hasKernelLock === true && { hasKernelLock }),
      ...(typeof pipe === 'string' && pipeName.test(pipe) && { pipe }),
    };
  } catch {
    return null;
  }
}

export function readOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
