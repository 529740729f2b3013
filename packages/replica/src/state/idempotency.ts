import type { Idempotency } from '@skerry/api';
import type { Dot, Operation } from '@skerry/crdt';
import { hex, type StateKeys } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import type { StateHeader } from './header.ts';
import { decoded, dot, encoded, optional, record, text } from './record.ts';
import { resultLayout, type CommandResult } from './result.ts';

/** The first attempt of a write that had an idempotency key. */
export interface FirstAttempt {
  readonly fingerprint: string;
  readonly result: CommandResult;
  /** Of the last operation that the attempt made; null if it changed nothing. */
  readonly dot: Dot | null;
}

const layout = record<FirstAttempt>({ fingerprint: text, dot: optional(dot), result: resultLayout });
const timeDigits = 12;

/** The result of a `lookup` that finds no earlier attempt. */
export const noEarlierAttempt: CommandResult = { kind: 'refused', value: null, stamp: null };

/**
 * The results of writes with idempotency keys, by name (`I/NAME`) and by expiry time (`J/TIME/NAME`). A name does not reveal its target
 * key, so both halves of a split keep all records until they expire.
 */
export class IdempotencyRecords {
  readonly #store: StagedStore;
  readonly #header: StateHeader;
  readonly #byName: string;
  readonly #byExpiry: { readonly from: string; readonly to: string };
  /** No record expires before this cluster time; null if that is not known. */
  #nextExpiryMs: number | null = null;

  constructor(keys: StateKeys, store: StagedStore, header: StateHeader) {
    this.#store = store;
    this.#header = header;
    this.#byName = keys.range('I').from;
    this.#byExpiry = keys.range('J');
  }

  find({ name }: Idempotency): FirstAttempt | null {
    return decoded(layout, this.#store.get(this.#byName + name));
  }

  /** The result of a consistent attempt that must not be applied; null if it is the first one. */
  replay(idempotency: Idempotency): CommandResult | null {
    const first = this.find(idempotency);
    if (first === null) return null;
    if (first.fingerprint !== idempotency.fingerprint) return { kind: 'keyReused' };
    return first.result.kind === 'promoted' ? { kind: 'applied', stamp: first.result.stamp } : first.result;
  }

  /** Runs a consistent write, unless an earlier attempt has. */
  once(idempotency: Idempotency, write: () => CommandResult): CommandResult {
    const replayed = this.replay(idempotency);
    if (replayed !== null) return replayed;
    if (idempotency.mode === 'lookup') return noEarlierAttempt;
    const dotBefore = this.#header.lastDot;
    const result = idempotency.mode === 'mark' ? ({ kind: 'applied', stamp: null } as const) : write();
    const { origin, lastDot } = this.#header;
    this.add(idempotency, result, lastDot === dotBefore ? null : { replica: origin, sequence: lastDot });
    return result;
  }

  /** A failed write leaves no trace (I14), so its key can be used again. */
  add({ name, fingerprint, keepMs }: Idempotency, result: CommandResult, last: Dot | null): void {
    if (result.kind === 'error' || result.kind === 'notApplied' || 'isPassing' in result) return;
    const expiresMs = this.#header.clusterMs + keepMs;
    this.#store.defer(this.#byName + name, encoded(layout, { fingerprint, result, dot: last }));
    this.#store.defer(`${this.#expiryKey(expiresMs)}/${name}`, new Uint8Array(0));
    if (this.#nextExpiryMs !== null) this.#nextExpiryMs = Math.min(this.#nextExpiryMs, expiresMs);
  }

  /** Cheap enough for every tick: it reads storage only after records have expired. */
  isAnyDue(clusterMs: number): boolean {
    if (this.#nextExpiryMs === null) {
      const [first] = this.#store.scan({ ...this.#byExpiry, limit: 1 });
      const time = first?.key.slice(this.#byExpiry.from.length).slice(0, timeDigits);
      this.#nextExpiryMs = time === undefined ? Number.POSITIVE_INFINITY : Number.parseInt(time, 16);
    }
    return clusterMs >= this.#nextExpiryMs;
  }

  /** Deletes up to `limit` records whose time is over. */
  expire(limit: number): void {
    const { clusterMs } = this.#header;
    if (!this.isAnyDue(clusterMs)) return;
    const { from } = this.#byExpiry;
    for (const { key } of [...this.#store.scan({ from, to: this.#expiryKey(clusterMs + 1), limit })]) {
      this.#store.deferDelete(key);
      this.#store.deferDelete(this.#byName + key.slice(from.length + timeDigits + 1));
    }
    this.#nextExpiryMs = null;
  }

  #expiryKey(atMs: number): string {
    return this.#byExpiry.from + hex(atMs, timeDigits);
  }
}

/**
 * False for a document's chunk. Later changes may already build on a pending chunk, and would never show without it. Automerge itself
 * applies equal changes once.
 */
export function mayDropRepeated({ body }: Operation): boolean {
  return body.type !== 'document';
}
