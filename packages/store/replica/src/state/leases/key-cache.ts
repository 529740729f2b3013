import { compareText } from '@skerry/base';
import { lowerBound } from '../../store/ordered-map.ts';

/** Reads at most `limit` of a lease's keys from storage, in order, beginning at `from`. */
export type ScanKeys = (from: string, limit: number) => string[];

/** The maximum number of cached keys, which is more than a step of ending a lease reads. */
const cachedKeysMax = 1_024;

/**
 * Caches the first keys of a large lease. The lease ends in steps, each of which deletes some of its first keys. Storage keeps deleted
 * records until its next checkpoint, so a scan from the start would pass all keys of the earlier steps again.
 */
export class LeaseKeyCache {
  /** All keys of the lease that sort before `#next`, in order. */
  readonly #keys: string[];
  #next: string;

  /** `keys` are the lease's first keys, and must not be empty. */
  constructor(keys: readonly string[]) {
    this.#keys = [...keys];
    this.#next = `${keys.at(-1)}\0`;
  }

  first(limit: number, scan: ScanKeys): string[] {
    const more = scan(this.#next, limit - this.#keys.length);
    for (const key of more) this.#keys.push(key);
    if (more.length > 0) this.#next = `${more.at(-1)}\0`;
    const first = this.#keys.slice(0, limit);
    this.#truncate();
    return first;
  }

  onAttach(key: string): void {
    const at = lowerBound(this.#keys, key);
    if (compareText(key, this.#next) >= 0 || this.#keys[at] === key) return;
    this.#keys.splice(at, 0, key);
    this.#truncate();
  }

  onDetach(key: string): void {
    const at = lowerBound(this.#keys, key);
    if (this.#keys[at] === key) this.#keys.splice(at, 1);
  }

  #truncate(): void {
    if (this.#keys.length > cachedKeysMax) this.#next = this.#keys.splice(cachedKeysMax)[0] as string;
  }
}
