import { randomUUID } from 'node:crypto';
import { closeSync, linkSync, openSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryLock, withLock, type LockResult, type Probe } from './kernel-lock.ts';
import { becomeHolder, isInOtherNamespace, livenessOf, parseHolder, readOrNull, type Holder } from './lock-holder.ts';

export const lockFileName = 'LOCK';

/** A live process holds the lock. The message names that process. */
export class DirectoryInUseError extends Error {
  override readonly name = 'DirectoryInUseError';
}

/** The directories that this process has locked, by device and inode. */
const held = new Set<string>();

/**
 * Locks the directory until the returned function is called or the process dies. LMDB would let two processes write in turns, but
 * each would then reuse the other's sequence numbers.
 *
 * The holder keeps a kernel lock on a file that describes it. The description serves the error message, and systems
 * without kernel locks. The file is linked into place complete and locked, so a reader never takes a new one for stale.
 */
export function lockFolder(folder: string): () => void {
  const path = join(folder, lockFileName);
  const draftPath = `${path}.${randomUUID()}`;
  const identity = identityOf(folder);
  const draft = openSync(draftPath, 'wx');
  const descriptors = [draft];
  let releaseHolder = (): void => {};
  const release = (): void => {
    for (const descriptor of descriptors.splice(0)) closeSync(descriptor);
    releaseHolder();
  };
  try {
    const { holder, release: releasePipe } = becomeHolder(folder, tryLock(draft) === 'taken');
    releaseHolder = releasePipe;
    const own = JSON.stringify(holder);
    writeFileSync(draft, own);
    // On a file system without hard links, the lock is still exclusive, but incomplete for a moment.
    const create = (): void => {
      const descriptor = openSync(path, 'wx');
      descriptors.push(descriptor);
      tryLock(descriptor);
      writeFileSync(descriptor, own);
    };
    while (!linkUnlessThere(draftPath, path, create)) withLock(path, (probe) => removeStale(folder, probe));
    held.add(identity);
    return () => {
      if (descriptors.length === 0) return;
      if (readOrNull(path) === own) rmSync(path, { force: true });
      held.delete(identity);
      release();
    };
  } catch (error) {
    release();
    throw error;
  } finally {
    rmSync(draftPath, { force: true });
  }
}

/** Throws if a live process has locked the directory. Unlike `lockFolder`, it writes nothing. */
export function requireUnlocked(folder: string): void {
  withLock(join(folder, lockFileName), ({ descriptor, result }) =>
    refuseIfAlive(readFileSync(descriptor, 'utf8'), folder, result),
  );
}

function identityOf(folder: string): string {
  const { dev, ino } = statSync(folder, { bigint: true });
  return `${dev}:${ino}`;
}

/** Removes the lock file if its holder has exited, and otherwise throws. */
function removeStale(folder: string, probe: Probe): void {
  const path = join(folder, lockFileName);
  const content = readFileSync(probe.descriptor, 'utf8');
  refuseIfAlive(content, folder, probe.result);
  // Another process may have replaced the stale file before this one locked it.
  if (readOrNull(path) !== content) return;
  // A process without the kernel lock can do so even now. If the moved file turns out to be its lock, restore that.
  const movedPath = `${path}.${randomUUID()}`;
  try {
    renameSync(path, movedPath);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw error;
  }
  const moved = readOrNull(movedPath);
  try {
    if (moved !== null && moved !== content) {
      linkUnlessThere(movedPath, path, () => writeFileSync(path, moved, { flag: 'wx' }));
      return;
    }
  } finally {
    rmSync(movedPath, { force: true });
  }
  const pipe = parseHolder(content)?.pipe;
  if (pipe !== undefined) rmSync(join(folder, pipe), { force: true });
}

/** `lock` is the result of this process's attempt to take the kernel lock of the file that has this `content`. */
function refuseIfAlive(content: string, folder: string, lock: LockResult): void {
  const holder = parseHolder(content);
  if (lock === 'busy') throw inUse(folder, holder, 'Stop it first, or use another directory');
  if (holder === null || (lock === 'taken' && holder.hasKernelLock === true)) return;
  const liveness = livenessOf(holder, folder);
  if (liveness === 'alive') throw inUse(folder, holder, 'Stop it first, or use another directory');
  // In a container, a restarted node usually has the pid of its predecessor.
  if (liveness === 'dead' || (hasOwnPid(holder) && !held.has(identityOf(folder)))) return;
  throw inUse(folder, holder, `If that process is not a Skerry node, delete ${join(folder, lockFileName)}`);
}

function hasOwnPid(holder: Holder): boolean {
  return holder.pid === process.pid && !isInOtherNamespace(holder);
}

function inUse(folder: string, holder: Holder | null, remedy: string): DirectoryInUseError {
  return new DirectoryInUseError(`${folder} is in use by ${describe(holder, folder)}. ${remedy}`);
}

function describe(holder: Holder | null, folder: string): string {
  if (holder === null) return 'another process';
  if (isInOtherNamespace(holder)) return `process ${holder.pid} of another container or PID namespace`;
  return hasOwnPid(holder) && held.has(identityOf(folder))
    ? `this process (pid ${holder.pid})`
    : `process ${holder.pid}`;
}

/** Returns false if `to` already exists. Without hard links, it calls `create`, which must fail if `to` exists. */
function linkUnlessThere(from: string, to: string, create: () => void): boolean {
  try {
    linkOr(from, to, create);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

function linkOr(from: string, to: string, create: () => void): void {
  try {
    linkSync(from, to);
  } catch (error) {
    if (!['EPERM', 'ENOTSUP', 'ENOSYS'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    create();
  }
}
