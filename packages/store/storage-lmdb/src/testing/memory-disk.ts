import { Buffer } from 'node:buffer';
import { randomChance, randomInt, randomPick, type Random } from '@skerry/base';
import type { JournalDisk } from '../journal/disk.ts';
import { fileNameOf, sectorBytes } from '../journal/format.ts';

/** A buffer is never changed once it is in a map, so that the many states of a test share their unchanged files. */
type Files = Map<number, Buffer>;
/** A disk operation in progress. It applies only those of its parts for which `arrives` returns true. */
type Doing = (files: Files, arrives: () => boolean) => void;

/**
 * An in-memory journal disk that calls `onStep` when an operation starts and when it ends. At each step, a test can
 * take the state that a crash would leave, in which any subset of the sectors being written may have reached the disk.
 */
export class MemoryDisk implements JournalDisk {
  /**
   * `#kept` survives a power failure, and `#shown` is what reads return. They differ after a process is killed
   * mid-write.
   */
  readonly #kept: Files;
  readonly #shown: Files;
  readonly #doing: Set<Doing> = new Set();
  readonly #random: Random;
  onStep: () => void = () => {};

  constructor(random: Random, kept: Files = new Map(), shown: Files = new Map(kept)) {
    this.#random = random;
    this.#kept = kept;
    this.#shown = shown;
  }

  afterPowerCut(): MemoryDisk {
    return new MemoryDisk(this.#random, this.#left());
  }

  /** Simulates killing the process. All its writes are visible, but some may be only in the page cache. */
  afterKill(): MemoryDisk {
    const shown = new Map(this.#shown);
    for (const doing of this.#doing) doing(shown, () => true);
    return new MemoryDisk(this.#random, this.#left(), shown);
  }

  copy(): MemoryDisk {
    return new MemoryDisk(this.#random, new Map(this.#kept), new Map(this.#shown));
  }

  async list(): Promise<readonly number[]> {
    // Simulate the directory sync. A file's contents are always synced before it is renamed into place.
    for (const [file, content] of this.#shown)
      if (this.#kept.get(file)?.length !== content.length) this.#kept.set(file, content);
    for (const file of this.#kept.keys()) if (!this.#shown.has(file)) this.#kept.delete(file);
    return [...this.#shown.keys()];
  }

  async read(file: number): Promise<Buffer> {
    return Buffer.from(this.#shown.get(file) as Buffer);
  }

  create(file: number, page: Uint8Array, bytes: number): Promise<void> {
    const content = Buffer.alloc(bytes);
    content.set(page);
    return this.#do((files, arrives) => {
      if (arrives()) files.set(file, content);
    });
  }

  write(file: number, at: number, pieces: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(pieces);
    return this.#do((files, arrives) => {
      const content = files.get(file);
      if (content === undefined || at + bytes.length > content.length)
        throw new Error(`${fileNameOf(file)} is too short`);
      const changed = Buffer.from(content);
      for (let i = 0; i < bytes.length; i += sectorBytes)
        if (arrives()) changed.set(bytes.subarray(i, i + sectorBytes), at + i);
      files.set(file, changed);
    });
  }

  remove(file: number): Promise<void> {
    return this.#do((files, arrives) => {
      if (arrives()) files.delete(file);
    });
  }

  close(): void {}

  async #do(doing: Doing): Promise<void> {
    this.#doing.add(doing);
    this.onStep();
    await someTurns(this.#random);
    this.#doing.delete(doing);
    for (const files of [this.#kept, this.#shown]) doing(files, () => true);
    this.onStep();
  }

  #left(): Files {
    const left = new Map(this.#kept);
    const share = randomPick(this.#random, [0, 0.1, 0.5, 0.9, 1]);
    for (const doing of this.#doing) doing(left, () => randomChance(this.#random, share));
    return left;
  }
}

/** Waits for a random number of microtasks, so that concurrent operations finish in any order. */
export async function someTurns(random: Random): Promise<void> {
  for (let turns = randomInt(random, 1, 12); turns > 0; turns--) await Promise.resolve();
}
