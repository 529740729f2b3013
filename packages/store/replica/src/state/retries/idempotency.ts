import type { Idempotency } from '@skerry/api';
import type { Dot, Operation } from '@skerry/crdt';
import { hex, type StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { hasRule } from '../legacy/replay-rules.ts';
import type { StateHeader } from '../header.ts';
import { count, decoded, dot, encoded, list, optional, record, text, type Field } from '../encoding/record.ts';
import { resultLayout, type CommandResult } from '../result.ts';
import { SharedValues } from './shared-values.ts';
import { tagged } from '../encoding/tagged.ts';
import { lastWriterOf } from '../regions/restarts.ts';

/** The first attempt of a write that had an idempotency key. */
export interface FirstAttempt {
  readonly fingerprint: string;
  readonly result: CommandResult;
  /** The dot (write ID) of the attempt's last operation; null if it changed nothing. */
  readonly dot: Dot | null;
}

/**
 * For each value of a result, in order: the name of the shared value that replaces it, or null if it is stored inline.
 */
type SharedNames = readonly (string | null)[];

interface StoredAttempt extends FirstAttempt {
  readonly shared?: SharedNames | undefined;
}

/**
 * The storage that a record frees when it expires. Records from before cluster version 0.4 have none, and do not count
 * toward the limit.
 */
interface Usage {
  readonly bytes?: number | undefined;
  readonly shared?: SharedNames | undefined;
}

const sharedNames = list(optional(text));
const attemptLayout = record<FirstAttempt>({ fingerprint: text, dot: optional(dot), result: resultLayout });
const attemptFields = tagged<Pick<StoredAttempt, 'shared'>>({ shared: [1, sharedNames] });
const layout: Field<StoredAttempt> = {
  write(w, attempt) {
    attemptLayout.write(w, attempt);
    if (attempt.shared !== undefined) attemptFields.write(w, attempt);
  },
  read: (r) => ({ ...attemptLayout.read(r), ...(r.remaining > 0 && attemptFields.read(r)) }),
};
const usageLayout = tagged<Usage>({ bytes: [1, count], shared: [2, sharedNames] });
const timeDigits = 12;

/** The result of a `lookup` that finds no earlier attempt. */
export const noEarlierAttempt: CommandResult = { kind: 'refused', value: null, stamp: null };

/** The fingerprint of a record that reserves its name for a global write. It matches no request, so no regional attempt is applied. */
const reservedForGlobal = 'global';

/**
 * The results of writes with idempotency keys, by name (`I/NAME`) and by expiry time (`J/TIME/NAME`). A name does not reveal its target
 * key, so both halves of a split keep all records until they expire. A small request can read a large value, so from cluster version 0.4 a partition
 * stores each such value once for all results that contain it.
 */
export class IdempotencyRecords {
  readonly #store: StagedStore;
  readonly #header: StateHeader;
  readonly #byName: string;
  readonly #byExpiry: { readonly from: string; readonly to: string };
  readonly #values: SharedValues;
  readonly #bytesKey: string;
  #bytes: number;
  /** No record expires before this cluster time; null if that is not known. */
  #nextExpiryMs: number | null = null;

  constructor(keys: StateKeys, store: StagedStore, header: StateHeader) {
    this.#store = store;
    this.#header = header;
    this.#byName = keys.range('I').from;
    this.#byExpiry = keys.range('J');
    this.#values = new SharedValues({ keys, store }, 'I', (addedBytes) => this.#addBytes(addedBytes));
    this.#bytesKey = keys.range('Ib').from;
    this.#bytes = decoded(count, store.get(this.#bytesKey)) ?? 0;
  }

  /** The size of the records and their shared values. */
  get bytes(): number {
    return this.#bytes;
  }

  has({ name }: Pick<Idempotency, 'name'>): boolean {
    return this.#store.get(this.#byName + name) !== undefined;
  }

  find({ name }: Pick<Idempotency, 'name'>): FirstAttempt | null {
    const stored = decoded(layout, this.#store.get(this.#byName + name));
    if (stored?.shared === undefined) return stored;
    const { shared, result, ...attempt } = stored;
    const restored = mapResultValues(result, (value, at) =>
      shared[at] == null ? value : this.#values.read(shared[at]),
    );
    return { ...attempt, result: restored };
  }

  /** The result for a consistent retry, which must not be applied; null if this is the first attempt. */
  replay(idempotency: Pick<Idempotency, 'name' | 'fingerprint'>): CommandResult | null {
    const first = this.find(idempotency);
    if (first === null) return null;
    if (first.fingerprint !== idempotency.fingerprint) return { kind: 'keyReused' };
    return first.result.kind === 'promoted' ? { kind: 'applied', stamp: first.result.stamp } : first.result;
  }

  /** The first attempt with this name, unless that was a global write. */
  findRegional(name: string): FirstAttempt | null {
    const first = this.find({ name });
    return first?.fingerprint === reservedForGlobal ? null : first;
  }

  /** Reserves the name for a global write, whose outcome is stored elsewhere. Returns false if a regional write has used it. */
  reserveForGlobal(name: string, keepMs: number): boolean {
    if (this.has({ name })) return this.findRegional(name) === null;
    this.add({ name, fingerprint: reservedForGlobal, keepMs, mode: 'mark' }, { kind: 'keyReused' }, null);
    return true;
  }

  /** Runs a consistent write, or replays the result of an earlier attempt. */
  runOnce(idempotency: Idempotency, write: () => CommandResult): CommandResult {
    const replayed = this.replay(idempotency);
    if (replayed !== null) return replayed;
    if (idempotency.mode === 'lookup') return noEarlierAttempt;
    if (idempotency.failure !== undefined) {
      const failed = { kind: 'conditionFailed', failure: idempotency.failure } as const;
      this.add(idempotency, failed, null);
      return failed;
    }
    const dotBefore = this.#header.lastDot;
    const result = idempotency.mode === 'mark' ? ({ kind: 'applied', stamp: null } as const) : write();
    const dot = { replica: lastWriterOf(this.#header), sequence: this.#header.lastDot };
    this.add(idempotency, result, dot.sequence === dotBefore ? null : dot);
    return result;
  }

  /** Records a first attempt. A failed write is not recorded (I14), so its key can be used again. */
  add({ name, fingerprint, keepMs }: Idempotency, result: CommandResult, lastWrite: Dot | null): void {
    // `isPassing` marks a result that is never stored (see `UnstoredResult`).
    if (result.kind === 'error' || result.kind === 'notApplied' || 'isPassing' in result) return;
    // The retry of a patch reads the document again, so it can succeed. So can the global retry of a regional condition.
    if (result.kind === 'rejected' && (result.code === 'NOT_FOUND' || result.code === 'SCOPE_REQUIRED')) return;
    const expiresMs = this.#header.clusterMs + keepMs;
    const [key, expiryKey] = [this.#byName + name, `${this.#expiryKey(expiresMs)}/${name}`];
    const isCounted = hasRule(this.#header.clusterVersion, 'countedIdempotency');
    const attempt: StoredAttempt = {
      fingerprint,
      dot: lastWrite,
      ...(isCounted ? this.#shareValues(result) : { result }),
    };
    const stored = encoded(layout, attempt);
    const bytes = key.length + stored.length + expiryKey.length;
    this.#store.defer(key, stored);
    this.#store.defer(
      expiryKey,
      isCounted ? encoded(usageLayout, { bytes, shared: attempt.shared }) : new Uint8Array(0),
    );
    if (isCounted) this.#addBytes(bytes);
    if (this.#nextExpiryMs !== null) this.#nextExpiryMs = Math.min(this.#nextExpiryMs, expiresMs);
  }

  /** The index key of the first record that has expired by `clusterMs`, or null if there is none. */
  firstExpired(clusterMs: number): string | null {
    const [first] = this.#hasExpired(clusterMs) ? this.#store.scanQueue({ ...this.#byExpiry, limit: 1 }) : [];
    return first?.key ?? null;
  }

  /** Cheap enough for every tick: it reads storage only after records have expired. */
  #hasExpired(clusterMs: number): boolean {
    if (this.#nextExpiryMs === null) {
      const [first] = this.#store.scanQueue({ ...this.#byExpiry, limit: 1 });
      const time = first?.key.slice(this.#byExpiry.from.length).slice(0, timeDigits);
      this.#nextExpiryMs = time === undefined ? Number.POSITIVE_INFINITY : Number.parseInt(time, 16);
    }
    return clusterMs >= this.#nextExpiryMs;
  }

  /** Deletes up to `limit` expired records. */
  expire(limit: number): void {
    const { clusterMs } = this.#header;
    if (!this.#hasExpired(clusterMs)) return;
    const { from } = this.#byExpiry;
    const expired = Array.from(
      this.#store.scanQueue({ from, to: this.#expiryKey(clusterMs + 1), limit }),
      ({ key, value }) => ({
        key,
        usage: value.length === 0 ? {} : decoded(usageLayout, value),
      }),
    );
    for (const { key, usage } of expired) {
      for (const name of usage.shared ?? []) if (name !== null) this.#values.release(name);
      if (usage.bytes !== undefined) this.#addBytes(-usage.bytes);
      this.#store.deferDelete(key);
      this.#store.deferDelete(this.#byName + key.slice(from.length + timeDigits + 1));
    }
    this.#nextExpiryMs = null;
  }

  #shareValues(result: CommandResult): Pick<StoredAttempt, 'result' | 'shared'> {
    const shared: (string | null)[] = [];
    const rest = mapResultValues(result, (value) => {
      const name = this.#values.retain(value);
      shared.push(name);
      return name === null ? value : null;
    });
    return shared.some((name) => name !== null) ? { result: rest, shared } : { result };
  }

  #addBytes(addedBytes: number): void {
    this.#bytes += addedBytes;
    if (this.#bytes === 0) this.#store.deferDelete(this.#bytesKey);
    else this.#store.defer(this.#bytesKey, encoded(count, this.#bytes));
  }

  #expiryKey(atMs: number): string {
    return this.#byExpiry.from + hex(atMs, timeDigits);
  }
}

/** Replaces the values of registers that a result contains, in order. */
function mapResultValues(
  result: CommandResult,
  replace: (value: Uint8Array | null, at: number) => Uint8Array | null,
): CommandResult {
  if (result.kind === 'refused') return { ...result, value: replace(result.value, 0) };
  if (result.kind !== 'txn') return result;
  return { ...result, results: result.results.map((one, at) => ({ ...one, value: replace(one.value, at) })) };
}

/**
 * True if a repeated pending write can be dropped. A document's chunk cannot: later changes may already depend on it,
 * and would never become visible without it. Automerge itself deduplicates equal changes.
 */
export function mayDropRepeated({ body }: Operation): boolean {
  return body.type !== 'document';
}
