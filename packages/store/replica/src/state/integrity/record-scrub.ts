import { mixHash } from '@skerry/base';
import { stateKindLength } from '../../store/keys.ts';
import { isHashedRecord } from '../../store/write-hash.ts';
import type { StateHash } from './checkpoints.ts';
import type { MachineParts } from '../machine-parts.ts';
import type { ScrubBudget } from './value-sums.ts';

/** The log must have stayed the same for this long before a scan. Each interrupted scan doubles that, so few are wasted. */
const restMsMin = 1_000;
/**
 * Values have their own scrub. The header and the digests are written only when the node saves, and `m` depends on its
 * progress in deleting moved keys.
 */
const skippedKinds = 'khbm';

/** A scan of the state at `index`, which continues at the storage key `from`. */
interface Scan {
  readonly index: number;
  readonly startMs: number;
  from: string;
  hash: number;
}

/**
 * Hashes the stored records other than values, such as leases, the history and the region logs (I36). Keeping that hash
 * current would cost each write further reads. So it is valid only at one index, and needs a log that does not grow meanwhile.
 */
export class RecordScrub {
  /** The hash of the last completed scan. */
  result: StateHash | null = null;
  readonly #parts: MachineParts;
  /** The applied index at which a scan is wanted: `any` until one has completed, and null for none. */
  #wantedAt: number | 'any' | null;
  #restMs = restMsMin;
  #scan: Scan | null = null;

  constructor(parts: MachineParts, isWanted: boolean) {
    this.#parts = parts;
    this.#wantedAt = isWanted ? 'any' : null;
  }

  get isWanted(): boolean {
    return this.#wantedAt === 'any' || this.#wantedAt === this.#parts.header.applied;
  }

  /** Scans as soon as the log stops growing. */
  restart(): void {
    this.#wantedAt = 'any';
    this.#restMs = restMsMin;
  }

  /** Scans only if the log stays at `index`, for which a peer has a hash. A scan at a later index would make that peer scan again. */
  match(index: number): void {
    if (index === this.#parts.header.applied && this.result?.index !== index && this.#wantedAt !== 'any')
      this.#wantedAt = index;
  }

  step(budget: ScrubBudget, nowMs: number): void {
    if (!this.isWanted) return;
    const { applied: index, term } = this.#parts.header;
    const { from } = this.#parts.keys;
    if (this.#scan?.index !== index) {
      if (this.#scan !== null && this.#scan.from !== from) this.#restMs *= 2;
      this.#scan = { index, startMs: nowMs + this.#restMs, from, hash: 0 };
    }
    if (nowMs < this.#scan.startMs || !this.#continue(this.#scan, budget)) return;
    this.result = { covers: 'records', after: 0, index, term, hash: this.#scan.hash >>> 0 };
    this.#scan = null;
    this.#wantedAt = null;
  }

  /** Returns true at the end of the state. */
  #continue(scan: Scan, budget: ScrubBudget): boolean {
    const { store, keys } = this.#parts;
    for (const { key, value } of store.scan({ from: scan.from, to: keys.to })) {
      const kind = key.charAt(stateKindLength - 1);
      if (!isHashedRecord(key) || skippedKinds.includes(kind)) {
        scan.from = keys.from + String.fromCharCode(kind.charCodeAt(0) + 1);
        return this.#continue(scan, budget);
      }
      scan.from = `${key}\0`;
      if (!this.#hasMoved(key)) scan.hash = mixHash(scan.hash, store.writeHash.hashOf(key, value));
      budget.bytes -= value.length;
      if (--budget.records <= 0 || budget.bytes <= 0) return false;
    }
    return true;
  }

  /** True for the attachment to a lease of a key that a split has moved. Each node deletes those at its own pace. */
  #hasMoved(name: string): boolean {
    const { keys, owns } = this.#parts;
    const { from } = keys.range('q');
    return name.startsWith(from) && !owns(name.slice(name.indexOf('/', from.length) + 1));
  }
}
