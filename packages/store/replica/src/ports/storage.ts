/**
 * The storage port: an ordered map from text keys to bytes, with atomic batches. `storage-lmdb` implements it for real
 * disks, and {@link MemoryStorage} for tests and the simulator. Both pass the suite in `../testing/storage-suite.ts`.
 *
 * Keys are well-formed strings of at most {@link storageKeyBytesMax} UTF-8 bytes, ordered by code point (the order of
 * their UTF-8 bytes). Values are opaque bytes. A reader sees only durable batches, each completely and in order. The
 * node itself keeps track of writes that are submitted but not yet durable.
 */
export interface StorageReader {
  /** The durable value, valid at least until the next call of any method of this port; copy it to keep it longer. */
  get(key: string): Uint8Array | undefined;
  /** Records with from <= key < to in key order (`reverse`: from the high end down), at most `limit` if given. */
  scan(range: StorageRange): Iterable<StorageRecord>;
}

export interface StorageRange {
  readonly from: string;
  /** Exclusive. */
  readonly to: string;
  readonly limit?: number;
  readonly reverse?: boolean;
  /**
   * A scan may return this value for a key that was deleted recently, instead of passing over it. A caller that works in
   * steps can then end a step within a long run of such keys.
   */
  readonly deletedAs?: Uint8Array | undefined;
}

export interface StorageRecord {
  readonly key: string;
  /** As for {@link StorageReader.get}: copy it to keep it. */
  readonly value: Uint8Array;
}

/** One change: a value to put, or null to delete the key. Deleting a missing key is not an error. */
export interface StorageWrite {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** A consistent point-in-time view. Close it, because an open view keeps old pages from being reused. */
export interface StorageView extends StorageReader {
  close(): void;
}

export interface StorageSource extends StorageReader {
  view(): StorageView;
  /** The space that is left when the storage reports that it is full. Undefined if its size has no limit. */
  readonly reserveBytes?: number | undefined;
  /** The space beyond the reserve, when it was last measured. Default: 0. */
  readonly spareBytes?: number | undefined;
  /** True from the moment when half of the reserve is used up, until the storage is no longer full. */
  readonly isReserveLow?: boolean;
  /** A random 32-bit integer for hash tables, so that clients cannot choose keys that collide. */
  readonly hashSeed?: number;
  /** A faster platform implementation of `crc32` from `@skerry/base`, with identical results. */
  readonly crc32?: (bytes: Uint8Array, seed?: number) => number;
}

export interface Storage extends StorageSource {
  /**
   * Writes a batch atomically, after all batches submitted before it, and resolves once it is synced to disk. Calls are
   * pipelined, so the caller may submit the next batch without waiting. Within a batch, the last write to a key wins.
   *
   * A full disk does not reject: the batch stays queued, in order, and is retried until there is space (see
   * {@link StorageEvents.onFull}). Any other failure rejects with {@link StorageFailedError}, and this batch and all later
   * ones are lost. The process must then stop responding, exit and recover by a restart, because the disk's content is
   * unknown after a failed sync.
   */
  submit(batch: readonly StorageWrite[]): Promise<void>;
  close(): Promise<void>;
}

export interface StorageEvents {
  /**
   * Called when either value changes. `full` is true while the available space is below the reserve. `isStalled` is true
   * while the reserve is used up too, so that submits wait. It defaults to `full`.
   */
  onFull(full: boolean, isStalled?: boolean): void;
  /** A read found a record whose checksum does not match. The node must stop and be rebuilt from its peers. */
  onCorrupt(problem: StorageCorruptError): void;
  /**
   * Background work that no `submit` waits for has failed, and every later `submit` rejects. The node must stop
   * immediately.
   */
  onFailed?(failure: StorageFailedError): void;
}

/** The disk has failed, and its content is unknown until the data directory is reopened. */
export class StorageFailedError extends Error {
  override readonly name = 'StorageFailedError';
}

/** The files that the storage has open are no longer those that a restart would find. */
export class StorageLostError extends StorageFailedError {}

/** A record, page or file differs from what was written. `where` gives the file, and the key or offset. */
export class StorageCorruptError extends Error {
  override readonly name = 'StorageCorruptError';
  readonly where: string;
  constructor(message: string, where: string) {
    super(message);
    this.where = where;
  }
}

export const storageKeyBytesMax = 1_200;
