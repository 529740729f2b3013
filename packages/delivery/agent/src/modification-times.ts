import { lstatSync } from 'node:fs';
import { forEachInSlices, statOrNull, unlessDiskFull, type Disk } from './disk.ts';
import { isDirectoryPath } from './file-set.ts';
import type { VersionTree } from './version-tree.ts';

/** The files as a reader sees them before a switch. */
export interface Shown {
  /** The directory through which the reader opens the files. */
  readonly root: string;
  /** The version that should be visible there. */
  readonly tree: VersionTree | null;
}

/** A multiple of 1/64 s is exact both as a binary fraction and in microseconds, so a copy can get exactly the same time. */
const stepsPerSecond = 64;

/**
 * Gives each changed file a modification time in a later second than the one that a reader has seen, whatever the clock says.
 * Several changes of a file within a second therefore move its time into the future.
 */
export class ModificationTimes {
  /** The latest time of any file so far, in seconds. It stands in for the time of a file that was removed or edited. */
  latest = 0;
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Sets the times in `next` for a switch from `shown`. Returns whether a reader would find any of its files changed. */
  async assign(next: VersionTree, shown: Shown): Promise<boolean> {
    const now = Math.ceil((Date.now() / 1_000) * stepsPerSecond) / stepsPerSecond;
    let latest = this.latest;
    let hasChanges = false;
    await forEachInSlices(next.files ?? [], ([path, content]) => {
      if (isDirectoryPath(path)) return;
      const own = lstatSync(next.pathOf(path));
      const seen = statOrNull(`${shown.root}/${path}`);
      const seenTime = (seen?.mtimeMs ?? 0) / 1_000;
      if (seen?.ino === own.ino && seen.dev === own.dev) {
        latest = Math.max(latest, seenTime);
        return;
      }
      const meant = shown.tree?.files === null ? content : shown.tree?.files.get(path);
      const isShown = seen !== null && seen.ino === statOrNull(shown.tree?.pathOf(path) ?? '')?.ino;
      const isIntact = isShown && meant !== undefined && shown.tree?.holds(path, meant, seen) === true;
      if (isIntact && Buffer.compare(meant, content) === 0) {
        if (own.mtimeMs !== seen.mtimeMs) unlessDiskFull(() => this.#disk.setMtime(next.pathOf(path), seenTime));
        return;
      }
      hasChanges = true;
      const before = Math.floor(isIntact ? seenTime : Math.max(seenTime, this.latest));
      const time = Math.max(now, before + 1);
      latest = Math.max(latest, time);
      try {
        this.#disk.setMtime(next.pathOf(path), time);
      } catch (error) {
        // On a full copy-on-write file system, even setting a time fails. The error is harmless if the file's time is
        // already late enough, which is why the version to return to gets its times in advance.
        if (own.mtimeMs / 1_000 < Math.floor(seenTime) + 1) throw error;
      }
    });
    this.latest = latest;
    return hasChanges;
  }
}
