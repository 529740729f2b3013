import type { Runtime } from '@skerry/client';
import { readHarmMark, type HarmMark } from '@skerry/delivery-records';
import type { Attempt, LeasedRecords } from '../reports/leased-records.ts';
import { regionsPollMs } from '../reports/region-calls.ts';
import { Wakeup } from '../timing.ts';

/**
 * Returns the marks that hold a version back, or none if they are fewer than the budget (I32). `keyVersion` is that of the instance's last
 * good version. A mark from before it belongs to an earlier time at which the same values were stored, and must not delay a rollback.
 */
export function blockingHarm(marks: readonly HarmMark[], budget: number, keyVersion: string | null): HarmMark[] {
  const current = marks.filter((mark) => mark.keyVersion === null || mark.keyVersion >= (keyVersion ?? ''));
  return current.length < budget ? [] : current;
}

export function harmMarksOf(values: Iterable<Uint8Array | null>): HarmMark[] {
  return [...values].flatMap((value) => readHarmMark(value) ?? []);
}

export interface HarmWatcher {
  readonly runtime: Runtime;
  readonly records: LeasedRecords;
  readonly onChange: () => void;
}

/** Follows the harm marks of one version, until the signal aborts. */
export class HarmWatch {
  /** The marks of the regions that are up. While the instance is not registered, these are the last ones that it knew of. */
  marks: readonly HarmMark[] = [];

  constructor(prefix: string, { runtime, records, onChange }: HarmWatcher, stop: AbortSignal) {
    const follow: Attempt<void> = async (calls, attempt) => {
      const over = new AbortController();
      const signal = AbortSignal.any([attempt, over.signal]);
      const changed = new Wakeup();
      let stored = null as HarmMark[] | null;
      const onValues = (values: ReadonlyMap<string, Uint8Array>): boolean => {
        stored = harmMarksOf(values.values());
        changed.wake();
        return false;
      };
      calls.watchUntil(prefix, { prefix: true, signal }, onValues).catch((error: unknown) => over.abort(error));
      try {
        for (;;) {
          signal.throwIfAborted();
          const seen = stored;
          const marks = seen === null ? this.marks : await calls.ofRegionsUp(seen, signal);
          const isChanged = marks.length !== this.marks.length || marks.some((mark, at) => mark !== this.marks[at]);
          this.marks = marks;
          if (isChanged) onChange();
          const hasRemote = seen?.some(({ region }) => region !== calls.region) === true;
          if (seen === stored) await changed.wait(runtime, hasRemote ? regionsPollMs : Infinity, signal);
        }
      } finally {
        over.abort();
      }
    };
    void records.insist(follow, stop);
  }
}
