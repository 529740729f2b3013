import { lstatSync, statSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import { lstatOrNull, type Disk } from './disk.ts';

export interface PermissionOptions {
  readonly fileMode: number;
  /** Patterns of the files that are executable. As in schemas, `*` matches within one segment and `**` matches anything. */
  readonly executable: readonly string[];
}

const setgid = 0o2000;

/** Creates files and directories with the configured modes, whatever the umask, and checks that they still have them. */
export class Permissions {
  readonly #disk: Disk;
  readonly #fileMode: number;
  readonly #directoryMode: number;
  readonly #executable: readonly RegExp[];
  /** The mode that the file system gave for each requested one. Some mounts ignore modes, which no repair could change. */
  readonly #granted = new Map<number, number>();
  /** The group that new entries inherit from a setgid directory, or null. */
  #gid: number | null = null;

  constructor(disk: Disk, { fileMode, executable }: PermissionOptions) {
    this.#disk = disk;
    this.#fileMode = fileMode;
    this.#directoryMode = 0o700 | withExecute(fileMode & 0o044);
    this.#executable = executable.map(compile);
  }

  /** `name` is the file's path within its version. */
  createFile(path: string, name: string, content: Uint8Array): void {
    const mode = this.#modeOf(name);
    this.#disk.create(path, content, mode);
    this.#grant(path, mode, mode);
  }

  createDirectory(path: string): void {
    this.#disk.mkdir(path, this.#directoryMode);
    this.#grant(path, this.#directoryMode, -this.#directoryMode);
  }

  /** Creates or corrects a directory that versions are written below. In a directory that version 0.4 wrote, these lack the setgid bit. */
  ensureDirectory(path: string): void {
    const existing = lstatOrNull(path);
    if (existing?.isDirectory() === false) this.#disk.unlink(path);
    if (existing?.isDirectory() === true) this.#grant(path, this.#directoryMode, -this.#directoryMode);
    else this.createDirectory(path);
    const parent = statSync(dirname(path));
    let stats = lstatSync(path);
    if ((parent.mode & setgid) !== 0 && ((stats.mode & setgid) === 0 || stats.gid !== parent.gid)) {
      try {
        this.#disk.chgrp(path, parent.gid);
        this.#disk.chmod(path, this.#directoryMode | setgid);
      } catch (error) {
        // Only a member of the parent's group may assign that group. Other users leave the directory as it is.
        if ((error as NodeJS.ErrnoException).code !== 'EPERM') throw error;
      }
      stats = lstatSync(path);
    }
    this.#gid = (stats.mode & setgid) === 0 ? null : stats.gid;
  }

  /**
   * Widens the mode of the state directory's parent, so that the users whom a wider `--mode` admits can enter it. The
   * parent is changed only if both directories have the same owner and mode, as they do if an agent created both.
   */
  widenParentOf(path: string): void {
    const [own, parent] = [lstatSync(path), statSync(dirname(path))];
    const wider = parent.mode | this.#directoryMode;
    if (parent.uid === own.uid && parent.mode === own.mode && wider !== parent.mode)
      this.#disk.chmod(dirname(path), wider & 0o7777);
  }

  fitsFile(name: string, { mode, gid }: Stats): boolean {
    const wanted = this.#modeOf(name);
    return (mode & 0o7777) === (this.#granted.get(wanted) ?? wanted) && gid === (this.#gid ?? gid);
  }

  fitsDirectory({ mode }: Stats): boolean {
    return (mode & 0o777) === (this.#granted.get(-this.#directoryMode) ?? this.#directoryMode);
  }

  #modeOf(name: string): number {
    return this.#executable.some((pattern) => pattern.test(name)) ? withExecute(this.#fileMode) : this.#fileMode;
  }

  /** `key` is negative for a directory, because a mount can force different modes on files and directories. */
  #grant(path: string, mode: number, key: number): void {
    let actual = lstatSync(path).mode;
    if ((actual & 0o777) !== mode) {
      this.#disk.chmod(path, mode | (actual & setgid));
      actual = lstatSync(path).mode;
    }
    this.#granted.set(key, actual & 0o777);
  }
}

/** A class of users that may read may also execute a file, or enter a directory. */
function withExecute(mode: number): number {
  return mode | ((mode & 0o444) >> 2);
}

function compile(pattern: string): RegExp {
  const source = pattern.replace(/\*+|[\\^$.+?()[\]{}|]/g, (token) => {
    if (token.startsWith('*')) return token === '*' ? '[^/]*' : '.*';
    return `\\${token}`;
  });
  return new RegExp(`^${source}$`, 's');
}
