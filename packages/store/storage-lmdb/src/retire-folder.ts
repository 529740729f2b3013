import { chmodSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { lockFileName } from '@skerry/directory-lock';
import { StorageOpenError } from './errors.ts';
import { lockDataFolder } from './data-lock.ts';
import { explainDenial } from './denied-access.ts';
import { syncFolder } from './identity.ts';

/** The name prefix of retired data. Outside the data directory, it follows that directory's name and a dot. */
export const retiredPrefix = 'corrupt-';

/**
 * Moves the contents of a data directory to `<directory>.corrupt-<time>` and leaves it empty. Nothing is deleted. When
 * the directory is opened again, it gets a new identity, and the node recovers its data from its peers.
 *
 * Returns the new location, which is inside the directory if that is a mount point and cannot be moved. Throws
 * `StorageOpenError` with `FOLDER_IN_USE`, `FOLDER_MISSING` or `FOLDER_DENIED`.
 */
export function retireFolder(path: string, nowMs: number = Date.now()): string {
  const folder = resolve(path);
  try {
    return lockAndMove(folder, nowMs);
  } catch (error) {
    throw explainDenial(error, folder, (name) => name.startsWith(lockFileName));
  }
}

function lockAndMove(folder: string, nowMs: number): string {
  if (!existsSync(folder)) throw new StorageOpenError('FOLDER_MISSING', `${folder} does not exist`);
  const unlock = lockDataFolder(folder);
  try {
    const name = freeName(folder, `${retiredPrefix}${new Date(nowMs).toISOString().replaceAll(':', '-')}`);
    return moveFolder(folder, `${folder}.${name}`) ?? moveContent(folder, join(folder, name));
  } finally {
    unlock();
  }
}

/** Two retirements within a millisecond get different names. */
function freeName(folder: string, name: string): string {
  let candidate = name;
  for (let i = 2; existsSync(`${folder}.${candidate}`) || existsSync(join(folder, candidate)); i++)
    candidate = `${name}-${i}`;
  return candidate;
}

/** Renames the whole directory. Returns null, and changes nothing, if it cannot be renamed. */
function moveFolder(folder: string, aside: string): string | null {
  try {
    renameSync(folder, aside);
  } catch {
    return null;
  }
  for (const entry of readdirSync(aside))
    if (entry.startsWith(lockFileName)) rmSync(join(aside, entry), { force: true });
  makePrivate(aside);
  mkdirSync(folder, { mode: 0o700 });
  syncFolder(dirname(folder));
  return aside;
}

function moveContent(folder: string, aside: string): string {
  const entries = readdirSync(folder).filter((entry) => !entry.startsWith(lockFileName));
  mkdirSync(aside, { mode: 0o700 });
  for (const entry of entries) renameSync(join(folder, entry), join(aside, entry));
  syncFolder(folder);
  return aside;
}

/** Restricts the directory to its owner, because an earlier version may have left it open to other users. */
function makePrivate(folder: string): void {
  try {
    chmodSync(folder, 0o700);
  } catch {
    // The directory belongs to another user, so its permissions stay unchanged.
  }
}
