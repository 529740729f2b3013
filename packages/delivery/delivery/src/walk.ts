import type { Dirent, Stats } from 'node:fs';
import { readProblem, utf8Decode, utf8Length } from '@skerry/base';
import { DeliveryError } from './errors.ts';
import { nodeFs, nodePath } from './node-modules.ts';

/** A file or key that was not copied. */
export interface Skipped {
  /** Its path or key. */
  readonly name: string;
  readonly reason: string;
  /** The reason without the numbers of this case, for grouping. The default is `reason`. */
  readonly kind?: string;
  /** True if no data is lost by skipping it. The default is false. */
  readonly harmless?: boolean;
}

/** The file in which `kv export --sync` lists the files that it wrote. */
export const manifestName = '.skerry-sync';

export function isManifestPath(path: string): boolean {
  return path === manifestName || path === `${manifestName}.tmp`;
}

/** A file in the directory tree, and the key to which it maps. */
export interface FoundFile {
  /** The path to display, which starts with the directory as the caller gave it. */
  readonly name: string;
  /** The path to read. For a symbolic link, it is the link's target. */
  readonly path: string;
  readonly key: string;
}

/** One result of a walk: a file, an entry that cannot be used (`skipped`), or an excluded entry (`leftOut`). */
export type Found = { readonly file: FoundFile } | { readonly skipped: Skipped } | { readonly leftOut: Skipped };

export interface LinkedDirectory {
  /** The link's path below the walked directory, with a final slash. */
  readonly base: string;
  /** The real path of its target. */
  readonly path: string;
}

export interface WalkOptions {
  /** The text that precedes the path of each file in its key. */
  readonly prefix: string;
  /**
   * Whether to exclude a path, which is relative to the walked directory. The path of a subdirectory ends in a slash.
   */
  readonly isExcluded: (path: string) => boolean;
  /** True to include version control directories, such as `.git`. */
  readonly withHistory: boolean;
  /** The real path of a repository around the directory. Links may then lead anywhere inside it. */
  readonly repository?: string | undefined;
  /** Called for each symbolic link that the walk follows into a directory. */
  readonly onLink?: ((link: LinkedDirectory) => void) | undefined;
}

const keyBytesMax = 1_024;
/** Version control directories hold every earlier version of the files, and often a password for the remote repository. */
const historyNames: ReadonlySet<string> = new Set(['.git', '.hg', '.svn']);
const historyReason = 'version control data (use --with-history to include it)';
/** Kubernetes mounts a ConfigMap as links, `mode -> ..data/mode`, `..data -> ..2026_12_22`, to change all of it at once. */
const mountLink = '..data';

export function isHistoryName(name: string): boolean {
  return historyNames.has(name);
}

/**
 * Finds the files below `folder`, in order of their names. Links are followed as long as they stay within it. Throws if `folder`
 * itself cannot be read.
 */
export function* walkFolder(folder: string, options: WalkOptions): Generator<Found> {
  requireFolder(folder);
  const path = nodeFs().realpathSync(folder);
  yield* visit({ folder, root: options.repository ?? path, options }, { name: '', path, above: [path], linked: false });
}

interface Walk {
  readonly folder: string;
  /** The real path that links must not leave. */
  readonly root: string;
  readonly options: WalkOptions;
}

interface Place {
  /** The path relative to the walked directory. It is '' or ends in a slash. */
  readonly name: string;
  readonly path: string;
  /** The real paths of the directories through which this one was reached, including its own. */
  readonly above: readonly string[];
  /** True if one of the directories in `above` was reached through a symbolic link. */
  readonly linked: boolean;
}

function* visit(walk: Walk, place: Place): Generator<Found> {
  const { folder } = walk;
  let entries: Dirent<Buffer>[];
  try {
    entries = readFolder(place.path);
  } catch (error) {
    yield { skipped: { name: nodePath().join(folder, place.name), reason: readProblem(error) } };
    return;
  }
  const isMount = entries.some((entry) => entry.isSymbolicLink() && entry.name.toString('latin1') === mountLink);
  for (const entry of entries) {
    const name = utf8Decode(entry.name);
    if (name === null) {
      const shown = nodePath().join(folder, place.name, entry.name.toString('latin1'));
      yield { skipped: { name: shown, reason: 'its name is not UTF-8' } };
    } else if (isManifestPath(name)) continue;
    else if (!isMount || !name.startsWith('..')) yield* visitEntry(walk, place, { entry, name });
  }
}

