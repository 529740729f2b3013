import { createHash } from 'node:crypto';
import { appendFileSync, lstatSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CliError } from '@skerry/processes';
import { manifestName } from '../../shared/files/directory-walk.ts';
import { cannotWrite } from '../../shared/base/output-file.ts';

/** One line of the manifest. A directory's `sha256` is empty, and its `path` ends in a slash. */
interface Entry {
  readonly prefix: string;
  readonly path: string;
  readonly sha256: string;
}

/**
 * The files and directories that `kv export --sync` has written for one prefix. A line is appended before each write, so an
 * export that is killed forgets nothing. A file belongs to the export only while it has content that the export wrote.
 */
export class SyncManifest {
  readonly #file: string;
  readonly #prefix: string;
  /** The hashes by path. A path has several after an interrupted export. */
  readonly #own = new Map<string, Set<string>>();
  /** Written by exports of other prefixes into the same directory. */
  readonly #others: Entry[] = [];

  constructor(directory: string, prefix: string) {
    this.#file = join(directory, manifestName);
    this.#prefix = prefix;
    for (const entry of readEntries(this.#file)) {
      if (entry.prefix === prefix) this.#own.set(entry.path, new Set(this.#own.get(entry.path)).add(entry.sha256));
      else this.#others.push(entry);
    }
    // This drops a partial last line before anything is appended to it.
    this.save();
  }

  get paths(): readonly string[] {
    return [...this.#own.keys()];
  }

  wrote(path: string, content: Uint8Array): boolean {
    return this.#own.get(path)?.has(hashOf(content)) === true;
  }

  /** Call this before writing. `content` is null for a directory. */
  record(path: string, content: Uint8Array | null): void {
    const sha256 = content === null ? '' : hashOf(content);
    this.#write(() => appendFileSync(this.#file, lineOf({ prefix: this.#prefix, path, sha256 })));
    this.#own.set(path, new Set(this.#own.get(path)).add(sha256));
  }

  /** Forgets the earlier contents of a file whose current content is `content`. */
  confirm(path: string, content: Uint8Array): void {
    this.#own.set(path, new Set([hashOf(content)]));
  }

  forget(path: string): void {
    this.#own.delete(path);
  }

  save(): void {
    const prefix = this.#prefix;
    const own = [...this.#own].flatMap(([path, hashes]) => [...hashes].map((sha256) => ({ prefix, path, sha256 })));
    const temporary = `${this.#file}.tmp`;
    this.#write(() => {
      rmSync(temporary, { force: true });
      writeFileSync(temporary, [...this.#others, ...own].map(lineOf).join(''), { flag: 'wx', mode: 0o600 });
      renameSync(temporary, this.#file);
    });
  }

  #write(write: () => void): void {
    try {
      write();
    } catch (error) {
      throw cannotWrite(this.#file, error);
    }
  }
}

function readEntries(file: string): Entry[] {
  if (lstatSync(file, { throwIfNoEntry: false }) === undefined) return [];
  try {
    return readFileSync(file, 'utf8').split('\n').slice(0, -1).map(parseEntry);
  } catch (error) {
    throw new CliError(
      `cannot read ${file}: ${(error as Error).message}. Delete it, then run the export again with --overwrite`,
    );
  }
}

function parseEntry(line: string): Entry {
  const { prefix, path, sha256 } = JSON.parse(line) as Partial<Record<keyof Entry, unknown>>;
  if (typeof prefix === 'string' && typeof path === 'string' && typeof sha256 === 'string')
    return { prefix, path, sha256 };
  throw new Error('a line lacks "prefix", "path" or "sha256"');
}

function lineOf(entry: Entry): string {
  return `${JSON.stringify(entry)}\n`;
}

function hashOf(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
