import { nodeCrypto, nodeFs, nodePath } from '../node-modules.ts';
import { git } from '../worktree/run-git.ts';
import { checkoutAround, relativePath } from '../worktree/work-tree.ts';
import { askGit, isShallow, outputOf, selfAndParents } from './git.ts';

/* Finds out whether the files of a checkout have ever held a stored value. */

export interface SoughtValue {
  readonly key: string;
  readonly value: Uint8Array;
  /** The files that could have supplied the key, relative to the manifest. They need not exist. */
  readonly sources: readonly string[];
  /** True if the value is that of a file whose key was pruned. The search then asks whether the history has touched that file. */
  readonly isPruned?: true;
}

export interface SearchResult {
  /** The keys whose values no searched commit has at one of their sources. */
  readonly neverHeld: readonly string[];
  /** The pruned keys whose files are only left over from the time before the prune. */
  readonly leftOver: readonly string[];
  /** The keys that would be in one of those lists, if the history were complete. */
  readonly undecided: readonly string[];
}

/** A file, in the checkout or submodule that has its history. */
interface Place {
  readonly root: string;
  readonly path: string;
}

/** Names of git objects, by path. */
type Blobs = Map<string, Set<string>>;

/** The searched commits of one checkout or submodule. */
interface History {
  /** The content of the merge bases, or null if the whole history is searched. */
  readonly atBases: Blobs | null;
  /** The content that later commits have given to the files. A deletion has a name of zeros. */
  readonly later: Blobs;
  readonly isShallow: boolean;
}

export interface SearchScope {
  /** The real paths of the checkout, and of the manifest's directory. */
  readonly root: string;
  readonly directory: string;
  /** The merge bases. Values from before them do not count, because the other history may have returned to one. */
  readonly bases: readonly string[];
}

/** This keeps a command line well below the limits of all systems. */
const pathsPerCall = 100;
/** Each value that git may have converted costs a process. */
const conversionsMax = 200;

export async function searchHistory(scope: SearchScope, sought: readonly SoughtValue[]): Promise<SearchResult> {
  const places = sought.map(({ sources }) =>
    sources.flatMap((one) => placeOf(nodePath().resolve(scope.directory, one))),
  );
  const histories = new Map<string, History>();
  for (const root of new Set(places.flat().map((place) => place.root))) {
    const paths = places.flat().flatMap((place) => (place.root === root ? place.path : []));
    histories.set(root, await readHistory(root, [...new Set(paths)], await basesIn(root, scope)));
  }
  const blobsAt = ({ root, path }: Place): string[] => {
    const { atBases, later } = histories.get(root) as History;
    return [...(atBases?.get(path) ?? []), ...(later.get(path) ?? [])];
  };
  let conversions = 0;
  const hasHeld = async (own: readonly Place[], value: Uint8Array): Promise<boolean> => {
    const [names, known] = [blobNames(value), own.filter((place) => blobsAt(place).length > 0)];
    if (known.some((place) => names.some((name) => blobsAt(place).includes(name)))) return true;
    // The stored value comes from a working tree, in which git may have converted newlines or run a filter.
    for (const place of known) {
      if (conversions++ >= conversionsMax) break;
      const { out } = await git(place.root, ['hash-object', '--stdin', `--path=${place.path}`], value);
      if (blobsAt(place).includes(out.trim())) return true;
    }
    return false;
  };
  const result = { neverHeld: [] as string[], leftOver: [] as string[], undecided: [] as string[] };
  for (const [at, { key, value, isPruned }] of sought.entries()) {
    const own = places[at] ?? [];
    const isHeld = await hasHeld(own, value);
    const isTouched = (): boolean => own.some(({ root, path }) => hasTouched(histories.get(root) as History, path));
    // A file whose content no commit has is a local edit.
    if (isPruned ? !isHeld || isTouched() : isHeld) continue;
    const isPartial = own.some(({ root }) => histories.get(root)?.isShallow);
    result[isPartial ? 'undecided' : isPruned ? 'leftOver' : 'neverHeld'].push(key);
  }
  return result;
}