function* visitEntry(
  walk: Walk,
  place: Place,
  { entry, name }: { readonly entry: Dirent<Buffer>; readonly name: string },
): Generator<Found> {
  const { folder, options } = walk;
  const below = `${place.name}${name}`;
  const shown = nodePath().join(folder, below);
  const target = entry.isSymbolicLink()
    ? targetOf(walk, nodePath().join(place.path, name))
    : { path: nodePath().join(place.path, name), kind: entry };
  if ('reason' in target) {
    yield options.isExcluded(below) ? { leftOut: excluded(shown) } : { skipped: { name: shown, ...target } };
    return;
  }
  const { path, kind } = target;
  // A symbolic link that leads into a version control directory is left out too.
  if (!options.withHistory && nodePath().relative(walk.root, path).split(nodePath().sep).some(isHistoryName)) {
    yield { leftOut: { name: shown, reason: historyReason } };
    return;
  }
  if (options.isExcluded(kind.isDirectory() ? `${below}/` : below)) yield { leftOut: excluded(shown) };
  else if (kind.isDirectory()) {
    const linked = entry.isSymbolicLink();
    const reason = linked ? whyNotInto(place, path) : null;
    if (linked && reason === null) options.onLink?.({ base: `${below}/`, path });
    // This is harmless, because the walk finds the directory's files under their real path.
    if (reason !== null) yield { skipped: { name: shown, reason, harmless: true } };
    else yield* visit(walk, { name: `${below}/`, path, above: [...place.above, path], linked: place.linked || linked });
  } else if (!kind.isFile())
    yield { skipped: { name: shown, reason: `not a regular file (${kindOf(kind)})`, harmless: true } };
  else {
    const key = `${options.prefix}${below}`;
    const keyBytes = utf8Length(key);
    if (keyBytes <= keyBytesMax) yield { file: { name: shown, path, key } };
    else {
      const reason = `its key would be longer than ${keyBytesMax} bytes`;
      yield { skipped: { name: shown, reason: `${reason} (${keyBytes})`, kind: reason } };
    }
  }
}

/**
 * Returns why a link to a directory is not followed, or null if it is. A path may contain only one such link. Otherwise
 * packages that link to each other (`node_modules`) would be found once for every route through them.
 */
function whyNotInto({ above, linked }: Place, path: string): string | null {
  if (above.includes(path)) return 'a symbolic link to one of its parent directories';
  return linked ? 'a symbolic link to a directory, inside another linked directory' : null;
}

/**
 * Returns the final target of a symbolic link, or why the link is not followed. Skipping a link that does not resolve
 * to a file in the walked directory is harmless, because it represents none of that directory's data.
 */
function targetOf(
  { root, options }: Walk,
  link: string,
): { readonly path: string; readonly kind: Stats } | Omit<Skipped, 'name'> {
  try {
    const path = nodeFs().realpathSync(link);
    const way = nodePath().relative(root, path);
    if (way === '..' || way.startsWith(`..${nodePath().sep}`))
      return {
        reason: `a symbolic link that points outside the ${options.repository === undefined ? 'directory' : 'repository'}`,
        harmless: true,
      };
    return { path, kind: nodeFs().statSync(path) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ELOOP') return { reason: 'a symbolic link loop', harmless: true };
    return code === 'ENOENT' ? { reason: 'a broken symbolic link', harmless: true } : { reason: readProblem(error) };
  }
}

function excluded(name: string): Skipped {
  return { name, reason: '--exclude' };
}

/** Names as bytes, since a name on disk need not be text. */
function readFolder(path: string): Dirent<Buffer>[] {
  return nodeFs()
    .readdirSync(path, { withFileTypes: true, encoding: 'buffer' })
    .sort((a, b) => Buffer.compare(a.name, b.name));
}

function requireFolder(folder: string): void {
  try {
    if (nodeFs().statSync(folder).isDirectory()) return;
  } catch (error) {
    throw new DeliveryError('BAD_DIRECTORY', `cannot read ${folder}: ${readProblem(error)}`);
  }
  throw new DeliveryError('BAD_DIRECTORY', `${folder} is not a directory`);
}

function kindOf(entry: Pick<Stats, 'isSocket' | 'isFIFO'>): string {
  if (entry.isSocket()) return 'a socket';
  return entry.isFIFO() ? 'a pipe' : 'a device';
}
