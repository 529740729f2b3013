import { readProblem, utf8Decode } from '@skerry/base';
import { encryptionOf } from '@skerry/protocol';
import { DeliveryError, tooManyFiles } from './errors.ts';
import { nodeFs } from './node-modules.ts';
import type { Files } from './plan-types.ts';
import { recordEntryBytes } from './record.ts';
import { walkFolder } from './walk.ts';

export const valueBytesMaxDefault = 524_288;

/** Options for {@link readDirectory}. */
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

/**
 * Reads the files that `skerry kv import` would import. It needs Node.js. A skipped file would look like a deleted one, so the call
 * throws `INVALID` instead of skipping any.
 */
export function readDirectory(directory: string, options: DirectoryOptions = {}): Files {
  const {
    isExcluded = () => false,
    bytes = false,
    valueBytesMax = valueBytesMaxDefault,
    onProgress,
    onExecutable,
  } = options;
  const files = new Map<string, Uint8Array>();
  const problems: string[] = [];
  let recordBytes = 0;
  for (const found of walkFolder(directory, { prefix: '', isExcluded, withHistory: false })) {
    if ('skipped' in found) problems.push(`${found.skipped.name}: ${found.skipped.reason}`);
    if (!('file' in found)) continue;
    const { name, path, key } = found.file;
    recordBytes += recordEntryBytes(key);
    if (recordBytes > valueBytesMax) throw tooManyFiles(valueBytesMax);
    const content = readContent(path, valueBytesMax);
    if (typeof content !== 'string' && content.isExecutable) onExecutable?.(key);
    if (typeof content === 'string') problems.push(`${name}: ${content}`);
    else if (!bytes && !isUsableWithoutBytes(key, content))
      problems.push(`${name}: ${encodingProblem(content.bytes, 'use --bytes')}`);
    else files.set(key, content.bytes);
    onProgress?.(files.size);
  }
  if (problems.length > 0)
    throw new DeliveryError(
      'INVALID',
      'these files cannot be used; fix them, or leave them out with --exclude',
      problems,
    );
  return files;
}

export interface Content {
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
    return { bytes, isText: utf8Decode(bytes) !== null, isExecutable: (mode & 0o100) !== 0 };
  } catch (error) {
    return readProblem(error);
  }
}

/** Describes a file that is not UTF-8. `allowBytes` names the flag or option that allows such files. */
export function encodingProblem([first, second]: Uint8Array, allowBytes: string): string {
  const isUtf16 = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  return `${isUtf16 ? 'saved as UTF-16' : 'not UTF-8'} (save it as UTF-8, or ${allowBytes} to store it as it is)`;
}
