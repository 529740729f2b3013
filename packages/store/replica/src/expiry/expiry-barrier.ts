import type { KeyInterval } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import { unpublishedKeysIn, type Period } from '../state/expiry/expired-values.ts';
import { InternalCommandIds } from '../writes/internal-client.ts';
import type { Writes } from '../writes/writes.ts';

type Source = ReplicaContext & { readonly writes: Writes };

interface Wait {
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/** A search that has read this many records assumes that the range has a due key. A wait for one entry costs less than one for the sweep. */
const recordsMax = { decided: 64, published: 1_024 };

/** Delays a consistent call that meets a due key, until the partition has committed that key's expiry (I3, I34). */
export class ExpiryBarrier {
  readonly #replica: Source;
  readonly #ids: InternalCommandIds;
  /** The calls that wait for the next entry that this node requests. */
  readonly #forEntry: Wait[] = [];
  #isRequesting = false;
  /** The calls that wait for the leader's sweep, each until a condition holds. */
  readonly #forSweep: (Wait & { readonly isReady: () => boolean })[] = [];

  constructor(replica: Source) {
    this.#replica = replica;
    this.#ids = new InternalCommandIds(replica);
  }

  /** False if no call has to wait, which callers on hot paths check first. */
  get isNeeded(): boolean {
    const { state, nodeContext } = this.#replica;
    if (state.header.expiry === undefined) return false;
    const nowMs = nodeContext.clocks.wallMs();
    const { expiry } = state.values;
    return expiry.nextDeadlineMs(nowMs) <= nowMs || expiry.hasUnpublished || expiry.needsCorrection(nowMs);
  }

  /** The time for a call that has passed. No clock may replace it, because a renewal from before the deadline can still commit. */
  get timeMs(): number {
    return this.#replica.state.values.expiry.timeMs;
  }

  /**
   * Runs the call once the committed time is current for these keys. Every entry carries the leader's clock, so the call
   * waits for one new entry, and never for that clock to agree with this node's.
   */
  whenDecided(intervals: readonly KeyInterval[], wait: Wait): void {
    const period = { afterMs: this.timeMs, untilMs: this.#replica.nodeContext.clocks.wallMs() };
    if (!this.isNeeded) return wait.run();
    const mayReturn = intervals.length > 0 && this.#replica.state.values.expiry.needsCorrection(period.untilMs);
    if (!mayReturn && !this.#meets(intervals, period, recordsMax.decided)) return wait.run();
    // A scan skips hidden values, so it would miss those whose return is not published yet.
    const isReady = (): boolean => !this.#replica.state.values.expiry.isReturning;
    this.#forEntry.push({
      ...wait,
      run: () => this.whenReady(isReady, wait),
    });
    this.#requestEntry();
  }

  /** Runs the call as soon as the applied state meets `isReady`. */
  whenReady(isReady: () => boolean, wait: Wait): void {
    if (isReady()) wait.run();
    else this.#forSweep.push({ ...wait, isReady });
  }

  /** Like {@link whenDecided}, but also waits until the expiries of these keys have their revisions. */
  whenPublished(intervals: readonly KeyInterval[], wait: Wait): void {
    const run = (): void => {
      const untilMs = this.timeMs;
      if (!this.isNeeded || !this.#meets(intervals, { afterMs: 0, untilMs }, recordsMax.published)) return wait.run();
      // The time can advance faster than the sweep, so the call waits only for the keys that are due now.
      const isReady = (): boolean => {
        const { expiry } = this.#replica.state.values;
        // A correction of the clock can have lowered the time meanwhile.
        const dueMs = Math.min(untilMs, Math.max(expiry.timeMs, this.#replica.nodeContext.clocks.wallMs()));
        return !expiry.isReturning && expiry.nextDeadlineMs(dueMs) > dueMs;
      };
      this.#forSweep.push({ ...wait, isReady });
      // The entry tells the leader's sweep that a call waits for it.
      this.#forEntry.push({ ...wait, run: () => {} });
      this.#requestEntry();
    };
    this.whenDecided(intervals, { ...wait, run });
  }

  /** Call it after the state has changed, and periodically to drop cancelled calls. */
  review(): void {
    if (this.#forSweep.length === 0) return;
    for (const wait of this.#forSweep.splice(0)) {
      if (!wait.isOpen()) continue;
      if (wait.isReady()) wait.run();
      else this.#forSweep.push(wait);
    }
  }

  #meets(intervals: readonly KeyInterval[], period: Period, countMax: number): boolean {
    let left = countMax + intervals.length;
    for (const interval of intervals)
      for (const key of unpublishedKeysIn(this.#replica.state, interval, period))
        if (key !== null || left-- === 0) return true;
    return false;
  }

  #requestEntry(): void {
    if (this.#isRequesting || this.#forEntry.length === 0) return;
    const waits = this.#forEntry.splice(0);
    this.#isRequesting = true;
    const tell = (): void => {
      this.#isRequesting = false;
      for (const { run, isOpen } of waits) if (isOpen()) run();
      this.#requestEntry();
    };
    // The fence of an unused ID changes no value.
    this.#replica.writes.resolve(this.#ids.next(), { open: true, tell }, null);
  }
}
