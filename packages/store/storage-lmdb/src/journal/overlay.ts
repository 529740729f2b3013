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

/** The in-memory index of one journal file: the newest value of each key that the file writes. */
interface File {
  readonly file: number;
  /** Newest first. Opening a view may freeze the newest layer and start another, so a file can have several. */
  layers: readonly Layer[];
  /** Holds the file's batches, concatenated. */
  readonly memory: Memory;
  bytes: number;
  /** True if a view was opened on this file. Its memory is then never reused, because the view may still read it. */
  isViewed: boolean;
}

/**
 * A view copies the newest layer if it has at most this many keys. A larger layer is frozen and shared instead, and
 * later writes go to a new layer.
 */
const copiedMax = 4_096;

/** The writes of a full journal file that a checkpoint must copy to the tree. */
export interface FullFile {
  readonly file: number;
  /** Returns the keys in no particular order, omitting those that a newer full file overwrites. */
  keys(): Iterable<string>;
  /** The value is valid until the file is dropped. */
  write(key: string): StorageWrite;
}

/**
 * An in-memory index of the journal's writes that may not have been checkpointed yet. Reads consult it before the tree.
 *
 * The memory of a file is reused for a later one, because V8 collects the whole heap for every 64 MiB of long-lived
 * buffers that are allocated. Readers therefore get copies.
 */
export class Overlay {
  readonly #fileBytes: number;
  #spare: Memory | null = null;
  #openScans = 0;
  /** Newest first. */
  #files: readonly File[] = [];
  /** The layers of all files, newest first. Only the first layer is mutable. */
  #layers: readonly Layer[] = [];

  constructor(fileBytes: number) {
    this.#fileBytes = fileBytes;
  }

  /** The number of full files that have not been checkpointed yet. */
  get fullCount(): number {
    return Math.max(0, this.#files.length - 1);
  }

  get bytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Adds a batch that is durable in the journal file `number`. */
  add({ content, keys, places }: JournalBatch, number: number): void {
    const file = this.#files[0]?.file === number ? this.#files[0] : this.#addFile(number);
    const top = this.#layers[0] as Layer;
    // A file can exceed its buffer if it was created for a large batch or with a different size setting.
    const fits = file.bytes + content.length <= file.memory.bytes.length;
    const memory = fits ? file.memory : memoryOf(content);
    const start = fits ? file.bytes : 0;
    if (fits) memory.bytes.set(content, start);
    file.bytes += content.length;
    // The table copies the fields, so one object can be reused for all keys.
    const place = { memory, keyBytes: 0, at: 0, length: 0 };
    for (let i = 0; i < keys.length; i++) {
      place.keyBytes = places[3 * i] as number;
      place.at = start + (places[3 * i + 1] as number);
      place.length = places[3 * i + 2] as number;
      top.set(keys[i] as string, place);
    }
  }

  /** Returns the oldest full file for checkpointing, or null if there is none. */
  oldestFull(): FullFile | null {
    const oldest = this.#files.at(-1);
    if (oldest === undefined || this.#files.length === 1) return null;
    const full = this.#files.slice(1).flatMap(({ layers }) => layers);
    return {
      file: oldest.file,
      keys: () => latestKeysOf(oldest.layers, full),
      write: (key) => ({ key, value: find(oldest.layers, key) ?? null }),
    };
  }

  /** Drops the oldest file after it has been checkpointed. */
  dropOldest(): void {
    const oldest = this.#files.at(-1);
    if (oldest?.isViewed === false && this.#openScans === 0) this.#spare = oldest.memory;
    this.#setFiles(this.#files.slice(0, -1));
  }

  /** Returns a live reader of this overlay on top of `tree`. */
  over(tree: StorageReader): StorageReader {
    const reader = readerOver(() => this.#layers, tree);
    return { get: (key) => reader.get(key), scan: (range) => this.#scan(reader, range) };
  }

  /** Returns a snapshot of this overlay on top of `tree`. Later writes to the overlay are not visible in it. */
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

/**
 * Yields the keys of `layers` that no newer layer of `all` has. As a closure, V8 would optimize this again for each checkpoint,
 * which takes longer than running it.
 */
function* latestKeysOf(layers: readonly Layer[], all: readonly Layer[]): Generator<string, void, undefined> {
  for (const layer of layers) {
    const newer = all.slice(0, all.indexOf(layer));
    for (const key of layer.keys()) if (!isInAny(newer, key)) yield key;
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
      return found === undefined ? tree.get(key) : found?.slice();
    },
    scan: (range) => {
      if (compareText(range.from, range.to) >= 0 || range.limit === 0) return [];
      const layers = layersNow();
      return scanOver(tree, range, keysIn(layers, range), (key) => find(layers, key)?.slice() ?? null);
    },
  };
}

/** Returns the key's value, null if it is deleted, or undefined if no layer contains it. */
function find(layers: readonly Layer[], key: string): Uint8Array | null | undefined {
  for (const layer of layers) {
    const place = layer.get(key);
    if (place === undefined) continue;
    const { memory, at, length } = place;
    return length < 0 ? null : new Uint8Array(memory.buffer, memory.byteOffset + at, length);
  }
  return undefined;
}

/** Merges the keys of all layers in the range's order, without duplicates. */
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
