import { environmentStats, type Environment } from './environment.ts';
import type { GroupSize } from './group-commit.ts';
import { freeBytes } from './space-watch.ts';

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
/** Free pages count only while this share of the reserve is free on the disk itself, because a large value needs adjacent pages. */
const diskShareOfReserve = 1 / 8;
/** A full disk needs this multiple of the reserve to have space again, so that single writes do not make it flap. */
const resumeFactor = 1.25;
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
  /** True while the reserve is near. */
  isTight = false;
  /** The bytes beyond the reserve at the last measurement. */
  spareBytes = 0;
  journalUse: () => JournalUse = () => ({ surplusBytes: 0, pendingBytes: 0 });
  readonly #options: SpaceOptions;
  /** An estimate of the pages that all commits have written, in bytes. */
  #writtenBytes = 0;
  /** For each open view, the value of `#writtenBytes` at which the pages that were free at its opening are used up. */
  readonly #pins: Set<{ readonly untilBytes: number }> = new Set();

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

  recordCommit(size: GroupSize): void {
    this.#writtenBytes += size.bytes + size.records * spacePerRecord;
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
    this.spareBytes = Math.max(0, available - reserveBytes);
    this.isFull = available < reserveBytes * (this.isFull ? resumeFactor : 1);
    this.isTight = Math.min(available, diskFreeBytes) < reserveBytes * tightFactor && reserveBytes > 0;
    onMeasured();
  }

  #pages(): { readonly usedBytes: number; readonly reusableBytes: number } {
    const { pageBytes, pagesUsed, lastPage } = environmentStats(this.#options.environment);
    let reusableBytes = Math.floor((lastPage - pagesUsed) * reusableShare) * pageBytes;
    for (const { untilBytes } of this.#pins) reusableBytes = Math.min(reusableBytes, untilBytes - this.#writtenBytes);
    return { usedBytes: pagesUsed * pageBytes, reusableBytes: Math.max(0, reusableBytes) };
  }
}
