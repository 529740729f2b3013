import { compareText } from '@skerry/base';
import { OrderedMap, scanOver, type StorageRange, type StorageReader, type StorageWrite } from '@skerry/replica';
import type { JournalBatch } from './batch.ts';
import { PlaceTable, type Place } from './place-table.ts';

type Layer = OrderedMap<Place>;

/** The newest value of each key that a file of the journal has. */
interface File {
  readonly file: number;
  /** Newest first. There are several where views were opened: each has kept what there was. */
  layers: readonly Layer[];
  bytes: number;
}

/** A view copies a newest layer of up to so many keys. A larger one it takes as it is, and later writes go to a new one. */
const copiedMax = 4_096;

/** What a full file has for the tree. */
export interface FullFile {
  readonly file: number;
  /** In no order; without those that a newer full file writes, too. */
  keys(): Iterable<string>;
  write(key: string): StorageWrite;
}

/** What the journal has and the tree may not have yet. It is read before the tree. */
export class Overlay {
  /** Newest first. */
  #files: readonly File[] = [];
  /** Those of all files, newest first. Only the first one changes. */
  #layers: readonly Layer[] = [];

  /** Files that are full, and not yet in the tree. */
  get fullCount(): number {
    return Math.max(0, this.#files.length - 1);
  }

  get bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Null: the key is deleted; undefined: only the tree knows. */
  get(key: string): Uint8Array | null | undefined {
    return find(this.#layers, key);
  }

  /** The batch is durable, in that file. */
  add({ content, keys, places }: JournalBatch, file: number): void {
    if (this.#files[0]?.file !== file) this.#setFiles([{ file, layers: [newLayer()], bytes: 0 }, ...this.#files]);
    (this.#files[0] as File).bytes += content.length;
    const top = this.#layers[0] as Layer;
    const memory = { bytes: content, buffer: content.buffer, byteOffset: content.byteOffset };
    // The table copies the numbers, so one object serves for all keys.
    const place = { memory, keyBytes: 0, at: 0, length: 0 };
    for (let i = 0; i < keys.length; i++) {
      place.keyBytes = places[3 * i] as number;
      place.at = places[3 * i + 1] as number;
      place.length = places[3 * i + 2] as number;
      top.set(keys[i] as string, place);
    }
  }

  /** The oldest full file, for the tree; null: there is none. */
  oldestFull(): FullFile | null {
    const oldest = this.#files.at(-1);
    if (oldest === undefined || this.#files.length === 1) return null;
    const full = this.#files.slice(1).flatMap(({ layers }) => layers);
    return {
      file: oldest.file,
      *keys() {
        for (const layer of oldest.layers) {
          const newer = full.slice(0, full.indexOf(layer));
          for (const key of layer.keys()) if (!isInAny(newer, key)) yield key;
        }
      },
      write: (key) => ({ key, value: find(oldest.layers, key) ?? null }),
    };
  }

  /** The tree has it. */
  dropOldest(): void {
    this.#setFiles(this.#files.slice(0, -1));
  }

  /** What is here over `tree`, as both are when they are asked. */
  over(tree: StorageReader): StorageReader {
    return readerOver(() => this.#layers, tree);
  }

  /** What is here now over `tree`; what comes later does not show. */
  viewOver(tree: StorageReader): StorageReader {
    const [newest] = this.#files;
    if (newest === undefined) return tree;
    if ((this.#layers[0] as Layer).size > copiedMax) {
      newest.layers = [newLayer(), ...newest.layers];
      this.#setFiles(this.#files);
    }
    const [top, ...closed] = this.#layers as [Layer, ...Layer[]];
    const copy = newLayer();
    for (const key of top.keys()) copy.set(key, top.get(key) as Place);
    const layers = [copy, ...closed];
    return readerOver(() => layers, tree);
  }

  #setFiles(files: readonly File[]): void {
    this.#files = files;
    this.#layers = files.flatMap(({ layers }) => layers);
  }
}

function isInAny(layers: readonly Layer[], key: string): boolean {
  for (const layer of layers) if (layer.has(key)) return true;
  return false;
}

function newLayer(): Layer {
  return new OrderedMap(new PlaceTable());
}

function readerOver(layersNow: () => readonly Layer[], tree: StorageReader): StorageReader {
  return {
    get: (key) => {
      const found = find(layersNow(), key);
      return found === undefined ? tree.get(key) : (found ?? undefined);
    },
    scan: (range) => {
      if (compareText(range.from, range.to) >= 0 || range.limit === 0) return [];
      const layers = layersNow();
      return scanOver(tree, range, keysIn(layers, range), (key) => find(layers, key) ?? null);
    },
  };
}

/** Null: the key is deleted; undefined: only the tree knows. */
function find(layers: readonly Layer[], key: string): Uint8Array | null | undefined {
  for (const layer of layers) {
    const place = layer.get(key);
    if (place === undefined) continue;
    const { memory, at, length } = place;
    return length < 0 ? null : new Uint8Array(memory.buffer, memory.byteOffset + at, length);
  }
  return undefined;
}

/** Keys of all layers in the order of the range, each once. */
function* keysIn(
  layers: readonly Layer[],
  { from, to, reverse = false }: StorageRange,
): Generator<string, void, undefined> {
  const sign = reverse ? -1 : 1;
  const ranges = layers.map((layer) => layer.range(from, to, reverse));
  const heads = ranges.map((range) => range.next());
  for (;;) {
    let first: string | null = null;
    for (const { done, value } of heads)
      if (done !== true && (first === null || sign * compareText(value, first) < 0)) first = value;
    if (first === null) return;
    for (const [index, { done, value }] of heads.entries())
      if (done !== true && value === first) heads[index] = (ranges[index] as (typeof ranges)[number]).next();
    yield first;
  }
}
