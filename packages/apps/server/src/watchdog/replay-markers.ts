import { closeSync, constants, ftruncateSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { z } from 'zod';
import { isSameEntry, markBytes, markedEntry, type EntryId } from './mark.ts';

const deathsToHalt = 2;

/** The JSON that follows the mark in the file. */
const recordSchema = z.object({
  conditions: z.string(),
  suspects: z.array(z.object({ partition: z.number(), index: z.number(), deaths: z.number() })),
});

/** An entry in which processes have died, and which none has finished since. */
interface Suspect extends EntryId {
  deaths: number;
}

export interface ReplayMarkersOptions {
  readonly path: string;
  /** Describes what an operator may change to get past an entry, such as the build. A change always earns another attempt. */
  readonly conditions: string;
  /** The node continues without markers, because they must not stop it, for example on a full disk. */
  readonly onFailure: (error: Error) => void;
}

/**
 * Finds an entry that ends the process, by marking each entry of a replay in a file. Nothing is synced: the kernel keeps what a dead
 * process has written, and a power cut says nothing about an entry. The file exists until the replay has ended and no suspect is left.
 */
export class ReplayMarkers {
  readonly #options: ReplayMarkersOptions;
  readonly #mark = new Float64Array(2);
  #suspects: readonly Suspect[];
  #descriptor: number | null = null;
  #isReplaying = true;

  constructor(options: ReplayMarkersOptions) {
    this.#options = options;
    this.#suspects = suspectsIn(options);
    this.#attempt(() => {
      this.#descriptor = openSync(options.path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      this.#save();
    });
  }

  get suspects(): readonly Suspect[] {
    return this.#suspects;
  }

  /** Returns false if the replica must halt before the entry. */
  enter(entry: EntryId): boolean {
    const suspect = this.#suspects.find((one) => isSameEntry(one, entry));
    if (suspect !== undefined && suspect.deaths >= deathsToHalt) return false;
    if (this.#isReplaying || suspect !== undefined) this.#writeMark(entry);
    return true;
  }

  /** Also clears earlier suspects of the partition, which a snapshot has replaced. */
  leave({ partition, index }: EntryId): void {
    if (markedEntry(this.#mark) !== null) this.#writeMark({ partition: 0, index: 0 });
    const isPassed = (suspect: Suspect): boolean => suspect.partition === partition && suspect.index <= index;
    if (!this.#suspects.some(isPassed)) return;
    this.#suspects = this.#suspects.filter((suspect) => !isPassed(suspect));
    this.#attempt(() => this.#save());
  }

  endReplay(): void {
    this.#isReplaying = false;
    this.#attempt(() => this.#save());
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  #writeMark({ partition, index }: EntryId): void {
    this.#mark[0] = partition;
    this.#mark[1] = index;
    this.#attempt(() => this.#descriptor !== null && writeSync(this.#descriptor, this.#mark, 0, markBytes, 0));
  }

  #save(): void {
    if (this.#descriptor === null) return;
    const { path, conditions } = this.#options;
    if (!this.#isReplaying && this.#suspects.length === 0) {
      this.close();
      return rmSync(path, { force: true });
    }
    const record = JSON.stringify({ conditions, suspects: this.#suspects });
    const content = Buffer.concat([Buffer.alloc(markBytes), Buffer.from(record)]);
    writeSync(this.#descriptor, content, 0, content.length, 0);
    ftruncateSync(this.#descriptor, content.length);
  }

  #attempt(write: () => unknown): void {
    try {
      write();
    } catch (error) {
      this.close();
      this.#options.onFailure(error as Error);
    }
  }
}

/**
 * Counts the death of the previous process against its marked entry. Unless that process died in an entry under the same conditions,
 * this start is an operator's restart, and every suspect gets one more attempt.
 */
function suspectsIn({ path, conditions }: ReplayMarkersOptions): readonly Suspect[] {
  const content = orNull(() => readFileSync(path));
  if (content === null || content.length < markBytes) return [];
  const fatal = markedEntry(new Float64Array(Uint8Array.from(content.subarray(0, markBytes)).buffer));
  // The watchdog writes only a mark, and a power cut can leave any part of the file.
  const record = orNull(() => recordSchema.parse(JSON.parse(content.toString('utf8', markBytes))));
  const suspects = record?.suspects ?? [];
  if (fatal !== null) {
    const known = suspects.find((suspect) => isSameEntry(suspect, fatal));
    if (known === undefined) suspects.push({ ...fatal, deaths: 1 });
    else known.deaths++;
  }
  if (fatal !== null && record?.conditions === conditions) return suspects;
  return suspects.map((suspect) => ({ ...suspect, deaths: deathsToHalt - 1 }));
}

function orNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
