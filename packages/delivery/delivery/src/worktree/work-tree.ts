import { addTo } from '@skerry/base';
import { nodeFs, nodePath } from '../node-modules.ts';
import { absentSubmodule, gapsOf, staleSubmodule, unreadableRepository, type Gap, type Refusal } from './gaps.ts';
import { GitRepository } from './git-repository.ts';
import { GitError } from './run-git.ts';

/* An export such as that of `git archive` leaves out all submodules. Without git, only its `.gitmodules` shows that. */

const text =
  'is a submodule according to .gitmodules, but has no files, as after git archive; add its files, or use a checkout with submodules';

/** A repository, and its state by absolute path. */
interface Layer<Repository = GitRepository | null> {
  /** Null for files that git cannot tell anything about. */
  readonly repository: Repository;
  readonly gaps: ReadonlyMap<string, Gap>;
  /** For each directory, the gaps and submodules anywhere below it. */
  readonly below: ReadonlyMap<string, readonly string[]>;
}

/** The repository that a path belongs to, and the gap that covers the path, if there is one. */
interface Place {
  readonly layer: Layer | null;
  readonly gap: Gap | null;
  /** The place of the root of `layer`, in a repository around it that does not track that root. */
  readonly outer?: Place | undefined;
}

/** A path in one repository. */
export interface Tracking {
  readonly repository: GitRepository;
  readonly name: string;
}

const nowhere: Place = { layer: null, gap: null };

/**
 * A git checkout with its submodules and nested repositories. It runs git for each of them once a path leads into it. All paths are
 * absolute and have no symbolic links. Outside a checkout, or if git fails, only the submodules without files are gaps.
 */
export class WorkTree {
  /** Why git cannot read the checkout, or null. */
  problem: string | null = null;
  readonly #places = new Map<string, Place>();

  constructor(directory: string) {
    let root = checkoutAround(directory);
    if (root === null) {
      this.#readExport(directory);
      return;
    }
    try {
      let layer = layerOf(root);
      // The checkout may itself be an outdated submodule.
      for (let outer = superprojectOf(root); outer !== null; outer = superprojectOf(root))
        [root, layer] = [outer.repository.root, outer];
      this.#places.set(root, { layer, gap: layer.gaps.get(root) ?? null });
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      this.problem = error.message;
      this.#readExport(directory);
    }
  }

  /** The root of an export is unknown, so any directory above may list submodules. */
  #readExport(directory: string): void {
    let root = directory;
    const found = exportGaps(root);
    while (root !== nodePath().dirname(root)) found.push(...exportGaps((root = nodePath().dirname(root))));
    const gaps = new Map(found.map((gap) => [gap.path, gap]));
    if (gaps.size > 0)
      this.#places.set(root, { layer: { repository: null, gaps, below: belowOf(root, gaps.keys()) }, gap: null });
  }

  /** The gap at this path or above it. */
  gapAt(path: string): Gap | null {
    return this.#placeOf(path).gap;
  }

  /** The gaps strictly below a directory. It does not look into a path for which `isSkipped` is true. */
  gapsBelow(directory: string, isSkipped: (path: string, isDirectory: boolean) => boolean): Gap[] {
    const { layer } = this.#placeOf(directory);
    return (layer?.below.get(directory) ?? []).flatMap((path) => {
      if (isSkipped(path, layer?.gaps.get(path)?.isDirectory ?? true)) return [];
      return this.gapAt(path) ?? this.gapsBelow(path, isSkipped);
    });
  }

  /** True if the commit has anything below a path that is missing from the disk. */
  omitsBelow(path: string): boolean {
    return this.#placeOf(path).layer?.below.has(path) === true;
  }

  /** The names in a directory that lead to a gap, and may be directories in the commit. */
  omittedDirectories(directory: string): string[] {
    const { layer } = this.#placeOf(directory);
    const names = (layer?.below.get(directory) ?? []).flatMap((path) => {
      const [name = '', ...rest] = relativePath(directory, path).split('/');
      return rest.length > 0 || layer?.gaps.get(path)?.isDirectory !== false ? name : [];
    });
    return [...new Set(names)];
  }

  /** The repository that tracks the path, or would track it. */
  trackingOf(path: string): Tracking | null {
    return trackingIn(this.#placeOf(path), path);
  }

  /** Returns those of the paths that git ignores. They need not exist. */
  ignored(paths: Iterable<string>): Set<string> {
    const untracked = new Map<GitRepository, [name: string, path: string][]>();
    for (const path of new Set(paths)) {
      // A pipeline may clone another repository into an ignored directory.
      for (let place: Place | undefined = this.#placeOf(path); place?.gap === null; place = place.outer) {
        const found = trackingIn(place, path);
        if (found === null || found.name === '' || found.repository.index.has(found.name)) continue;
        addTo(untracked, found.repository, [found.name, path]);
      }
    }
    const ignored = new Set<string>();
    for (const [repository, pairs] of untracked) {
      const names = repository.ignored(pairs.map(([name]) => name));
      for (const [name, path] of pairs) if (names.has(name)) ignored.add(path);
    }
    return ignored;
  }

  #placeOf(path: string): Place {
    const known = this.#places.get(path);
    if (known !== undefined) return known;
    const directory = nodePath().dirname(path);
    const place = directory === path ? nowhere : step(this.#placeOf(directory), path);
    this.#places.set(path, place);
    return place;
  }
}

