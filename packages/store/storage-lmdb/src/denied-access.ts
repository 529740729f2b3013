import { readdirSync, statSync, type Stats } from 'node:fs';
import { dirname, join } from 'node:path';
import { StorageOpenError } from './errors.ts';

/** The check of the database reports a denial as `CHECK_FAILED`. */
const denials: ReadonlySet<unknown> = new Set(['EACCES', 'EPERM', 'CHECK_FAILED']);
const read = 4;
const write = 2;
const search = 1;

/**
 * Turns a denied access to a data directory into an error that names the owner and the remedy. Returns any other error as it is.
 * `isOwnFile` selects the entries that the node needs.
 */
export function explainDenial(error: unknown, folder: string, isOwnFile: (name: string) => boolean): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'EROFS')
    return new StorageOpenError(
      'FOLDER_DENIED',
      `the data directory ${folder} is on a read-only file system. Mount a writable volume there, or set dataFolder to another directory`,
    );
  const [uid, gid] = [process.geteuid?.(), process.getegid?.()];
  if (!denials.has(code) || uid === undefined) return error;
  const obstacle = obstacleTo(folder, isOwnFile);
  if (obstacle === null) {
    if (code === 'CHECK_FAILED') return error;
    return new StorageOpenError(
      'FOLDER_DENIED',
      `user ${uid} cannot write the data directory ${folder} (${message}). Check its ACL and its SELinux label`,
    );
  }
  const { path, stats } = obstacle;
  const isParent = path.length < folder.length;
  const ownRemedy = stats.uid === uid ? `chmod -R u+rwX ${folder}` : `chown -R ${uid}:${gid} ${folder}`;
  const remedy = isParent
    ? `Let that user search ${path}, and create the directory as root: install -d -o ${uid} -g ${gid} -m 0700 ${folder}`
    : `As root, run: ${ownRemedy}`;
  const mode = (stats.mode & 0o777).toString(8);
  return new StorageOpenError(
    'FOLDER_DENIED',
    `user ${uid} cannot write the data directory ${folder}, because ${path === folder ? 'it' : path} belongs to user ${stats.uid} and has mode ${mode}. ${remedy}`,
  );
}

interface Entry {
  readonly path: string;
  readonly stats: Stats;
}

/** The directory, its nearest visible parent or the file whose mode keeps this process out. */
function obstacleTo(folder: string, isOwnFile: (name: string) => boolean): Entry | null {
  const nearest = nearestVisible(folder);
  if (!allows(nearest.stats, read | write | search)) return nearest;
  if (nearest.path !== folder) return null;
  const entries = namesIn(folder).flatMap((name) => (isOwnFile(name) ? [nearestVisible(join(folder, name))] : []));
  return entries.find(({ stats }) => stats.isFile() && !allows(stats, read | write)) ?? null;
}

function nearestVisible(path: string): Entry {
  try {
    return { path, stats: statSync(path) };
  } catch (error) {
    if (dirname(path) === path) throw error;
    return nearestVisible(dirname(path));
  }
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function allows({ uid, gid, mode }: Stats, wanted: number): boolean {
  const isInGroup = gid === process.getegid?.() || process.getgroups?.().includes(gid) === true;
  const shift = uid === process.geteuid?.() ? 6 : isInGroup ? 3 : 0;
  return ((mode >> shift) & wanted) === wanted;
}
