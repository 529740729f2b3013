import { firstInvalidLine, readProblem, utf8Decode } from '@skerry/base';
import { encryptionOf } from '@skerry/delivery-records';
import { DeliveryError, tooManyFiles } from './errors.ts';
import { nodeFs } from './node-modules.ts';
import { recordEntryBytes } from './record.ts';
import { walkFolder, type LinkedDirectory } from './walk.ts';
import type { ReadFile } from './worktree/inspection.ts';
import { relativePath } from './worktree/work-tree.ts';

export const valueBytesMaxDefault = 524_288;

/** How a directory is read. */
export interface DirectoryOptions {
  /** Returns true for a path to leave out. The path of a directory ends with a slash. */
  readonly isExcluded?: (path: string) => boolean;
  /** If true, files need not be UTF-8; `.age` files never need to be. The default is false. */
  readonly bytes?: boolean;
  /** The cluster's limit on a value. The default is 512 KiB. */
  readonly valueBytesMax?: number | undefined;
  /** Called after each file with the number of files read so far. */
  readonly onProgress?: (count: number) => void;
  /** Called with the path of each executable file, because the store keeps no modes. */
  readonly onExecutable?: (path: string) => void;
}

export interface WalkedDirectory {
  /** By path below the directory. It includes the files that are not UTF-8. */
  readonly files: ReadonlyMap<string, ReadFile>;
  readonly links: readonly LinkedDirectory[];
  /** The message for each path that cannot be used. */
  readonly problems: ReadonlyMap<string, string>;
}

/** Reads a directory as it is on the disk. */
export function walkDirectory(directory: string, options: DirectoryOptions): WalkedDirectory {
  const {
    isExcluded = () => false,
    bytes = false,
    valueBytesMax = valueBytesMaxDefault,
    onProgress,
    onExecutable,
  } = options;
  const files = new Map<string, ReadFile>();
  const links: LinkedDirectory[] = [];
  const problems = new Map<string, string>();
  let recordBytes = 0;
  const onLink = (link: LinkedDirectory): void => void links.push(link);
  for (const found of walkFolder(directory, { prefix: '', isExcluded, withHistory: false, onLink })) {
    if ('skipped' in found)
      problems.set(relativePath(directory, found.skipped.name), `${found.skipped.name}: ${found.skipped.reason}`);
    if (!('file' in found)) continue;
    const { name, path, key } = found.file;
    recordBytes += recordEntryBytes(key);
    if (recordBytes > valueBytesMax) throw tooManyFiles(valueBytesMax);
    const content = readContent(path, valueBytesMax);
    if (typeof content === 'string') problems.set(key, `${name}: ${content}`);
    else {
      if (content.isExecutable) onExecutable?.(key);
      if (!bytes && !isUsableWithoutBytes(key, content))
        problems.set(key, `${name}: ${encodingProblem(content.bytes, 'use --bytes')}`);
      files.set(key, { name, path, bytes: content.bytes });
    }
    onProgress?.(files.size);
  }
  return { files, links, problems };
}

export function unusableFiles(details: readonly string[]): DeliveryError {
  return new DeliveryError(
    'INVALID',
    'these files cannot be used; fix them, or leave them out with --exclude',
    details,
  );
}

export interface Content {
  /** The real path. */
  readonly path: string;
  readonly bytes: Uint8Array;
  /** True if the bytes are UTF-8. */
  readonly isText: boolean;
  readonly isExecutable: boolean;
}

/** The default output of age is binary, so such a file is no mistake. */
export function isUsableWithoutBytes(path: string, { isText }: Content): boolean {
  return isText || encryptionOf(path) === 'age';
}

/** Returns the content, or the reason why there is none. */
export function readContent(path: string, bytesMax: number): Content | string {
  try {
    const { size, mode } = nodeFs().statSync(path);
    if (size > bytesMax) return `too large (${size} bytes, limit ${bytesMax})`;
    const bytes = nodeFs().readFileSync(path);
    return { path, bytes, isText: utf8Decode(bytes) !== null, isExecutable: (mode & 0o100) !== 0 };
  } catch (error) {
    return readProblem(error);
  }
}

/** Describes a file that is not UTF-8. `allowBytes` names the flag or option that allows such files. */
export function encodingProblem(bytes: Uint8Array, allowBytes: string): string {
  return `line ${firstInvalidLine(bytes, { allowsNull: true })} is not UTF-8 (save it as UTF-8, or ${allowBytes} to store it as it is)`;
}
