import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';

/**
 * The operations that change the agent's files. Tests replace them to inject failures and crashes.
 *
 * Only `sync` waits for the device. The others are synchronous, because the thread pool would multiply their CPU time.
 */
export interface Disk {
  mkdir(path: string, mode: number): void;
  /** Creates a file that must not exist. */
  create(path: string, content: Uint8Array | string, mode: number): void;
  append(path: string, content: Uint8Array): void;
  link(existing: string, path: string): void;
  symlink(target: string, path: string): void;
  rename(from: string, to: string): void;
  chmod(path: string, mode: number): void;
  chgrp(path: string, gid: number): void;
  setMtime(path: string, seconds: number): void;
  unlink(path: string): void;
  rmdir(path: string): void;
  sync(path: string): Promise<void>;
}

export const systemDisk: Disk = {
  mkdir: (path, mode) => fs.mkdirSync(path, mode),
  create: (path, content, mode) => fs.writeFileSync(path, content, { flag: 'wx', mode }),
  append: (path, content) => fs.appendFileSync(path, content),
  link: fs.linkSync,
  symlink: fs.symlinkSync,
  rename: fs.renameSync,
  chmod: fs.chmodSync,
  chgrp: (path, gid) => fs.chownSync(path, -1, gid),
  setMtime: (path, seconds) => fs.lutimesSync(path, seconds, seconds),
  unlink: fs.unlinkSync,
  rmdir: fs.rmdirSync,
  sync,
};

const fsync = promisify(fs.fsync);
const nudgeIntervalMs = 1_000;

async function sync(path: string): Promise<void> {
  const descriptor = fs.openSync(path, 'r');
  // On rare occasions, a condition variable of glibc loses a wake-up, and the `fsync` then stays in the queue of an
  // idle thread pool. Any later call wakes the pool. An agent that waits here would make none, so this timer does.
  const nudge = setInterval(() => fs.access('/', () => {}), nudgeIntervalMs);
  try {
    await fsync(descriptor);
  } finally {
    clearInterval(nudge);
    fs.closeSync(descriptor);
  }
}

const itemsPerTurn = 256;
const noThrow = { throwIfNoEntry: false } as const;

/** Visits the items in slices, so that thousands of files do not delay health checks and lease renewals. */
export async function forEachInSlices<T>(items: Iterable<T>, visit: (item: T) => void): Promise<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % itemsPerTurn === 0) await nextTurn();
  }
}

export function isDiskFull(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOSPC' || code === 'EDQUOT';
}

/** Runs a step for which the caller has a fallback. Returns false instead of throwing if the disk is full. */
export function unlessDiskFull(step: () => void): boolean {
  try {
    step();
    return true;
  } catch (error) {
    if (isDiskFull(error)) return false;
    throw error;
  }
}

/** Returns null if the read fails for any reason, because the agent treats an unreadable entry like a missing one. */
function orNull<T>(read: () => T | undefined): T | null {
  try {
    return read() ?? null;
  } catch {
    return null;
  }
}

export function lstatOrNull(path: string): fs.Stats | null {
  return orNull(() => fs.lstatSync(path, noThrow));
}

export function statOrNull(path: string): fs.Stats | null {
  return orNull(() => fs.statSync(path, noThrow));
}

export function targetOrNull(path: string): string | null {
  return orNull(() => fs.readlinkSync(path));
}

/** Returns null unless the path is a regular file. Reading a named pipe would block the agent. */
export function contentOrNull(path: string, stats: fs.Stats | null = lstatOrNull(path)): Buffer | null {
  return stats?.isFile() === true ? orNull(() => fs.readFileSync(path)) : null;
}

export function namesIn(directory: string): string[] {
  return orNull(() => fs.readdirSync(directory)) ?? [];
}

/** Removes a file, a link, or a directory with its content. A missing path is not an error. */
export async function removeTree(disk: Disk, path: string): Promise<void> {
  const stats = lstatOrNull(path);
  if (stats === null) return;
  if (!stats.isDirectory()) return disk.unlink(path);
  if ((stats.mode & 0o700) !== 0o700) disk.chmod(path, 0o700);
  const directories: string[] = [];
  await forEachInSlices(fs.readdirSync(path, { withFileTypes: true }), (entry) => {
    if (entry.isDirectory()) directories.push(entry.name);
    else disk.unlink(join(path, entry.name));
  });
  for (const name of directories) await removeTree(disk, join(path, name));
  disk.rmdir(path);
}

/** Replaces a private file atomically, even across a crash. The change is durable once the caller has synced the directory. */
export async function replaceFile(
  disk: Disk,
  { path, draft }: { readonly path: string; readonly draft: string },
  content: Uint8Array | string,
): Promise<void> {
  await removeTree(disk, draft);
  disk.create(draft, content, 0o600);
  await disk.sync(draft);
  disk.rename(draft, path);
}

/** File systems take timestamps from a coarse clock. Some store only whole or even seconds. */
const tickMs = 20;
const wholeSecondsTickMs = 2_000;

/**
 * Returns a value that changes with any change of the entry, because no program can set the ctime. Returns null if the entry
 * changed so recently that another change could get the same ctime.
 */
export function fingerprintOf({ ino, size, ctimeMs, mtimeMs }: fs.Stats): Fingerprint | null {
  const uncertainMs = ctimeMs % 1_000 === 0 ? wholeSecondsTickMs : tickMs;
  return Math.abs(Date.now() - ctimeMs) < uncertainMs ? null : { ino, size, ctimeMs, mtimeMs };
}

export type Fingerprint = Pick<fs.Stats, 'ino' | 'size' | 'ctimeMs' | 'mtimeMs'>;

export function isUnchanged(before: Fingerprint | null | undefined, now: fs.Stats): boolean {
  return (
    before?.ctimeMs === now.ctimeMs &&
    before.ino === now.ino &&
    before.size === now.size &&
    before.mtimeMs === now.mtimeMs
  );
}
