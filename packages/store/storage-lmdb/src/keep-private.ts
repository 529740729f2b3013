import { chmodSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

const folderMode = 0o700;
const fileMode = 0o600;
/** The permission bits for the group and for other users. */
const othersMask = 0o077;
/** The file system creates this directory in the root of a volume. */
const ofSystem = 'lost+found';

/**
 * Restricts a directory and its contents to their owner, because stored values can include passwords. A directory with
 * files that `isOwn` does not recognize may be a home directory or `/tmp`, so in that case only Skerry's files are
 * restricted. Returns a log message about what other users can still access, or null if they can access nothing.
 */
export function keepPrivate(folder: string, isOwn: (name: string) => boolean): string | null {
  const names = readdirSync(folder).filter((name) => name !== ofSystem);
  const own = names.filter(isOwn);
  const isShared = own.length < names.length;
  const paths = own.map((name) => join(folder, name));
  const open = (isShared ? paths : [folder, ...paths]).filter((path) => !close(path));
  if (open.length > 0) {
    return `other users of this machine can read ${open.join(', ')}, and this process cannot change the permissions; as the owner, run: chmod -R go= ${folder}`;
  }
  if (!isShared || (statSync(folder).mode & othersMask) === 0) return null;
  return `other users of this machine can list ${folder}; its permissions were not changed because it also contains other files. Use a dedicated data directory`;
}

/** Restricts `path` to its owner. Returns false if other users can still access it. */
function close(path: string): boolean {
  try {
    const stats = statSync(path);
    if ((stats.mode & othersMask) !== 0) chmodSync(path, stats.isDirectory() ? folderMode : fileMode);
    return true;
  } catch (error) {
    // The file may have been deleted meanwhile, such as the temporary lock file of another process.
    return (error as NodeJS.ErrnoException).code === 'ENOENT';
  }
}
