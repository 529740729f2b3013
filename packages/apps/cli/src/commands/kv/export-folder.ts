import { mkdirSync, realpathSync } from 'node:fs';
import { lstat, readFile, realpath, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { pathProblem } from '@skerry/base';
import { CliError } from '@skerry/processes';
import type { ListPage } from '../../shared/cluster/results.ts';
import { isManifestPath } from '../../shared/files/directory-walk.ts';
import { jsonText } from '../../shared/base/json.ts';
import { cannotWrite } from '../../shared/base/output-file.ts';
import { shownJson, shownText, type Shown } from '../../shared/output/shown.ts';
import type { TransferReport, Skipped } from '../../shared/files/report.ts';
import { SyncManifest } from './sync-manifest.ts';

/** Only the owner has access, because stored values often include passwords. */
const fileMode = 0o600;
const folderMode = 0o700;

interface ExportOptions {
  readonly overwrite: boolean;
  /** With `--sync`, the exported prefix. Otherwise null. */
  readonly syncPrefix: string | null;
  readonly copy: TransferReport;
}

type Problem = Omit<Skipped, 'name'>;

/** Exports to a directory: one file for each key that is a valid relative path. */
export class ExportFolder {
  readonly #folder: string;
  readonly #overwrite: boolean;
  readonly #copy: TransferReport;
  /** Directories that exist and are verified to be inside the export directory. */
  readonly #known = new Set<string>();
  readonly #root: string;
  readonly #manifest: SyncManifest | null;
  /** The number of exported values that are not registers. `kv import` would turn them into registers. */
  typed = 0;

  constructor(folder: string, { overwrite, syncPrefix, copy }: ExportOptions) {
    this.#folder = folder;
    this.#overwrite = overwrite;
    this.#copy = copy;
    try {
      mkdirSync(folder, { recursive: true, mode: folderMode });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw cannotWrite(folder, error);
      throw new CliError(`${folder} is a file, but this export needs a directory; use --format jsonl to write a file`);
    }
    this.#root = realpathSync(folder);
    this.#manifest = syncPrefix === null ? null : new SyncManifest(folder, syncPrefix);
  }

  /** Removes the files that an earlier `--sync` wrote and that are not in `wanted`, then its empty directories. */
  async removeStale(wanted: ReadonlySet<string>): Promise<void> {
    const manifest = this.#manifest;
    if (manifest === null) return;
    // In this order, a directory follows its content.
    for (const path of manifest.paths.toSorted().toReversed()) {
      if (wanted.has(path) && !path.endsWith('/')) continue;
      try {
        if (await this.#remove(path, manifest)) manifest.forget(path);
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code === 'ENOENT' || code === 'ENOTDIR') manifest.forget(path);
        else if (code !== 'ENOTEMPTY') this.#copy.skip({ name: path, reason: `cannot remove it: ${message}` });
      }
    }
  }

  /** Returns false if the path stays in the manifest. */
  async #remove(path: string, manifest: SyncManifest): Promise<boolean> {
    const bare = path.replace(/\/$/, '');
    const target = join(this.#folder, bare);
    if (pathProblem(bare) !== null || !this.#contains(await realpath(dirname(target)))) return true;
    if (bare !== path) return rmdir(target).then(() => true);
    const content = await regularContent(target);
    if (content === null) return true;
    if (!manifest.wrote(path, content)) {
      this.#copy.skip({ name: path, reason: 'its key was deleted, but the file was edited; remove it yourself' });
      return false;
    }
    await rm(target);
    this.#copy.removed = (this.#copy.removed ?? 0) + 1;
    return true;
  }

  finish(): void {
    this.#manifest?.save();
  }

  /** `path` is the key without its prefix. */
  async write(path: string, { key, value, view }: ListPage['entries'][number]): Promise<void> {
    const content = value ?? (view === undefined ? null : await contentOf(view));
    if (content === null) return;
    const problem =
      typeof content === 'string'
        ? { reason: content }
        : (reasonOf(pathProblem(path)) ?? (await this.#write(path, content)));
    if (problem !== null) return this.#copy.skip({ name: key, ...problem });
    this.#copy.copied(content.length);
    if (view !== undefined) this.typed++;
  }

  /** Returns null if the file was written, or else the reason for skipping it. */
  async #write(path: string, value: Uint8Array): Promise<Problem | null> {
    if (this.#manifest !== null && isManifestPath(path)) return { reason: '--sync uses this file name' };
    const target = join(this.#folder, path);
    try {
      if (!this.#makeFolder(dirname(target)))
        return { reason: 'a symbolic link in its path points outside the directory' };
    } catch (error) {
      return { reason: writeProblem(error, 'another key is a file in its path') };
    }
    try {
      if (this.#manifest !== null) return await this.#sync(path, value, this.#manifest);
      await (this.#overwrite ? this.#replace(target, value) : writeNew(target, value));
      return null;
    } catch (error) {
      const reason = writeProblem(error, 'the file already exists (use --overwrite)');
      const isSame = (error as NodeJS.ErrnoException).code === 'EEXIST' && (await holds(target, value));
      return isSame ? { reason, harmless: true } : { reason };
    }
  }

  /** Leaves an unchanged file untouched, so that programs that watch the directory do not reload. */
  async #sync(path: string, value: Uint8Array, manifest: SyncManifest): Promise<Problem | null> {
    const target = join(this.#folder, path);
    const exists = (await lstat(target).catch(() => null)) !== null;
    const content = exists ? await regularContent(target) : null;
    const isOwn = content !== null && manifest.wrote(path, content);
    const isSame = content !== null && Buffer.compare(content, value) === 0;
    if (exists && !isOwn && !this.#overwrite)
      return { reason: 'the file was edited, or not written by --sync (use --overwrite)', harmless: isSame };
    if (!isOwn || !isSame) {
      manifest.record(path, value);
      await this.#replace(target, value);
    }
    manifest.confirm(path, value);
    return null;
  }

  #makeFolder(path: string): boolean {
    if (this.#known.has(path)) return true;
    const first = mkdirSync(path, { recursive: true, mode: folderMode });
    if (!this.#contains(realpathSync(path))) return false;
    if (first !== undefined) {
      for (let made = resolve(path); made.length >= resolve(first).length; made = dirname(made))
        this.#manifest?.record(`${relative(this.#folder, made)}/`, null);
    }
    this.#known.add(path);
    return true;
  }

  #contains(realPath: string): boolean {
    const way = relative(this.#root, realPath);
    return way !== '..' && !way.startsWith(`..${sep}`);
  }

  /**
   * Replaces a file atomically, so that no reader sees a partial file, and a symbolic link is replaced instead of
   * followed.
   */
  async #replace(target: string, value: Uint8Array): Promise<void> {
    const beside = join(this.#folder, `.skerry-export-${process.pid}`);
    try {
      await writeNew(beside, value);
      await rename(beside, target);
    } catch (error) {
      await rm(beside, { force: true });
      throw error;
    }
  }
}

async function writeNew(path: string, value: Uint8Array): Promise<void> {
  try {
    await writeFile(path, value, { flag: 'wx', mode: fileMode });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'ENOSPC' && code !== 'EDQUOT' && code !== 'EIO') throw error;
    await rm(path, { force: true });
    throw new CliError(`cannot continue the export: ${message}`);
  }
}

/** Returns null for a symbolic link, a directory or a special file. */
async function regularContent(path: string): Promise<Uint8Array | null> {
  return (await lstat(path)).isFile() ? readFile(path) : null;
}

async function holds(path: string, value: Uint8Array): Promise<boolean> {
  try {
    return Buffer.compare(await readFile(path), value) === 0;
  } catch {
    return false;
  }
}

/** Returns the file content for a value, or an error message as a string. */
async function contentOf(view: Shown): Promise<Uint8Array | string> {
  try {
    if (view.type === 'counter' || view.type === 'flag') return Buffer.from(`${await shownText(view)}\n`);
    const { type: _, ...content } = (await shownJson(view)) as { type: string };
    const [only] = Object.values(content);
    return Buffer.from(`${jsonText(only, 2)}\n`);
  } catch (error) {
    return (error as Error).message;
  }
}

function reasonOf(problem: string | null): { readonly reason: string } | null {
  return problem === null ? null : { reason: problem };
}

function writeProblem(error: unknown, exists: string): string {
  if (error instanceof CliError) throw error;
  const { code, message } = error as NodeJS.ErrnoException;
  switch (code) {
    case 'EEXIST':
      return exists;
    case 'EISDIR':
    case 'ENOTDIR':
    case 'ENOTEMPTY':
      return 'its path conflicts with another key';
    case 'ENAMETOOLONG':
      return 'its name is too long for a file';
    case undefined:
    default:
      return message;
  }
}