/** Returns the place of a path, given that of its directory. */
function step(parent: Place, path: string): Place {
  const { layer } = parent;
  if (layer === null || parent.gap !== null) return parent;
  const gap = layer.gaps.get(path);
  if (gap !== undefined) return { layer, gap };
  if (layer.repository === null) return parent;
  const refuse = (refusal: Refusal): Place => ({ layer, gap: { ...refusal, path, isDirectory: true } });
  const entry = layer.repository.index.get(relativePath(layer.repository.root, path));
  const recorded = entry?.kind === 'submodule' ? entry.hash : null;
  if (entry !== undefined && recorded === null) return parent;
  if (!isRoot(path)) return recorded === null ? parent : refuse(absentSubmodule);
  try {
    const inner = layerOf(path);
    const { head } = inner.repository;
    if (recorded !== null && head !== recorded) return refuse(staleSubmodule(head, recorded));
    return { layer: inner, gap: inner.gaps.get(path) ?? null, outer: recorded === null ? parent : parent.outer };
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    return refuse(unreadableRepository(error.message));
  }
}

function layerOf(root: string): Layer<GitRepository> {
  const repository = new GitRepository(root);
  const gaps = new Map(gapsOf(repository).map((gap) => [gap.path, gap]));
  const paths = new Set(gaps.keys());
  for (const [name, { kind }] of repository.index) if (kind === 'submodule') paths.add(nodePath().join(root, name));
  return { repository, gaps, below: belowOf(root, paths) };
}

function belowOf(root: string, paths: Iterable<string>): Layer['below'] {
  const below = new Map<string, string[]>();
  for (const path of paths) {
    for (let directory = path; directory !== root;) {
      directory = nodePath().dirname(directory);
      addTo(below, directory, path);
    }
  }
  return below;
}

/** The repository that has `root` as a submodule, or null. */
function superprojectOf(root: string): Layer<GitRepository> | null {
  const parent = nodePath().dirname(root);
  const outer = parent === root ? null : checkoutAround(parent);
  if (outer === null) return null;
  try {
    const layer = layerOf(outer);
    return layer.repository.index.get(relativePath(outer, root))?.kind === 'submodule' ? layer : null;
  } catch (error) {
    // An unrelated repository, such as one in the home directory of another user, is no reason to stop.
    if (error instanceof GitError) return null;
    throw error;
  }
}

function trackingIn({ layer }: Place, path: string): Tracking | null {
  return layer?.repository ? { repository: layer.repository, name: relativePath(layer.repository.root, path) } : null;
}

/** In a worktree or a submodule, `.git` is a file. */
function isRoot(directory: string): boolean {
  return nodeFs().existsSync(nodePath().join(directory, '.git'));
}

/** The root of the innermost git checkout that contains the directory, or null. */
export function checkoutAround(directory: string): string | null {
  if (isRoot(directory)) return directory;
  const parent = nodePath().dirname(directory);
  return parent === directory ? null : checkoutAround(parent);
}

/** A relative path with forward slashes, as git and keys have them. */
export function relativePath(from: string, to: string): string {
  return nodePath().relative(from, to).replaceAll(nodePath().sep, '/');
}

/** The submodules without files that the `.gitmodules` in this directory lists, including those of the other submodules. */
function exportGaps(directory: string): Gap[] {
  return [...new Set(submodulePaths(directory))].flatMap((name) => {
    const path = nodePath().resolve(directory, name);
    if (!path.startsWith(nodePath().join(directory, nodePath().sep)) || path === directory) return [];
    try {
      // A link could lead back to this directory.
      if (!nodeFs().lstatSync(path).isDirectory()) return [];
      if (nodeFs().readdirSync(path).length > 0) return exportGaps(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return [];
    }
    return { path, isDirectory: true, reason: 'submodule', text };
  });
}

function submodulePaths(directory: string): string[] {
  let settings: string;
  try {
    settings = nodeFs().readFileSync(nodePath().join(directory, '.gitmodules'), 'utf8');
  } catch {
    return [];
  }
  // Git quotes a path that contains the start of a comment.
  const lines = settings.matchAll(/^[ \t]*path[ \t]*=[ \t]*(?:"(.*)"|([^#;\r\n]*))/gim);
  return Array.from(lines, ([, quoted, plain = '']) => (quoted ?? plain.trim()).replaceAll(/\\(["\\])/g, '$1'));
}
