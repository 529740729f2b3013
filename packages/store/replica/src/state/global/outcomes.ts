import { hex } from '../../store/keys.ts';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, encoded, record, uint48 } from '../record.ts';
import { decidedOutcomeLayout, horizonLayout, type DecidedOutcome, type Horizon, type RequestId } from './messages.ts';

/** An outcome's record in the index by time. */
interface Usage {
  readonly bytes: number;
  /** The cluster time at which this region stored the outcome. */
  readonly storedMs: number;
}

const usageLayout = record<Usage>({ bytes: count, storedMs: uint48 });
const timeDigits = 12;

/** Identifies an outcome within its partition. */
export function outcomeName(key: string, name: string): string {
  return `${name}/${key}`;
}

/**
 * The outcomes of global writes, by name (`Go/NAME/KEY`) and by time (`Gt/TIME/NAME/KEY`). Both halves of a split keep all of them
 * until the horizon passes.
 */
export class Outcomes {
  horizon: Horizon;
  /** The size of the records. */
  bytes: number;
  readonly #parts: MachineParts;
  readonly #byName: { readonly from: string; readonly to: string };
  readonly #byTime: { readonly from: string; readonly to: string };
  readonly #horizonKey: string;
  readonly #bytesKey: string;

  constructor(parts: MachineParts) {
    const { keys, store } = parts;
    this.#parts = parts;
    this.#byName = keys.range('Go');
    this.#byTime = keys.range('Gt');
    this.#horizonKey = keys.range('Gh').from;
    this.#bytesKey = keys.range('Gb').from;
    this.horizon = decoded(horizonLayout, store.get(this.#horizonKey)) ?? { outcomesMs: 0, arrivalsMs: 0 };
    this.bytes = decoded(count, store.get(this.#bytesKey)) ?? 0;
  }

  /** An outcome behind the horizon counts as dropped, so that regions agree however far their cleanup has come. */
  find(key: string, name: string): DecidedOutcome | null {
    const outcome = this.#stored(outcomeName(key, name));
    return outcome !== null && outcome.timeMs > this.horizon.outcomesMs ? outcome : null;
  }

  /** True if the write may have had an outcome that was dropped. Without an outcome, it must then never be evaluated. */
  mayBeForgotten({ timeMs, idempotency }: RequestId): boolean {
    const { outcomesMs, arrivalsMs } = this.horizon;
    return timeMs <= outcomesMs || (idempotency !== null && idempotency.arrivedMs <= arrivalsMs);
  }

  /** An idempotency key can be used again after the retention, so a later outcome replaces an earlier one. */
  add(outcome: DecidedOutcome): void {
    const { store, header } = this.#parts;
    const name = outcomeName(outcome.key, outcome.name);
    const earlier = this.#stored(name);
    if (earlier !== null && earlier.timeMs >= outcome.timeMs) return;
    if (earlier !== null) this.#delete(this.#timeKey(earlier.timeMs) + name);
    const [key, timeKey] = [this.#byName.from + name, this.#timeKey(outcome.timeMs) + name];
    const stored = encoded(decidedOutcomeLayout, outcome, 256);
    const bytes = key.length + stored.length + timeKey.length;
    store.defer(key, stored);
    store.defer(timeKey, encoded(usageLayout, { bytes, storedMs: header.clusterMs }));
    this.#addBytes(bytes);
  }

  raiseHorizon({ outcomesMs, arrivalsMs }: Horizon): void {
    const known = this.horizon;
    if (outcomesMs <= known.outcomesMs && arrivalsMs <= known.arrivalsMs) return;
    this.horizon = {
      outcomesMs: Math.max(outcomesMs, known.outcomesMs),
      arrivalsMs: Math.max(arrivalsMs, known.arrivalsMs),
    };
    this.#parts.store.defer(this.#horizonKey, encoded(horizonLayout, this.horizon));
  }

  /** The outcome with the earliest time, or null if there is none. */
  oldest(): { readonly timeMs: number; readonly storedMs: number } | null {
    const [first] = this.bytes === 0 ? [] : this.#parts.store.scanQueue({ ...this.#byTime, limit: 1 });
    if (first === undefined) return null;
    const timeMs = Number.parseInt(first.key.slice(this.#byTime.from.length).slice(0, timeDigits), 16);
    return { timeMs, storedMs: decoded(usageLayout, first.value).storedMs };
  }

  /** Deletes up to `limit` outcomes that are behind the horizon. */
  drop(limit: number): void {
    const range = { from: this.#byTime.from, to: this.#timeKey(this.horizon.outcomesMs + 1), limit };
    for (const { key } of this.#parts.store.scanQueue(range)) this.#delete(key);
  }

  /** The outcomes that follow the one with the {@link outcomeName} `after`, up to about `bytesMax`. */
  listAfter(after: string, bytesMax: number): DecidedOutcome[] {
    const outcomes: DecidedOutcome[] = [];
    let bytes = 0;
    for (const { value } of this.#parts.store.scan({ from: `${this.#byName.from}${after}\0`, to: this.#byName.to })) {
      outcomes.push(decoded(decidedOutcomeLayout, value));
      if ((bytes += value.length) >= bytesMax) break;
    }
    return outcomes;
  }

  #stored(name: string): DecidedOutcome | null {
    return this.bytes === 0 ? null : decoded(decidedOutcomeLayout, this.#parts.store.get(this.#byName.from + name));
  }

  #delete(timeKey: string): void {
    const { store } = this.#parts;
    this.#addBytes(-(decoded(usageLayout, store.get(timeKey))?.bytes ?? 0));
    store.deferDelete(timeKey);
    store.deferDelete(this.#byName.from + timeKey.slice(this.#timeKey(0).length));
  }

  #addBytes(addedBytes: number): void {
    this.bytes += addedBytes;
    if (this.bytes === 0) this.#parts.store.deferDelete(this.#bytesKey);
    else this.#parts.store.defer(this.#bytesKey, encoded(count, this.bytes));
  }

  #timeKey(timeMs: number): string {
    return `${this.#byTime.from}${hex(timeMs, timeDigits)}/`;
  }
}
