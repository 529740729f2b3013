import { randomUUID } from 'node:crypto';
import { linkSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { StorageOpenError } from './errors.ts';
import { becomeHolder, livenessOf, parseHolder, readOrNull } from './lock-holder.ts';

export const lockFileName = 'LOCK';

/** The directories that this process has locked, by device and inode. */
const held = new Set<string>();

/**
 * Locks the directory until the returned function is called or the process dies. LMDB would let two processes write in turns, but
 * each would then reuse the other's sequence numbers.
 *
 * Node offers no kernel lock, so the lock is a file that describes its holder. It is linked into place complete, so a reader never
 * sees half of it. It does not separate processes that cannot see each other's pids, such as containers that share a volume.
 */
export function lockFolder(folder: string): () => void {
  const path = join(folder, lockFileName);
  const ownPath = `${path}.${randomUUID()}`;
  const identity = identityOf(folder);
  const { holder, release } = becomeHolder(folder);
  const own = JSON.stringify(holder);
  try {
    writeFileSync(ownPath, own);
    while (!linkUnlessThere(ownPath, path)) removeStale(path, folder);
  } catch (error) {
    release();
    throw error;
  } finally {
    rmSync(ownPath, { force: true });
  }
  held.add(identity);
  return () => {
    if (readOrNull(path) === own) rmSync(path, { force: true });
    held.delete(identity);
    release();
  };
}

/** Throws if a live process has locked the directory. Unlike `lockFolder`, it writes nothing. */
export function requireUnlocked(folder: string): void {
  refuseIfAlive(readOrNull(join(folder, lockFileName)) ?? '', folder);
}

function identityOf(folder: string): string {
  const { dev, ino } = statSync(folder, { bigint: true });
  return `${dev}:${ino}`;
}

/** Removes the lock file if its holder has exited. Throws if the holder is still alive. */
function removeStale(path: string, folder: string): void {
  const content = readOrNull(path);
  if (content === null) return;
  refuseIfAlive(content, folder);
  // Another process may already have replaced the same stale lock. If the moved lock turns out to be live, restore it.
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
      linkUnlessThere(movedPath, path);
      refuseIfAlive(moved, folder);
    }
  } finally {
    rmSync(movedPath, { force: true });
  }
  const pipe = parseHolder(content)?.pipe;
  if (pipe !== undefined) rmSync(join(folder, pipe), { force: true });
}

function refuseIfAlive(content: string, folder: string): void {
  const holder = parseHolder(content);
  if (holder === null) return;
  const liveness = livenessOf(holder, folder);
  const isThisProcess = holder.pid === process.pid && held.has(identityOf(folder));
  // In a container, a restarted node usually has the pid of its predecessor.
  if (liveness === 'dead' || (liveness === 'unknown' && holder.pid === process.pid && !isThisProcess)) return;
  const who = isThisProcess ? `this process (pid ${holder.pid})` : `process ${holder.pid}`;
  const remedy =
    liveness === 'unknown' ? `. If that process is not a Skerry node, delete ${join(folder, lockFileName)}` : '';
  throw new StorageOpenError('FOLDER_IN_USE', `${folder} is in use by ${who}${remedy}`);
}

/** Returns false if `to` already exists. */
function linkUnlessThere(from: string, to: string): boolean {
  try {
    linkOrCopy(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** On a file system without hard links, the lock is still exclusive, but incomplete for a moment. */
function linkOrCopy(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch (error) {
    if (!['EPERM', 'ENOTSUP', 'ENOSYS'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    writeFileSync(to, readFileSync(from), { flag: 'wx' });
  }
}