/** Without a merge base, only a deletion shows that this history has had the prune too. */
function hasTouched({ atBases, later }: History, path: string): boolean {
  const names = [...(later.get(path) ?? [])];
  return names.some((name) => (atBases === null ? /^0+$/.test(name) : atBases.get(path)?.has(name) !== true));
}

/** In a submodule, these are the commits that the merge bases record for it, as far as the clone has them. */
async function basesIn(root: string, scope: SearchScope): Promise<readonly string[]> {
  if (root === scope.root) return scope.bases;
  const outer = checkoutAround(nodePath().dirname(root));
  if (outer === null || outer === root) return [];
  const bases: string[] = [];
  for (const base of await basesIn(outer, scope)) {
    const hash = (await askGit(outer, ['rev-parse', '--verify', `${base}:${relativePath(outer, root)}`]))?.trim();
    if (hash !== undefined && (await askGit(root, ['cat-file', '-e', `${hash}^{commit}`])) !== null) bases.push(hash);
  }
  return bases;
}

async function readHistory(root: string, paths: readonly string[], bases: readonly string[]): Promise<History> {
  const atBases: Blobs = new Map();
  for (const base of bases) {
    const out = await inBatches(paths, (limit) => outputFor(root, ['ls-tree', '-z', base, ...limit]));
    for (const [, name = '', path = ''] of out.matchAll(/\d+ blob ([0-9a-f]+)\t([^\0]+)\0/g)) add(atBases, path, name);
  }
  const later = await readBlobs(root, paths, bases);
  return { atBases: bases.length === 0 ? null : atBases, later, isShallow: await isShallow(root) };
}

/** Returns the keys whose values no file of the checkout's history has held. */
export async function searchAllFiles(root: string, sought: readonly Omit<SoughtValue, 'sources'>[]): Promise<string[]> {
  const held = new Set([...(await readBlobs(root, ['.'], [])).values()].flatMap((names) => [...names]));
  return sought.filter(({ value }) => !blobNames(value).some((name) => held.has(name))).map(({ key }) => key);
}

/** Follows symbolic links as far as the path exists. */
function placeOf(source: string): Place[] {
  const existing = [...selfAndParents(source)].find((one) => nodeFs().existsSync(one)) ?? source;
  const real = nodePath().join(nodeFs().realpathSync(existing), nodePath().relative(existing, source));
  const root = checkoutAround(real);
  return root === null ? [] : [{ root, path: relativePath(root, real) }];
}

/** The names of all objects that the paths have received after the bases, on any side of a merge. */
async function readBlobs(root: string, paths: readonly string[], bases: readonly string[]): Promise<Blobs> {
  const blobs: Blobs = new Map();
  // Unlike `git log`, these two commands ignore the user's settings for logs and diffs.
  const list = ['rev-list', '--full-history', 'HEAD', ...bases.map((base) => `^${base}`)];
  const compare = 'diff-tree --stdin --no-commit-id --raw -z -r --root -m --no-abbrev --no-renames'.split(' ');
  const out = await inBatches(paths, async (limit) =>
    outputFor(root, [...compare, ...limit], await outputFor(root, [...list, ...limit])),
  );
  for (const [, name = '', path = ''] of out.matchAll(/:\d+ \d+ [0-9a-f]+ ([0-9a-f]+) \w+\0([^\0]+)\0/g))
    add(blobs, path, name);
  return blobs;
}

/** Joins the outputs for all paths. `read` gets the arguments that limit a command to some of them. */
async function inBatches(paths: readonly string[], read: (limit: string[]) => Promise<string>): Promise<string> {
  let out = '';
  for (let at = 0; at < paths.length; at += pathsPerCall)
    out += await read(['--', ...paths.slice(at, at + pathsPerCall)]);
  return out;
}

async function outputFor(root: string, words: readonly string[], input?: string): Promise<string> {
  return outputOf(await git(root, ['--literal-pathspecs', ...words], input));
}

function add(blobs: Blobs, path: string, name: string): void {
  blobs.set(path, (blobs.get(path) ?? new Set<string>()).add(name));
}

/** The names of a value in both of git's object formats. */
function blobNames(value: Uint8Array): string[] {
  return ['sha1', 'sha256'].map((hash) =>
    nodeCrypto().createHash(hash).update(`blob ${value.length}\0`).update(value).digest('hex'),
  );
}
