import { join } from 'node:path';
import { bytesInFreeRuns } from '#free-runs';
import { freeBytes } from './disk-space.ts';
import { dataFileName, environmentStats, type Environment } from './environment.ts';
import type { GroupSize } from './group-commit.ts';
import type { EncodedBatch } from './record.ts';

/**
 * A conservative estimate of the space that a group needs: twice its size, a leaf page and part of a branch page per
 * record, and an allowance for the free list. A group is committed only if that much is available, because LMDB does not
 * survive every write to a full disk (see `survivesFullDisk`).
 */
const spacePerByte = 2;
const spacePerRecord = 6 * 1_024;
const spacePerGroup = 256 * 1_024;
/** The share of the unused pages that counts. The others hold the list of free pages, or were freed too recently. */
const reusableShare = 15 / 16;
/** Free pages count only while this share of the reserve is free on the disk itself, because LMDB may extend the file at any time. */
const diskShareOfReserve = 1 / 8;
/**
 * A large record needs adjacent pages, and extends the file if the free pages are scattered. So this share of the reserve must
 * be on the disk or in long runs of free pages, after the journal's writes, which may all be large.
 */
const adjacentShareOfReserve = 1 / 2;
/** An early checkpoint writes a whole journal file, so it waits for writes of at least this share of the reserve. */
const checkpointShareOfReserve = 1 / 16;
/** The size of the largest records that the runs of free pages are measured for. */
const largeRecordBytes = 512 * 1_024;
/** A full disk needs this multiple of the reserve to have space again, so that single writes do not make it flap. */
const resumeFactor = 1.25;
const adjacentResumeFactor = 1.125;
/** Below this multiple of the reserve, the journal takes as little space as it can. */
const tightFactor = 2;

/** True if a group certainly fits into `free` bytes, or if the file system does not report its space. */
export function fitsOnDisk(free: number | null, { bytes, records }: GroupSize): boolean {
  return free === null || free >= spacePerGroup + bytes * spacePerByte + records * spacePerRecord;
}

/** What the journal takes, and will take. */
export interface JournalUse {
  /** The size of its files, less the two files that it cannot work without. It is negative while it has only one. */
  readonly surplusBytes: number;
  /** The writes that the tree has yet to store. */
  readonly pendingBytes: number;
}

export interface SpaceOptions {
  readonly folder: string;
  readonly environment: Environment;
  readonly mapBytesMax: number;
  readonly reserveBytes: number;
  /** Called after each measurement. */
  readonly onMeasured: () => void;
}

/** Accounts for the space that is left for data: on the disk and in the database's free pages, less what the journal needs. */
export class Space {
  /** True while less than the reserve is available. */
  isFull = false;
  /** See `StorageSource.isReserveLow`. */
  isReserveLow = false;
  /** True while the reserve is near. */
  isTight = false;
  /** The bytes beyond the reserve at the last measurement. Infinite if the file system does not report its space. */
  spareBytes: number = Number.POSITIVE_INFINITY;
  /** True if the journal's writes take most of the room for large records. A checkpoint shows how much they really need. */
  needsCheckpoint = false;
  journalUse: () => JournalUse = () => ({ surplusBytes: 0, pendingBytes: 0 });
  readonly #options: SpaceOptions;
  /** An estimate of the pages that all commits have written, in bytes. */
  #writtenBytes = 0;
  /** For each open view, the value of `#writtenBytes` at which the pages that were free at its opening are used up. */
  readonly #pins: Set<{ readonly untilBytes: number }> = new Set();

  /** The bytes in long runs of free pages, when they were last read. */
  #adjacentBytes = 0;
  /** The list of free pages is read only after it has changed, and never while a commit changes it. */
  #freeList: 'changed' | 'changing' | 'read' = 'changed';

  constructor(options: SpaceOptions) {
    this.#options = options;
  }

  get reserveBytes(): number {
    return this.#options.reserveBytes;
  }

