import type { Client } from '@skerry/client';
import { listKeys } from '../../io/keys.ts';
import { Store } from '../../io/store.ts';
import { type Child, childrenOf } from '../../model/folders.ts';
import { whyOf } from '../../parts/asked.ts';

/** The number of children loaded at first, and with each "more". */
const childrenAtOnce = 50;

/** The children of a directory that have been loaded so far. */
export interface Folder {
  readonly children: readonly Child[];
  /** The key after which the next page starts, or null if there is none. */
  readonly next: string | null;
  readonly problem: string | null;
}

/** The key tree: the directories that have been opened, by prefix. The root is ''. */
export class TreeModel {
  readonly folders: Store<ReadonlyMap<string, Folder>> = new Store(new Map());
  readonly #database: () => Promise<Client>;
  readonly #loading = new Set<string>();

  constructor(database: () => Promise<Client>) {
    this.#database = database;
    void this.load('');
  }

  /** Loads the first children of a directory, unless they are already loaded. */
  async load(path: string): Promise<void> {
    if (!this.folders.value.has(path)) await this.#extend(path, { children: [], next: null, problem: null });
  }

  async more(path: string): Promise<void> {
    const folder = this.folders.value.get(path);
    if (folder !== undefined) await this.#extend(path, folder);
  }

  /** Collapses the tree to its root, and reloads the root. */
  async restart(): Promise<void> {
    this.folders.set(new Map([...this.folders.value].filter(([path]) => path === '')));
    await this.reload();
  }

  /** Reloads the first page of every open prefix. */
  async reload(): Promise<void> {
    for (const path of this.folders.value.keys()) await this.#extend(path, { children: [], next: null, problem: null });
  }

  async #extend(path: string, known: Folder): Promise<void> {
    if (this.#loading.has(path)) return;
    this.#loading.add(path);
    try {
      const list = listKeys(await this.#database());
      const { children, next } = await childrenOf(list, path, { after: known.next, count: childrenAtOnce });
      this.#set(path, { children: [...known.children, ...children], next, problem: null });
    } catch (error) {
      this.#set(path, { ...known, problem: whyOf(error) });
    } finally {
      this.#loading.delete(path);
    }
  }

  #set(path: string, folder: Folder): void {
    this.folders.set(new Map([...this.folders.value, [path, folder]]));
  }
}
