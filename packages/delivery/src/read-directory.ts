import { readProblem, utf8Decode } from '@skerry/base';
import { DeliveryError, tooManyFiles } from './errors.ts';
import { nodeFs } from './node-modules.ts';
import type { Files } from './plan-types.ts';
import { recordEntryBytes } from './record.ts';
import { walkFolder } from './walk.ts';

/** Options for {@link readDirectory}. */
export interface DirectoryOptions {
  /** Returns true for a path to leave out. The path of a directory ends with a slash. */
  readonly isExcluded?: (path: string) => boolean;
  /** If true, files need not be UTF-8. The default is false. */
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
  const { isExcluded = () => false, bytes = false, valueBytesMax = 512 * 1_024, onProgress, onExecutable } = options;
  const files = new Map<string, Uint8Array>();
  const problems: string[] = [];
  let recordBytes = 0;
  for (const found of walkFolder(directory, { prefix: '', isExcluded, withHistory: false })) {
    if ('skipped' in found) problems.push(`${found.skipped.name}: ${found.skipped.reason}`);
    if (!('file' in found)) continue;
    const { name, path, key } = found.file;
    recordBytes += recordEntryBytes(key);
    if (recordBytes > valueBytesMax) throw tooManyFiles(valueBytesMax);
    const content = readContent(path, valueBytesMax, () => onExecutable?.(key));
    if (typeof content === 'string') problems.push(`${name}: ${content}`);
    else if (!bytes && utf8Decode(content) === null) problems.push(`${name}: ${encodingProblem(content)}`);
    else files.set(key, content);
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

/** Returns the content, or the reason why there is none. */
function readContent(path: string, bytesMax: number, onExecutable: () => void): Uint8Array | string {
  try {
    const { size, mode } = nodeFs().statSync(path);
    if ((mode & 0o100) !== 0) onExecutable();
    return size > bytesMax ? `too large (${size} bytes, limit ${bytesMax})` : nodeFs().readFileSync(path);
  } catch (error) {
    return readProblem(error);
  }
}

function encodingProblem([first, second]: Uint8Array): string {
  const isUtf16 = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  return `${isUtf16 ? 'saved as UTF-16' : 'not UTF-8'} (save it as UTF-8, or use --bytes to store it as it is)`;
}
