import { statSync } from 'node:fs';
import { open, rename, rm, type FileHandle } from 'node:fs/promises';
import { CliError } from '@skerry/processes';
import type { Terminal } from './terminal.ts';

/** The destination of an export or a backup. */
export interface Output {
  readonly write: (text: string | Uint8Array) => Promise<void>;
  /** Completes the output after the last write. */
  readonly end: () => Promise<void>;
  /** Abandons an incomplete output, and deletes it if possible. */
  readonly abort: () => Promise<void>;
}

export function terminalOutput(terminal: Terminal): Output {
  return {
    write: async (text) => {
      terminal.out(text);
      await terminal.outDrained();
    },
    end: () => Promise.resolve(),
    abort: () => Promise.resolve(),
  };
}

/** Writes a file that only its owner can read. The file gets its final name only once it is complete. */
export async function fileOutput(path: string, overwrite: boolean): Promise<Output> {
  const kind = statSync(path, { throwIfNoEntry: false });
  if (kind?.isDirectory() === true)
    throw new CliError(`${path} is a directory; specify a file, or - for standard output`);
  if (kind?.isFile() === true && !overwrite)
    throw new CliError(`${path} already exists; use --overwrite to replace it`);
  // A pipe or a device cannot be written under a temporary name.
  const isFile = kind === undefined || kind.isFile();
  const unfinished = isFile ? `${path}.unfinished` : path;
  const file = await opened(unfinished, isFile).catch((error: unknown) => {
    throw cannotWrite(path, error);
  });
  return {
    write: (text) => wrapWriteError(path, () => file.writeFile(text)),
    end: () =>
      wrapWriteError(path, async () => {
        if (isFile) await file.sync();
        await file.close();
        if (isFile) await rename(unfinished, path);
      }),
    abort: async () => {
      await file.close().catch(() => {});
      if (isFile) await rm(unfinished, { force: true });
    },
  };
}

async function wrapWriteError(path: string, write: () => Promise<void>): Promise<void> {
  try {
    await write();
  } catch (error) {
    throw cannotWrite(path, error);
  }
}

async function opened(path: string, isFile: boolean): Promise<FileHandle> {
  if (isFile) await rm(path, { force: true });
  return open(path, isFile ? 'wx' : 'w', 0o600);
}

/** Builds an error with the path that the user gave and a readable reason. */
export function cannotWrite(path: string, error: unknown): CliError {
  const { code, message } = error as NodeJS.ErrnoException;
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'its directory does not exist',
    ENOTDIR: 'a component of its path is not a directory',
    EACCES: 'permission denied',
    EROFS: 'the file system is read-only',
    ENOSPC: 'the disk is full',
    EDQUOT: 'disk quota exceeded',
  };
  return new CliError(`cannot write ${path}: ${reasons[code ?? ''] ?? message}`);
}