  /** Call it when a view opens, which keeps LMDB from reusing the pages that are freed later. The result ends that. */
  pinPages(): () => void {
    const pin = { untilBytes: this.#writtenBytes + this.#pages().reusableBytes };
    this.#pins.add(pin);
    return () => void this.#pins.delete(pin);
  }

  /** Runs a commit of the group, and accounts for it. */
  async during(group: readonly EncodedBatch[], commit: () => Promise<void>): Promise<void> {
    this.#freeList = 'changing';
    try {
      await commit();
    } finally {
      this.#freeList = 'changed';
    }
    for (const { bytes, keys } of group) this.#writtenBytes += bytes + keys.length * spacePerRecord;
  }

  mayFit(size: GroupSize): boolean {
    // Local file systems serve this call from memory, even while the disk hangs.
    const free = freeBytes(this.#options.folder);
    if (free === null || fitsOnDisk(free, size)) return true;
    // The free pages may be too scattered for the values, which then extend the file.
    return free >= spacePerGroup + size.bytes && fitsOnDisk(free + this.#pages().reusableBytes, size);
  }

  /** The bytes that data can still take, including the reserve, if the disk has `diskFreeBytes`. */
  availableBytes(diskFreeBytes: number): number {
    const { mapBytesMax, reserveBytes } = this.#options;
    const { surplusBytes, pendingBytes } = this.journalUse();
    const { usedBytes, reusableBytes } = this.#pages();
    const onDisk = diskFreeBytes + surplusBytes;
    const inFile = onDisk >= reserveBytes * diskShareOfReserve ? reusableBytes : 0;
    return Math.max(0, Math.min(onDisk + inFile, mapBytesMax - usedBytes) - pendingBytes);
  }

  measure(diskFreeBytes: number | null = freeBytes(this.#options.folder)): void {
    if (diskFreeBytes === null) return;
    const { reserveBytes, onMeasured } = this.#options;
    const available = this.availableBytes(diskFreeBytes);
    const forLarge = this.#bytesForLargeRecords(diskFreeBytes);
    const adjacentReserve = reserveBytes * adjacentShareOfReserve;
    this.spareBytes = Math.max(0, Math.min(available - reserveBytes, forLarge - adjacentReserve));
    this.isFull =
      available < reserveBytes * (this.isFull ? resumeFactor : 1) ||
      forLarge < adjacentReserve * (this.isFull ? adjacentResumeFactor : 1);
    this.isReserveLow = this.isFull && (this.isReserveLow || forLarge < adjacentReserve);
    const pendingBytesMax = Math.max(forLarge - adjacentReserve, reserveBytes * checkpointShareOfReserve);
    this.needsCheckpoint = reserveBytes > 0 && this.journalUse().pendingBytes > pendingBytesMax;
    this.isTight = Math.min(available, diskFreeBytes) < reserveBytes * tightFactor && reserveBytes > 0;
    onMeasured();
  }

  #bytesForLargeRecords(diskFreeBytes: number): number {
    const { surplusBytes, pendingBytes } = this.journalUse();
    const { reserveBytes } = this.#options;
    // The file never shrinks, so it must not take the part of the disk without which its free pages stop counting.
    const onDisk = Math.max(0, diskFreeBytes + surplusBytes - reserveBytes * diskShareOfReserve) - pendingBytes;
    // Reading the list of free pages is costly, so a disk with enough room does without them.
    const isNeeded = onDisk < reserveBytes + pendingBytes;
    if (this.#freeList === 'changed') {
      this.#adjacentBytes = isNeeded ? this.#readAdjacentBytes() : 0;
      if (isNeeded) this.#freeList = 'read';
    }
    return Math.max(0, onDisk + Math.min(this.#adjacentBytes, this.#pages().reusableBytes));
  }

  /** A file that cannot be read has no known runs. The next read or commit reports its damage. */
  #readAdjacentBytes(): number {
    try {
      return bytesInFreeRuns(join(this.#options.folder, dataFileName), largeRecordBytes);
    } catch {
      return 0;
    }
  }

  #pages(): { readonly usedBytes: number; readonly reusableBytes: number } {
    const { pageBytes, pagesUsed, lastPage } = environmentStats(this.#options.environment);
    let reusableBytes = Math.floor((lastPage - pagesUsed) * reusableShare) * pageBytes;
    for (const { untilBytes } of this.#pins) reusableBytes = Math.min(reusableBytes, untilBytes - this.#writtenBytes);
    return { usedBytes: pagesUsed * pageBytes, reusableBytes: Math.max(0, reusableBytes) };
  }
}
