import { randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { lstatOrNull, targetOrNull } from './disk.ts';
import type { FileSet, LayoutName } from './file-set.ts';
import type { TreeContext, VersionTree } from './version-tree.ts';

/** How a version appears under `--dir`. Each method looks at the disk, and can be repeated after a failure or a crash. */
export interface Layout {
  readonly name: LayoutName;
  /** The absolute path of `--dir`. */
  readonly path: string;
  /** The agent's own directory. New versions are written to its `versions`. */
  readonly statePath: string;
  /** The link that selects the version. */
  readonly linkPath: string;
  /** Returns a new name for a version's directory. */
  nameFor(digest: string): string;
  /** Returns the path of a version's directory. */
  locate(name: string): string;
  /** Returns the name of the version that the link selects, or null. */
  linked(): string | null;
  /** Creates the links that a switch to `next` needs, so that the switch only renames. `shown` is visible until then. */
  prepare(next: VersionTree, shown: FileSet | null): Promise<void>;
  /** Switches atomically. */
  switchTo(next: VersionTree): Promise<void>;
  /** Removes the link, and the entries of `--dir` that lead through it. */
  clear(): Promise<void>;
  /** Makes the entries of `--dir` match the files of the selected version. */
  expose(tree: VersionTree): Promise<void>;
  /** Describes an entry of `--dir` that does not match these files, or returns null. */
  exposureDamage(files: FileSet): Promise<string | null>;
  /** Returns the paths of the versions, and of unfinished switches, that lie outside the state directory. */
  published(): string[];
}

export function uniqueName(start: string): string {
  return `${start}-${randomBytes(4).toString('hex')}`;
}

/** A link that is created in the state directory, and later renamed into place. */
export interface SpareLink {
  readonly path: string;
  readonly target: string;
}

/** Keeps the links of each version in `links/NAME`. Creating a link takes an inode and often a block; renaming it takes neither. */
export class SpareLinks {
  readonly #statePath: string;
  readonly #context: TreeContext;

  constructor(statePath: string, context: TreeContext) {
    this.#statePath = statePath;
    this.#context = context;
  }

  of({ name }: VersionTree, label: string, target: string): SpareLink {
    return { path: join(this.#statePath, 'links', name, label), target };
  }

  /** Creates the link unless it exists, and returns its path. */
  ensure({ path, target }: SpareLink): string {
    const { disk } = this.#context;
    if (targetOrNull(path) === target) return path;
    for (const directory of [dirname(dirname(path)), dirname(path)])
      if (lstatOrNull(directory) === null) disk.mkdir(directory, 0o700);
    if (lstatOrNull(path) !== null) disk.unlink(path);
    disk.symlink(target, path);
    return path;
  }

  /** Renames a link over `to`. A file or directory that somebody put there may hold their data, so it moves to the state directory. */
  place(from: string, to: string): void {
    const { disk } = this.#context;
    const displaced = join(this.#statePath, `displaced-${basename(to).slice(0, 50)}`);
    const stats = lstatOrNull(to);
    if (stats?.isDirectory() === true) disk.rename(to, uniqueName(displaced));
    try {
      // A file is saved with a hard link instead of a rename. Some file watchers stop if its name vanishes even briefly.
      if (stats?.isFile() === true) disk.link(to, displaced);
    } catch {
      // Only the first file of each name is kept, and only if the file system permits.
    }
    disk.rename(from, to);
  }
}
