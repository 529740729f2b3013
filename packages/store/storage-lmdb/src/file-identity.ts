import type { BigIntStats } from 'node:fs';
import { StorageLostError } from '@skerry/replica';

/** Identifies a file for as long as it is open, because only then can no other file get its inode. */
export function fileIdOf({ dev, ino }: BigIntStats): string {
  return `${dev}:${ino}`;
}

export function replaced(path: string): StorageLostError {
  return new StorageLostError(`${path} was replaced, or a volume was mounted over it`);
}

export function overwritten(path: string): StorageLostError {
  return new StorageLostError(`${path} was overwritten`);
}

/** These errors tell nothing about the file. */
const shortages: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN', 'EINTR']);

/** Explains the failure of a check, or returns null if the process was only short of resources. */
export function lossOf(error: unknown): StorageLostError | null {
  if (error instanceof StorageLostError) return error;
  const { code, path, message } = error as NodeJS.ErrnoException;
  if (shortages.has(code)) return null;
  const isGone = code === 'ENOENT' || code === 'ENOTDIR';
  const text = isGone
    ? `${path} is gone: it was deleted or moved, or a volume was mounted or unmounted`
    : `its files cannot be examined (${message})`;
  return new StorageLostError(text, { cause: error });
}
