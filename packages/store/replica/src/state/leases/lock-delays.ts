import { hex, type StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { decoded, encoded, uint48 } from '../encoding/record.ts';

const timeDigits = 12;

/**
 * Keys that cannot be locked for a while, because a session ended while it held them. The delay gives a holder that is still running
 * time to notice. Times are cluster times, so a period without a leader does not count.
 */
export class LockDelays {
  readonly #store: StagedStore;
  readonly #byKey: string;
  readonly #byTime: string;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#store = store;
    this.#byKey = keys.range('L').from;
    this.#byTime = keys.range('M').from;
  }

  isDelayed(key: string, clusterMs: number): boolean {
    return clusterMs < (this.#untilMs(key) ?? 0);
  }

  set(key: string, untilMs: number): void {
    const oldMs = this.#untilMs(key);
    if (oldMs !== null) this.#store.deferDelete(this.#timeIndexKey(oldMs, key));
    this.#store.defer(this.#byKey + key, encoded(uint48, untilMs));
    this.#store.defer(this.#timeIndexKey(untilMs, key), new Uint8Array(0));
  }

  /** The index key of the first delay that has expired by `clusterMs`, or null if there is none. */
  firstExpired(clusterMs: number): string | null {
    return this.#expiredKeys(clusterMs, 1)[0] ?? null;
  }

  /** Deletes at most `limit` expired delays. */
  collect(clusterMs: number, limit: number): void {
    for (const storageKey of this.#expiredKeys(clusterMs, limit)) {
      this.#store.deferDelete(storageKey);
      this.#store.deferDelete(this.#byKey + storageKey.slice(this.#byTime.length + timeDigits + 1));
    }
  }

  #expiredKeys(clusterMs: number, limit: number): string[] {
    const range = { from: this.#byTime, to: this.#timeIndexKey(clusterMs + 1, ''), limit };
    return this.#store.scanQueue(range).map(({ key }) => key);
  }

  #untilMs(key: string): number | null {
    return decoded(uint48, this.#store.get(this.#byKey + key));
  }

  #timeIndexKey(untilMs: number, key: string): string {
    return `${this.#byTime}${hex(untilMs, timeDigits)}/${key}`;
  }
}
