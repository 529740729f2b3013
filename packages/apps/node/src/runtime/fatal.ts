import { InvariantError } from '@skerry/base';
import { StorageCorruptError, StorageFailedError, StorageLostError } from '@skerry/replica';

/**
 * An error that stopped a node immediately. The node has sent no response since. Its process must exit with `exitCode`,
 * and a restart recovers its state from disk.
 */
export interface Fatal {
  readonly kind: 'invariant' | 'storageFailed' | 'storageCorrupt';
  readonly exitCode: number;
  /** What happened and what to do, for the operator. */
  readonly message: string;
  readonly cause: unknown;
}

/** The exit codes of a node's process, following BSD's sysexits. */
export const exitCodes = {
  /** EX_DATAERR: a stored record is corrupt. Rebuild the node from its peers. */
  storageCorrupt: 65,
  /** EX_SOFTWARE: a bug in Skerry. */
  invariant: 70,
  /** EX_IOERR: the disk failed; restart once it works. */
  storageFailed: 74,
  /** EX_CONFIG: the configuration cannot be used. */
  config: 78,
} as const;

/** Classifies an error. Anything other than a known storage failure is treated as a bug. */
export function fatalOf(cause: unknown): Fatal {
  if (cause instanceof StorageCorruptError) {
    return {
      kind: 'storageCorrupt',
      exitCode: exitCodes.storageCorrupt,
      message: `stored data is corrupt at ${cause.where}: ${cause.message}. Rebuild this node from its peers: skerry server --rebuild`,
      cause,
    };
  }
  const lost = [cause, (cause as Error | null)?.cause].find((error) => error instanceof StorageLostError);
  if (lost !== undefined) {
    return {
      kind: 'storageFailed',
      exitCode: exitCodes.storageFailed,
      message:
        `the node has lost its data directory: ${lost.message}. It has stopped, because its next start would not find what it writes. ` +
        'Move or mount the original directory back and restart the node, or rebuild it from its peers: skerry server --rebuild',
      cause,
    };
  }
  if (cause instanceof StorageFailedError) {
    return {
      kind: 'storageFailed',
      exitCode: exitCodes.storageFailed,
      message: `disk failure: ${cause.message}. The node has sent no response since the failure. Fix the disk, then restart the node`,
      cause,
    };
  }
  const what = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  const kind = cause instanceof InvariantError ? 'an invariant violation' : 'an unexpected error';
  return { kind: 'invariant', exitCode: exitCodes.invariant, message: `${kind} stopped the node: ${what}`, cause };
}
