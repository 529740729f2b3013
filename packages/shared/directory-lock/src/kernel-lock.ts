import { closeSync, openSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';

interface Addon {
  tryLock(descriptor: number, options: { readonly shared: boolean }): boolean;
}

/** `unsupported` means that the platform or the file system has no such locks. */
export type LockResult = 'taken' | 'busy' | 'unsupported';

/** An open file, and the result of the attempt to lock it. */
export interface Probe {
  readonly descriptor: number;
  readonly result: LockResult;
}

/** Loaded on first use, so that a platform without a build of it can still run Skerry. Null on such a platform. */
let addon: Addon | null | undefined;

function loadAddon(): Addon | null {
  // Node.js leaves symbolic links unresolved if its last `stat` was of a pipe or socket, such as standard output. In a
  // pnpm installation, the package would then not find its dependencies.
  statSync('/');
  try {
    return createRequire(import.meta.url)('fs-native-extensions') as Addon;
  } catch (error) {
    if (['ADDON_NOT_FOUND', 'CANNOT_LOAD'].includes((error as NodeJS.ErrnoException).code ?? '')) return null;
    throw error;
  }
}

/**
 * Locks an open file until its descriptor is closed, which the kernel does when the process dies. The lock belongs to the
 * file, so it holds across all namespaces. It conflicts with other descriptors of this process too, and with LMDB's locks.
 */
export function tryLock(descriptor: number, shared = false): LockResult {
  if (addon === undefined) addon = loadAddon();
  if (addon === null) return 'unsupported';
  try {
    return addon.tryLock(descriptor, { shared }) ? 'taken' : 'busy';
  } catch {
    return 'unsupported';
  }
}

/** Calls `use` while the file is locked, if that is possible. Does nothing if the file does not exist. */
export function withLock(path: string, use: (probe: Probe) => void): void {
  const opened = openToLock(path);
  if (opened === null) return;
  try {
    use({ descriptor: opened.descriptor, result: tryLock(opened.descriptor, opened.shared) });
  } finally {
    closeSync(opened.descriptor);
  }
}

/** A file of another user may be read-only. That allows only a shared lock, which still reveals an exclusive one. */
function openToLock(path: string, shared = false): { readonly descriptor: number; readonly shared: boolean } | null {
  try {
    return { descriptor: openSync(path, shared ? 'r' : 'r+'), shared };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    if (shared) throw error;
    return openToLock(path, true);
  }
}
