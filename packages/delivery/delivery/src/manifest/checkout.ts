import { readProblem, utf8Decode } from '@skerry/base';
import { nodeFs, nodePath } from '../node-modules.ts';
import { isHistoryName } from '../walk.ts';
import type { Gap } from '../worktree/gaps.ts';
import { gapRefusal } from '../worktree/inspection.ts';
import { checkoutAround, WorkTree } from '../worktree/work-tree.ts';

/**
 * The result of resolving a path of the manifest. `path` is the real path. `reason` continues a sentence that starts
 * with the path as it was written.
 *
 * A path that git has left out resolves as it would in the commit, so that its target exists and is refused, instead of vanishing.
 * It is then `unreadable`. Any path inside an absent or outdated submodule counts as a directory.
 */
export type Resolved =
  | { readonly kind: 'directory' | 'file'; readonly path: string; readonly unreadable?: true }
  | { readonly kind: 'missing' }
  | { readonly kind: 'refused'; readonly reason: string };

/** Resolves the paths of a manifest, and refuses those that leave its repository. */
export class Checkout {
  /** The real path of the git checkout that contains the manifest, or else of the manifest's directory. */
  readonly root: string;
  readonly tree: WorkTree;
  /** The manifest's directory, relative to the root. */
  readonly #base: string;
  readonly #outside: string;
  /** By path relative to the root. */
  readonly #resolved = new Map<string, Resolved>();

  /** `directory` is the real path of the manifest's directory. */
  constructor(directory: string) {
    const checkout = checkoutAround(directory);
    this.root = checkout ?? directory;
    this.tree = new WorkTree(directory);
    this.#base = nodePath().relative(this.root, directory).replaceAll(nodePath().sep, '/');
    this.#outside = `leaves the repository${checkout === null ? ", which is the manifest's directory outside of a git checkout" : ''}`;
  }

  /** `path` is relative to the manifest. */
  resolve(path: string): Resolved {
    const segments = nodePath().posix.join(this.#base, path).split('/');
    if (segments[0] === '..') return { kind: 'refused', reason: this.#outside };
    let resolved: Resolved = { kind: 'directory', path: this.root };
    let walked = '';
    for (const name of segments.filter((segment) => segment !== '' && segment !== '.')) {
      if (resolved.kind !== 'directory') return resolved.kind === 'file' ? { kind: 'missing' } : resolved;
      walked += `/${name}`;
      resolved = this.#resolved.get(walked) ?? this.#step(resolved.path, name);
      this.#resolved.set(walked, resolved);
    }
    return resolved;
  }

  /** Why a resolved path cannot stand for the commit, as the rest of a sentence, or null. */
  gapIn(found: Resolved): string | null {
    const gap = 'path' in found ? this.tree.gapAt(found.path) : null;
    return gap && 'path' in found ? gapRefusal(gap, found).text : null;
  }

  /** The names in a directory that may be directories and are not hidden, or the reason why they cannot be listed. */
  subdirectories(realPath: string): readonly string[] | string {
    const gap = this.gapIn({ kind: 'directory', path: realPath });
    if (gap !== null) return gap;
    try {
      const omitted = this.tree.omittedDirectories(realPath).filter((name) => !name.startsWith('.'));
      if (!nodeFs().existsSync(realPath)) return omitted.toSorted();
      const names = nodeFs()
        .readdirSync(realPath, { withFileTypes: true, encoding: 'buffer' })
        .filter((entry) => (entry.isDirectory() || entry.isSymbolicLink()) && entry.name[0] !== 0x2e)
        .map((entry) => utf8Decode(entry.name));
      if (!names.every((name) => name !== null)) return 'contains a directory whose name is not UTF-8';
      return [...new Set([...names, ...omitted])].toSorted();
    } catch (error) {
      return `is ${readProblem(error)}`;
    }
  }

  #step(directory: string, name: string): Resolved {
    let path = nodePath().join(directory, name);
    const gap = this.tree.gapAt(path);
    if (gap !== null) return inGap(path, gap);
    try {
      let stats = nodeFs().lstatSync(path, { throwIfNoEntry: false });
      if (stats === undefined)
        return this.tree.omitsBelow(path) ? { kind: 'directory', path, unreadable: true } : { kind: 'missing' };
      if (stats.isSymbolicLink()) [path, stats] = [nodeFs().realpathSync(path), nodeFs().statSync(path)];
      const way = nodePath().relative(this.root, path);
      if (way.split(nodePath().sep)[0] === '..' || nodePath().isAbsolute(way))
        return { kind: 'refused', reason: `follows a symbolic link that ${this.#outside}` };
      // Some file systems ignore case.
      if (way.toLowerCase().split(nodePath().sep).some(isHistoryName))
        return { kind: 'refused', reason: 'leads into version control data, which is never read' };
      if (stats.isDirectory()) return { kind: 'directory', path };
      return stats.isFile()
        ? { kind: 'file', path }
        : { kind: 'refused', reason: 'is not a regular file or a directory' };
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // A broken link must not pass for an optional directory that is absent, because its keys would be pruned.
      if (code === 'ENOENT' || code === 'ELOOP') return { kind: 'refused', reason: 'follows a broken symbolic link' };
      return { kind: 'refused', reason: `is ${readProblem(error)}` };
    }
  }
}

function inGap(path: string, { isDirectory }: Gap): Resolved {
  return { kind: isDirectory ? 'directory' : 'file', path, unreadable: true };
}

/** The form of a directory in messages and in `Target.directories`, such as `common/`, or `./` for the manifest's own. */
export function directoryPath(path: string): string {
  return nodePath().posix.normalize(`${path}/`);
}
