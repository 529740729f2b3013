import { Buffer } from 'node:buffer';
import { compareText } from '@skerry/base';
import {
  OrderedMap,
  scanOver,
  type StorageRange,
  type StorageReader,
  type StorageRecord,
  type StorageWrite,
} from '@skerry/replica';
import type { JournalBatch } from './batch.ts';
import { PlaceTable, type Memory, type Place } from './place-table.ts';

type Layer = OrderedMap<Place>;

/** The newest value of each key that a file of the journal has. */
interface File {
  readonly file: number;
  /** Newest first. There are several where views were opened: each has kept what there was. */
  layers: readonly Layer[];
  /** Holds the file's batches side by side. */
  readonly memory: Memory;
  bytes: number;
  /** A view may read the memory for any length of time. */
  isViewed: boolean;
}

/** A view copies a newest layer of up to so many keys. A larger one it takes as it is, and later writes go to a new one. */
const copiedMax = 4_096;

/** What a full file has for the tree. */
export interface FullFile {
  readonly file: number;
  /** In no order; without those that a newer full file writes, too. */
  keys(): Iterable<string>;
  /** The value is valid until the file is dropped. */
  write(key: string): StorageWrite;
}

/**
 * What the journal has and the tree may not have yet. It is read before the tree.
 *
 * The memory of a file is reused for a later one, because V8 collects the whole heap for every 64 MiB of long-lived buffers that are
 * allocated. Readers therefore get copies.
 */
export class Overlay {
  readonly #fileBytes: number;
  #spare: Memory | null = null;
  #openScans = 0;
  /** Newest first. */
  #files: readonly File[] = [];
  /** Those of all files, newest first. Only the first one changes. */
  #layers: readonly Layer[] = [];

  constructor(fileBytes: number) {
    this.#fileBytes = fileBytes;
  }

  /** Files that are full, and not yet in the tree. */
  get fullCount(): number {
    return Math.max(0, this.#files.length - 1);
  }

  get bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The batch is durable, in that file. */
  add({ content, keys, places }: JournalBatch, number: number): void {
    const file = this.#files[0]?.file === number ? this.#files[0] : this.#addFile(number);
    const top = this.#layers[0] as Layer;
    // A file that was made for a large batch, or with another setting, can be larger.
    const fits = file.bytes + content.length <= file.memory.bytes.length;
    const memory = fits ? file.memory : memoryOf(content);
    const start = fits ? file.bytes : 0;
    if (fits) memory.bytes.set(content, start);
    file.bytes += content.length;
    // The table copies the numbers, so one object serves for all keys.
    const place = { memory, keyBytes: 0, at: 0, length: 0 };
    for (let i = 0; i < keys.length; i++) {
      place.keyBytes = places[3 * i] as number;
      place.at = start + (places[3 * i + 1] as number);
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
    const oldest = this.#files.at(-1);
    if (oldest?.isViewed === false && this.#openScans === 0) this.#spare = oldest.memory;
    this.#setFiles(this.#files.slice(0, -1));
  }

  /** What is here over `tree`, as both are when they are asked. */
  over(tree: StorageReader): StorageReader {
    const reader = readerOver(() => this.#layers, tree);
    return { get: (key) => reader.get(key), scan: (range) => this.#scan(reader, range) };
  }

  /** What is here now over `tree`; what comes later does not show. */
  viewOver(tree: StorageReader): StorageReader {
    const [newest] = this.#files;
    if (newest === undefined) return tree;
    for (const file of this.#files) file.isViewed = true;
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

  *#scan(reader: StorageReader, range: StorageRange): Iterable<StorageRecord> {
    this.#openScans++;
    try {
      yield* reader.scan(range);
    } finally {
      this.#openScans--;
    }
  }

  #addFile(number: number): File {
    const memory = this.#spare ?? memoryOf(Buffer.allocUnsafeSlow(this.#fileBytes));
    this.#spare = null;
    const file = { file: number, layers: [newLayer()], memory, bytes: 0, isViewed: false };
    this.#setFiles([file, ...this.#files]);
    return file;
  }

  #setFiles(files: readonly File[]): void {
    this.#files = files;
    this.#layers = files.flatMap(({ layers }) => layers);
  }
}

function memoryOf({ buffer, byteOffset, length }: Uint8Array): Memory {
  return { bytes: new Uint8Array(buffer, byteOffset, length), buffer, byteOffset };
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
      return found === undefined ? tree.get(key) : found?.slice();
    },
    scan: (range) => {
      if (compareText(range.from, range.to) >= 0 || range.limit === 0) return [];
      const layers = layersNow();
      return scanOver(tree, range, keysIn(layers, range), (key) => find(layers, key)?.slice() ?? null);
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
