import { isAscii } from 'node:buffer';
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

interface Part {
  readonly file: string;
  /** The checksum of the source. V8 itself checks only the source's length. */
  readonly sourceCrc: number;
  readonly bytes: number;
}

interface Header {
  readonly parts: readonly Part[];
  readonly crc: number;
}

interface Compiled {
  readonly sourceCrc: number;
  readonly code: Uint8Array;
}

interface Loaded {
  readonly script: Script;
  readonly sourceCrc: number;
}

type ModuleFunction = (
  exports: unknown,
  require: NodeJS.Require,
  module: { exports: unknown },
  file: string,
  folder: string,
) => void;

/**
 * Loads the CommonJS files of a bundle, and caches V8's compiled code for the next start. Reading the cache takes a
 * fifth of the time of compiling. Node offers this as `module.enableCompileCache`, but only from version 22.1, not in
 * 20.
 *
 * Cached code is trusted like the bundle, so it is stored next to the bundle, or in the user's own cache directory if
 * that location is not writable. The source is compiled again if the cache is corrupt, or was made by another version
 * of Node or from another source.
 */
export class CompiledCode {
  readonly #folder: string;
  readonly #files: readonly string[];
  readonly #require: NodeJS.Require;
  readonly #modules = new Map<string, { exports: unknown }>();
  readonly #loaded = new Map<string, Loaded>();
  /** The code of the files that are not loaded yet. V8 copies it, so the cache file's bytes are released with the last entry. */
  readonly #cached: Map<string, Compiled>;
  readonly #flagsTag = cachedDataVersionTag();
  #isComplete = true;

  /**
   * `purpose` names the command: each command has its own cache file with the functions that it uses. `folders` lists
   * the cache directories in order of preference.
   */
  constructor(folder: string, purpose: string, folders: readonly string[]) {
    this.#folder = folder;
    const name = `${purpose}-${runtimeTag()}`;
    this.#files = folders.map((each) => join(each, name));
    this.#require = createRequire(join(folder, 'index.cjs'));
    this.#cached = this.#files.reduce<Map<string, Compiled>>(
      (found, file) => (found.size > 0 ? found : readCompiled(file)),
      new Map(),
    );
  }

  /** Loads a file of the bundle and returns its exports. */
  load(name: string): unknown {
    const before = this.#modules.get(name);
    if (before !== undefined) return before.exports;
    const module = { exports: {} as unknown };
    this.#modules.set(name, module);
    const file = join(this.#folder, name);
    const bytes = readFileSync(file);
    const sourceCrc = crc32(bytes);
    const known = this.#cached.get(name);
    this.#cached.delete(name);
    const script = new Script(moduleFunctionOf(bytes), {
      filename: file,
      ...(known?.sourceCrc === sourceCrc ? { cachedData: known.code } : {}),
    });
    if (script.cachedDataRejected !== false) this.#isComplete = false;
    this.#loaded.set(name, { script, sourceCrc });
    const run = script.runInThisContext() as ModuleFunction;
    run(module.exports, this.#requireOf(), module, file, this.#folder);
    return module.exports;
  }

  /**
   * Saves the code of all functions that ran, if any file had to be compiled from source. Does nothing if no cache
   * directory is writable, or while V8's flags differ from those of the start, because the next start would reject that code.
   */
  saveCache(): void {
    if (this.#isComplete || cachedDataVersionTag() !== this.#flagsTag) return;
    for (const file of this.#files) {
      const fresh = `${file}.${process.pid}`;
      try {
        mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
        // Check that the directory is writable first, because serializing the compiled code is slower.
        writeFileSync(fresh, '', { flag: 'wx', mode: 0o600 });
      } catch {
        continue;
      }
      try {
        writeFileSync(fresh, this.#serialize());
        renameSync(fresh, file);
        return;
      } catch {
        rmSync(fresh, { force: true });
      }
    }
  }

  #requireOf(): NodeJS.Require {
    const load = (name: string): unknown => (name.startsWith('./') ? this.load(basename(name)) : this.#require(name));
    return Object.assign(load, this.#require);
  }

  #serialize(): Buffer {
    const codes: Uint8Array[] = [];
    const parts: Part[] = [];
    for (const [file, { script, sourceCrc }] of this.#loaded) {
      const code = script.createCachedData();
      codes.push(code);
      parts.push({ file, sourceCrc, bytes: code.length });
    }
    const body = Buffer.concat(codes);
    return Buffer.concat([Buffer.from(`${JSON.stringify({ parts, crc: crc32(body) } satisfies Header)}\n`), body]);
  }
}

/**
 * V8's tag covers its version, its flags and the CPU, but not the patches and build options of Node.js. For example, 20.19.0 and
 * 20.20.2 have the same tag, and the second crashes on the code of the first.
 */
function runtimeTag(): string {
  return crc32(JSON.stringify([cachedDataVersionTag(), process.versions, process.config])).toString(36);
}

/** The bundle is ASCII. Node keeps a long Latin-1 string outside the heap, with one byte per character and without decoding it. */
function moduleFunctionOf(source: Buffer): string {
  const head = Buffer.from('(function (exports, require, module, __filename, __dirname) {');
  return Buffer.concat([head, source, Buffer.from('\n})')]).toString(isAscii(source) ? 'latin1' : 'utf8');
}

/**
 * Returns an empty map if the cache file is missing or corrupt, for example after a power failure. V8 would crash on
 * corrupt code.
 */
function readCompiled(file: string): Map<string, Compiled> {
  const found = new Map<string, Compiled>();
  try {
    const bytes = readFileSync(file);
    const end = bytes.indexOf('\n');
    const { parts, crc } = JSON.parse(bytes.toString('utf8', 0, end)) as Header;
    const body = bytes.subarray(end + 1);
    if (crc32(body) !== crc) return found;
    let at = 0;
    for (const part of parts) {
      found.set(part.file, { sourceCrc: part.sourceCrc, code: body.subarray(at, at + part.bytes) });
      at += part.bytes;
    }
  } catch {
    found.clear();
  }
  return found;
}
