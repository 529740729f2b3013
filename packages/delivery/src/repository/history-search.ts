import { nodeCrypto, nodeFs, nodePath } from '../node-modules.ts';
import { checkoutAround } from '../worktree/work-tree.ts';
import { git, isShallow, outputOf, selfAndParents } from './git.ts';

/* Finds out whether the files of a checkout have ever held a stored value. */

export interface SoughtValue {
  readonly key: string;
  readonly value: Uint8Array;
  /** The files that could have supplied the key, relative to the manifest. They need not exist. */
  readonly sources: readonly string[];
}

export interface SearchResult {
  /** The keys whose values no commit of the history has at one of their sources. */
  readonly neverHeld: readonly string[];
  /** The keys whose values were not found in a history that is incomplete. */
  readonly undecided: readonly string[];
}

/** A file, in the checkout or submodule that has its history. */
interface Place {
  readonly root: string;
  readonly path: string;
}

/** This keeps a command line well below the limits of all systems. */
const pathsPerCall = 100;
/** Each value that git may have converted costs a process. */
const conversionsMax = 200;

/** `directory` is the real path of the manifest's directory. */
export async function searchHistory(directory: string, sought: readonly SoughtValue[]): Promise<SearchResult> {
  const places = sought.map(({ sources }) => sources.flatMap((one) => placeOf(nodePath().resolve(directory, one))));
  const histories = new Map<string, { readonly blobs: Map<string, Set<string>>; readonly isShallow: boolean }>();
  for (const root of new Set(places.flat().map((place) => place.root))) {
    const paths = places.flat().flatMap((place) => (place.root === root ? place.path : []));
    histories.set(root, { blobs: await readBlobs(root, [...new Set(paths)]), isShallow: await isShallow(root) });
  }
  const blobsAt = ({ root, path }: Place): ReadonlySet<string> => histories.get(root)?.blobs.get(path) ?? new Set();
  let conversions = 0;
  const hasHeld = async (known: readonly Place[], value: Uint8Array): Promise<boolean> => {
    const names = blobNames(value);
    if (known.some((place) => names.some((name) => blobsAt(place).has(name)))) return true;
    // The stored value comes from a working tree, in which git may have converted newlines or run a filter.
    for (const place of known) {
      if (conversions++ >= conversionsMax) break;
      const { out } = await git(place.root, ['hash-object', '--stdin', `--path=${place.path}`], value);
      if (blobsAt(place).has(out.trim())) return true;
    }
    return false;
  };
  const result = { neverHeld: [] as string[], undecided: [] as string[] };
  for (const [at, { key, value }] of sought.entries()) {
    const own = places[at] ?? [];
    if (
      await hasHeld(
        own.filter((place) => blobsAt(place).size > 0),
        value,
      )
    )
      continue;
    result[own.some(({ root }) => histories.get(root)?.isShallow) ? 'undecided' : 'neverHeld'].push(key);
  }
  return result;
}

/** Returns the keys whose values no file of the checkout's history has held. */
export async function searchAllFiles(root: string, sought: readonly Omit<SoughtValue, 'sources'>[]): Promise<string[]> {
  const held = new Set([...(await readBlobs(root, ['.'])).values()].flatMap((names) => [...names]));
  return sought.filter(({ value }) => !blobNames(value).some((name) => held.has(name))).map(({ key }) => key);
}

/** Follows symbolic links as far as the path exists. */
function placeOf(source: string): Place[] {
  const existing = [...selfAndParents(source)].find((one) => nodeFs().existsSync(one)) ?? source;
  const real = nodePath().join(nodeFs().realpathSync(existing), nodePath().relative(existing, source));
  const root = checkoutAround(real);
  return root === null ? [] : [{ root, path: nodePath().relative(root, real).replaceAll(nodePath().sep, '/') }];
}

/** The names of all objects that the paths have held, on any side of a merge. */
async function readBlobs(root: string, paths: readonly string[]): Promise<Map<string, Set<string>>> {
  const blobs = new Map<string, Set<string>>();
  const log =
    '--literal-pathspecs log --format= --raw -z --root -m --full-history --no-abbrev --no-renames --no-follow';
  for (let at = 0; at < paths.length; at += pathsPerCall) {
    const words = [...log.split(' '), '--no-show-signature', 'HEAD', '--', ...paths.slice(at, at + pathsPerCall)];
    const out = outputOf(await git(root, words));
    for (const [, name = '', path = ''] of out.matchAll(/:\d+ \d+ [0-9a-f]+ ([0-9a-f]+) \w+\0([^\0]+)\0/g))
      blobs.set(path, (blobs.get(path) ?? new Set<string>()).add(name));
  }
  return blobs;
}

/** The names of a value in both of git's object formats. */
function blobNames(value: Uint8Array): string[] {
  return ['sha1', 'sha256'].map((hash) =>
    nodeCrypto().createHash(hash).update(`blob ${value.length}\0`).update(value).digest('hex'),
  );
}
