import { readFile, stat } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { withPoolThread } from '@skerry/node';

/** A static file of the console, ready to send. */
export interface ConsoleFile {
  readonly bytes: Buffer;
  readonly type: string;
}

const contentTypes: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  wasm: 'application/wasm',
};

/**
 * The directories that may contain the built console: the `console` package in this repository, or a directory next to
 * the bundled executable.
 */
const defaultDirectories = ['../../../../console/dist/page/', './console/', '../console/'];

/** Reads the console's static files, which are stored only in gzipped form. */
export class ConsoleFiles {
  readonly #candidates: readonly URL[];
  #directory: URL | null = null;

  constructor(from: readonly URL[] = defaultDirectories.map((directory) => new URL(directory, import.meta.url))) {
    this.#candidates = from;
  }

  /** Returns null if the file does not exist. With `compressed`, the bytes stay gzipped. */
  async read(name: string, { compressed }: { readonly compressed: boolean }): Promise<ConsoleFile | null> {
    // Accept only a plain file name, optionally under `assets/`, so that a request cannot leave the directory.
    const match = /^(?:assets\/)?[\w-]+(?:\.[\w-]+)*\.([a-z]+)$/.exec(name);
    const type = contentTypes[match?.[1] ?? ''];
    const folder = await this.#find();
    if (type === undefined || folder === null) return null;
    try {
      const bytes = await withPoolThread(() => readFile(new URL(`${name}.gz`, folder)));
      return { bytes: compressed ? bytes : gunzipSync(bytes), type };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw error;
    }
  }

  /**
   * Finds the console's directory. A failed search is not cached, because the console may be built while the node runs.
   */
  async #find(): Promise<URL | null> {
    if (this.#directory !== null) return this.#directory;
    for (const directory of this.#candidates) {
      if (await exists(new URL('index.html.gz', directory))) return (this.#directory = directory);
    }
    return null;
  }
}

async function exists(file: URL): Promise<boolean> {
  return stat(fileURLToPath(file)).then(
    () => true,
    () => false,
  );
}
