import { statfsSync, type StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';

type BlockCounts = Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'> & { readonly frsize?: number };

export interface DiskSpace {
  /** The bytes that are available to this user. */
  readonly freeBytes: number;
  readonly capacityBytes: number;
}

/**
 * A file system counts its blocks in `frsize`. `bsize` is its preferred size of a transfer, which is usually the same, but
 * much larger on virtiofs. Older versions of Node.js report only `bsize`.
 */
export function inBytes({ bavail, blocks, bsize, frsize }: BlockCounts): DiskSpace {
  const blockBytes = frsize || bsize;
  return { freeBytes: bavail * blockBytes, capacityBytes: blocks * blockBytes };
}

/** The space of the file system of `path`, or null if that cannot be determined. */
export function diskSpaceSync(path: string): DiskSpace | null {
  try {
    return inBytes(statfsSync(path));
  } catch {
    return null;
  }
}

export function diskSpace(path: string): Promise<DiskSpace | null> {
  return statfs(path).then(inBytes, () => null);
}

export function freeBytes(path: string): number | null {
  return diskSpaceSync(path)?.freeBytes ?? null;
}
