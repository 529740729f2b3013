import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { forEachLimited, readProblem, utf8Decode } from '@skerry/base';
import { CliError, exitCode } from '@skerry/processes';
import type { WriteOptions } from '../../shared/cluster/call-options.ts';
import type { ClientInvocation } from '../../shared/cluster/client-invocation.ts';
import { walkFolder, type FoundFile, type WalkOptions } from '../../shared/files/directory-walk.ts';
import type { Terminal } from '../../shared/base/terminal.ts';
import { countOf } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import { lockKeySkipReason } from '../../shared/files/lock-keys.ts';
import { requireSeparator, type PrefixOptions } from './prefix-join.ts';
import { mayHaveApplied, refusalOf } from '../../shared/files/refusal.ts';
import { executableWarning, type TransferReport, type Skipped } from '../../shared/files/report.ts';

export interface FolderImport extends WalkOptions, PrefixOptions {
  readonly call: WriteOptions;
  /** Includes files that are not UTF-8. */
  readonly bytes: boolean;
  /**
   * Larger files are skipped without an error. If absent, files above the nodes' default limit are skipped, and the
   * import counts as incomplete.
   */
  readonly maxBytes: number | undefined;
  readonly concurrency: number;
}

interface SizedFile extends FoundFile {
  readonly size: number;
  readonly isExecutable: boolean;
}

/** The nodes' default limit on the size of a value. */
export const maxBytesDefault: number = 512 * 1_024;
/** The limit on value bytes in flight. It stays below the client's own limit, however large the files are. */
const bytesMax = 32 * 1_024 * 1_024;

/** Sets a key for each file under a directory. */
export async function importFolder(
  folder: string,
  {
    db,
    checkOrigin,
    terminal,
    copy,
  }: ClientInvocation & { readonly terminal: Terminal; readonly copy: TransferReport },
  options: FolderImport,
): Promise<void> {
  const spinner = new Spinner(terminal);
  const executables: string[] = [];
  const setFile = async (file: SizedFile): Promise<void> => {
    const value = await readContent(file, options);
    if ('reason' in value) return copy.skip(value);
    try {
      const result = await db.set(file.key, value, options.call).then(checkOrigin);
      if (!result.valid)
        throw new CliError(
          `timeout at ${file.key} after ${copy.keys} keys; it is safe to run the import again`,
          exitCode.timeout,
        );
      copy.written(file.key, value.length);
      if (file.isExecutable) executables.push(file.key.slice(options.prefix.length));
    } catch (error) {
      const refusal = refusalOf(error);
      if (refusal === null) {
        if (mayHaveApplied(error)) copy.mayHaveWritten(file.key);
        throw error;
      }
      copy.skip({ name: file.name, ...refusal });
    }
  };
  const bytesOf = ({ size }: SizedFile): number => size;
  const pool = { limit: options.concurrency, bytesMax, bytesOf, signal: terminal.interrupted };
  try {
    await forEachLimited(filesOf(folder, options, copy), pool, async (file) => {
      await setFile(file);
      spinner.show(`Importing: ${countOf(copy.keys, 'key')}, ${copy.bytes} bytes`);
    });
  } finally {
    spinner.end();
    if (executables.length > 0) copy.warn(executableWarning(executables));
  }
}

function* filesOf(folder: string, options: FolderImport, copy: TransferReport): Generator<SizedFile> {
  const { prefix, isExcluded, withHistory, repository, onLink } = options;
  for (const found of walkFolder(folder, { prefix, isExcluded, withHistory, repository, onLink })) {
    if ('file' in found) {
      const { file } = found;
      const reason = lockKeySkipReason(file.key);
      if (reason !== null) {
        copy.leaveOut({ name: file.name, reason });
        continue;
      }
      requireSeparator(options, file.key.slice(options.prefix.length));
      const sized = withSize(file, options.maxBytes);
      if ('reason' in sized) copy.skip(sized);
      else yield sized;
    } else if ('skipped' in found) copy.skip(found.skipped);
    else copy.leaveOut(found.leftOut);
  }
}

function withSize(file: FoundFile, maxBytes: number | undefined): SizedFile | Skipped {
  try {
    const { size, mode } = statSync(file.path);
    if (size > (maxBytes ?? maxBytesDefault)) return tooLarge(file.name, size, maxBytes);
    return { ...file, size, isExecutable: (mode & 0o100) !== 0 };
  } catch (error) {
    return { name: file.name, reason: readProblem(error) };
  }
}

async function readContent(
  { name, path }: FoundFile,
  { maxBytes, bytes }: FolderImport,
): Promise<Uint8Array | Skipped> {
  let value: Uint8Array;
  try {
    value = await readFile(path);
  } catch (error) {
    return { name, reason: readProblem(error) };
  }
  // The file may have grown since the `stat`.
  if (value.length > (maxBytes ?? maxBytesDefault)) return tooLarge(name, value.length, maxBytes);
  if (!bytes && utf8Decode(value) === null) return { name, reason: 'not UTF-8 (use --bytes to include it)' };
  return value;
}

function tooLarge(name: string, size: number, maxBytes: number | undefined): Skipped {
  const sizeMax = maxBytes ?? maxBytesDefault;
  return {
    name,
    reason: `too large (${size} bytes, limit ${sizeMax}; raise it with --max-bytes)`,
    kind: `too large (limit ${sizeMax} bytes; raise it with --max-bytes)`,
    harmless: maxBytes !== undefined,
  };
}
