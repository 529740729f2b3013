import { cpSync, linkSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { removeTestDirectory } from '../directories.mjs';
import type { RegionNode } from './node.ts';

/**
 * Saves the data directory of a stopped or paused node, and returns the function that restores it. A node recognizes a copy by
 * the inode of one file, which a snapshot of its disk keeps.
 */
export function saveDirectory({ dataFolder }: RegionNode, kind: 'snapshot' | 'copy'): () => void {
  const saved = `${dataFolder}.${kind}`;
  cpSync(dataFolder, saved, { recursive: true });
  if (kind === 'snapshot') {
    rmSync(join(saved, 'SKERRY'));
    linkSync(join(dataFolder, 'SKERRY'), join(saved, 'SKERRY'));
  }
  return () => {
    removeTestDirectory(dataFolder);
    renameSync(saved, dataFolder);
  };
}
