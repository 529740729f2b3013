import {
  StorageFailedError,
  type StorageRange,
  type StorageReader,
  type StorageRecord,
  type StorageSource,
  type StorageView,
} from '@skerry/replica';

/** Simulates EIO on a read. It ends the process also inside apply, as a failure of storage or SIGBUS does in production. */
export class ReadFailure extends StorageFailedError {}

/** Wraps a node's storage so that a chosen read fails, possibly in the middle of a range scan. */
export class FailingReads implements StorageSource {
  readonly #source: StorageSource;
  #left: number | null = null;
  /** True while the node's own code runs. Reads by the checkers never fail. */
  isProcess = false;

  constructor(source: StorageSource) {
    this.#source = source;
  }

  get reserveBytes(): number | undefined {
    return this.#source.reserveBytes;
  }

  get spareBytes(): number | undefined {
    return this.#source.spareBytes;
  }

  /** Makes a read fail after this many further successful reads by the node. Null cancels the failure. */
  failAfter(reads: number | null): void {
    this.#left = reads;
  }

  get(key: string): Uint8Array | undefined {
    this.#read();
    return this.#source.get(key);
  }

  scan(range: StorageRange): Iterable<StorageRecord> {
    return this.#scan(this.#source, range);
  }

  view(): StorageView {
    const view = this.#source.view();
    return {
      get: (key) => {
        this.#read();
        return view.get(key);
      },
      scan: (range) => this.#scan(view, range),
      close: () => view.close(),
    };
  }

  *#scan(reader: StorageReader, range: StorageRange): Iterable<StorageRecord> {
    this.#read();
    for (const record of reader.scan(range)) {
      yield record;
      this.#read();
    }
  }

  #read(): void {
    if (this.#left === null || !this.isProcess || this.#left-- > 0) return;
    this.#left = null;
    throw new ReadFailure('EIO on a read');
  }
}
