import type { Runtime } from '@skerry/client';
import { readFailureMark, type FailureMark, type HarmMark, type RolloutKeys } from '@skerry/delivery-records';
import { passed } from '@skerry/recipes/copy';
import { HarmWatch } from './harm-watch.ts';
import type { Attempt, Leased, LeasedRecords } from '../reports/leased-records.ts';
import type { Listing, RegionCalls } from '../reports/region-calls.ts';
import type { Refusal } from '../state/start.ts';
import { backoffMs } from '../timing.ts';

export interface StoredMark extends FailureMark {
  readonly key: string;
}

interface Watch {
  readonly digest: string;
  readonly stop: AbortController;
  mark: StoredMark | null;
  /** It begins with the version's first mark of any kind, so that a good change costs no further call. */
  harm: HarmWatch | null;
}

export interface MarksOwner {
  readonly name: string;
  readonly keys: RolloutKeys;
  readonly runtime: Runtime;
  readonly records: LeasedRecords;
  readonly onChange: () => void;
}

/** The key of a mark has this number minus its failures, so that a listing begins with the latest failure. */
const failuresMax = 999_999;
/** JSON takes up to 6 bytes for a character, and a report is limited in size. */
export const reasonLengthMax = 300;

/**
 * Reads the failure mark of a version that has the most failures. A malformed mark counts too, because its meaning is in its key.
 * `isEmpty` is true if the version has no harm marks either.
 */
export async function latestMark(
  calls: RegionCalls,
  { keys, digest }: { readonly keys: RolloutKeys; readonly digest: string },
  listing: Listing,
): Promise<{ readonly mark: StoredMark | null; readonly isEmpty: boolean }> {
  const [entry] = await calls.list(keys.mark(digest, ''), { ...listing, limit: 1 });
  if (entry === undefined || entry.key.startsWith(keys.harm(digest, '')))
    return { mark: null, isEmpty: entry === undefined };
  const unknown = { name: 'another instance', reason: 'unknown', failures: 1 };
  return { mark: { ...unknown, ...readFailureMark(entry.value ?? null), key: entry.key }, isEmpty: false };
}

/** Sets the instance's own failure mark, watches for those of others, and removes the marks of a version that has started. */
export class FailureMarks {
  readonly #owner: MarksOwner;
  #watch: Watch | null = null;
  #own: { readonly refusal: Refusal; readonly stop: AbortController; isStored: boolean } | null = null;
  #clearing = new AbortController();

  constructor(owner: MarksOwner) {
    this.#owner = owner;
  }

  /** A mark of the watched version. While the instance is not registered, this is the last one that it knew of. */
  get mark(): StoredMark | null {
    return this.#watch?.mark ?? null;
  }

  /** The harm marks of the watched version. */
  get harm(): readonly HarmMark[] {
    return this.#watch?.harm?.marks ?? [];
  }

  /** The instance's own failure is not stored yet. */
  get isStoring(): boolean {
    return this.#own?.isStored === false;
  }

  /** Watches the marks of one version, or of none. An instance watches one failure mark at a time, however many there are. */
  watch(digest: string | null): void {
    if (digest === (this.#watch?.digest ?? null)) return;
    this.#watch?.stop.abort();
    this.#watch = null;
    if (digest === null) return;
    const { keys, runtime, records, onChange } = this.#owner;
    const watch: Watch = { digest, stop: new AbortController(), mark: null, harm: null };
    this.#watch = watch;
    const [prefix, harmPrefix] = [keys.mark(digest, ''), keys.harm(digest, '')];
    const watchHarm = (): void => void (watch.harm ??= new HarmWatch(harmPrefix, this.#owner, watch.stop.signal));
    const hasFailure = (marks: ReadonlyMap<string, unknown>): boolean => {
      if (marks.size > 0) watchHarm();
      return [...marks.keys()].some((key) => !key.startsWith(harmPrefix));
    };
    const follow: Attempt<void> = async (calls, signal) => {
      for (let repeats = 0; ;) {
        const { mark, isEmpty } = await latestMark(calls, { keys, digest }, { signal });
        if (!isEmpty) watchHarm();
        // A lagging watch can contradict the listing.
        repeats = mark?.key === watch.mark?.key ? repeats + 1 : 0;
        watch.mark = mark;
        if (repeats === 0) onChange();
        if (repeats > 1) await passed(runtime, backoffMs(repeats), signal);
        if (mark === null) await calls.watchUntil(prefix, { prefix: true, signal }, hasFailure);
        else await calls.watchUntil(mark.key, { prefix: false, signal }, ({ size }) => size === 0);
      }
    };
    void records.insist(follow, watch.stop.signal);
  }

  /** Keeps a mark stored for the instance's latest failure, or removes it. */
  set(refusal: Refusal | null): void {
    const earlier = this.#own;
    if (refusal === (earlier?.refusal ?? null)) return;
    if (refusal === null) {
      this.#own = null;
      return earlier?.stop.abort();
    }
    const { name, keys, records, onChange } = this.#owner;
    const own = { refusal, stop: new AbortController(), isStored: false };
    this.#own = own;
    const write: Attempt<Leased> = async (calls, signal) => {
      const { mark: latest } = await latestMark(calls, { keys, digest: refusal.digest }, { signal });
      const counted = (latest?.failures ?? 0) + (own.isStored ? 0 : 1);
      const failures = Math.min(failuresMax, Math.max(Math.floor(counted), refusal.tries));
      const key = keys.mark(refusal.digest, `${String(failuresMax - failures).padStart(6, '0')}:${calls.nextId()}`);
      const value: FailureMark = { name, reason: refusal.reason.slice(0, reasonLengthMax), failures };
      const record = await records.create(calls, { key, value }, signal);
      own.isStored = true;
      // The earlier mark may be the only one, so it stays until this one is stored.
      earlier?.stop.abort();
      onChange();
      return record;
    };
    void records.maintain(null, write, own.stop.signal).then(() => earlier?.stop.abort());
  }

  /** Removes all failure marks of a version that has started here, which ends the wait of the other instances. A start disproves no harm mark. */
  clear(digest: string): void {
    const { keys, records } = this.#owner;
    this.#clearing.abort();
    this.#clearing = new AbortController();
    const clear: Attempt<void> = async (calls, signal) => {
      const marks = await calls.list(keys.mark(digest, ''), { signal });
      const [latest, ...others] = marks.filter(({ key }) => !key.startsWith(keys.harm(digest, '')));
      // An instance whose watched mark disappears watches the latest one next, so that one goes last.
      await Promise.all(others.map(({ key }) => calls.delete(key)));
      if (latest !== undefined) await calls.delete(latest.key);
    };
    void records.insist(clear, this.#clearing.signal);
  }

  close(): void {
    this.watch(null);
    this.set(null);
    this.#clearing.abort();
  }
}
