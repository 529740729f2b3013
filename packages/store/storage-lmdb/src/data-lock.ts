import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { DirectoryInUseError, lockFileName, lockFolder, requireUnlocked, withLock } from '@skerry/directory-lock';
import { lmdbLockFileName } from './environment.ts';
import { StorageOpenError } from './errors.ts';

/** The process that checked the database for an earlier holder may outlive that holder by a moment. */
const attemptsMax = 20;
const retryMs = 25;

/**
 * Locks a data directory as {@link lockFolder} does. It also refuses a database that another process has open without
 * that lock: for example a node whose lock file was deleted. That check comes before the
 * lock file is touched, so that the running node keeps it.
 */
export function lockDataFolder(folder: string): () => void {
  try {
    requireUnlocked(folder);
    requireClosedDatabase(folder);
    return lockFolder(folder);
  } catch (error) {
    throw error instanceof DirectoryInUseError ? new StorageOpenError('FOLDER_IN_USE', error.message) : error;
  }
}

/** True if the last process that opened the directory did not close it. Ask before opening it. */
export function wasLeftOpen(folder: string): boolean {
  return existsSync(join(folder, lockFileName));
}

function requireClosedDatabase(folder: string): void {
  for (let attempt = 1; isDatabaseOpen(folder); attempt++) {
    if (attempt === attemptsMax)
      throw new StorageOpenError(
        'FOLDER_IN_USE',
        `${folder} is in use by another process, perhaps in another container. Stop it first, or use another directory`,
      );
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryMs);
  }
}

function isDatabaseOpen(folder: string): boolean {
  let isOpen = false;
  withLock(join(folder, lmdbLockFileName), ({ result }) => (isOpen = result === 'busy'));
  return isOpen;
}
