import { passed } from '@skerry/recipes/copy';
import type { Claimant } from './slot-claim.ts';
import type { Attempt, Leased } from '../reports/leased-records.ts';

/** Tells the other instances that this one has survived a reload, and waits for the same news from them (I32). */
export class Survivals {
  readonly #owner: Claimant;
  readonly #onChange: () => void;
  #watch: { readonly digest: string; readonly stop: AbortController; isSurvived: boolean } | null = null;
  /** Removes the instance's own record. */
  #own = new AbortController();

  constructor(owner: Claimant, onChange: () => void) {
    this.#owner = owner;
    this.#onChange = onChange;
  }

  /** Begins or continues to wait, and returns true once an instance has survived the reload of this version. */
  watch(digest: string): boolean {
    if (this.#watch?.digest === digest) return this.#watch.isSurvived;
    this.unwatch();
    const { keys, records } = this.#owner;
    const watch = { digest, stop: new AbortController(), isSurvived: false };
    this.#watch = watch;
    const wait: Attempt<void> = async (calls, signal) => {
      await calls.watchUntil(keys.survival(digest, ''), { prefix: true, signal }, ({ size }) => size > 0);
      watch.isSurvived = true;
      this.#onChange();
    };
    void records.insist(wait, watch.stop.signal);
    return false;
  }

  unwatch(): void {
    this.#watch?.stop.abort();
    this.#watch = null;
  }

  /** The record lasts only briefly, so that an idle fleet renews no lease for it. An instance that comes later tests the reload again. */
  announce(digest: string): void {
    const { keys, runtime, budget, records } = this.#owner;
    this.withdraw();
    const own = (this.#own = new AbortController());
    const write: Attempt<Leased> = (calls, signal) =>
      records.create(calls, { key: keys.survival(digest, calls.nextId()), value: {} }, signal);
    void records.maintain(null, write, own.signal);
    void passed(runtime, budget.patienceMs, own.signal).then(() => own.abort());
  }

  withdraw(): void {
    this.#own.abort();
  }
}
