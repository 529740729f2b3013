import { assertPresent } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import { hex } from '../../store/keys.ts';
import type { MachineParts } from '../machine-parts.ts';
import { count, decoded, dot, encoded, optional, record, text, uint48 } from '../encoding/record.ts';
import { SharedValues } from '../retries/shared-values.ts';
import { decidedOutcomeLayout, horizonLayout, type DecidedOutcome, type Horizon, type RequestId } from './messages.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';

/** An outcome's record in the index by time. */
interface Usage {
  readonly dot: Dot;
  readonly bytes: number;
  readonly shared: string | null;
  /** The cluster time that corresponds to the time of the outcome: when this region stored it, plus its postdating. */
  readonly datedMs: number;
}

export interface OutcomeAge {
  readonly timeMs: number;
  /** See {@link Usage.datedMs}. */
  readonly datedMs: number;
}

const usageLayout = record<Usage>({ dot, bytes: count, shared: optional(text), datedMs: uint48 });

/** Below cluster version 0.9, many refusals can hold one large value, so `shared` names that value in place of a copy. */
interface StoredOutcome {
  readonly outcome: DecidedOutcome;
  readonly shared: string | null;
}

const storedLayout = record<StoredOutcome>({ outcome: decidedOutcomeLayout, shared: optional(text) });
const timeDigits = 12;

/** Identifies an outcome within its partition. */
export function outcomeName(key: string, name: string): string {
  return `${name}/${key}`;
}

/** One class of outcomes, which has its own horizon and budget. */
interface Account {
  readonly byTime: { readonly from: string; readonly to: string };
  readonly bytesKey: string;
  /** The size of the records. */
  bytes: number;
}

/**
 * The outcomes of global writes by dot (`Gd/ERA/SEQ`), with indexes by name (`Go/NAME/KEY`) and by time (`Gt/TIME/NAME/KEY`). From cluster
 * version 0.9, the *plain* ones, which have no idempotency key, have their own index by time (`Gu`). Both halves of a split keep all of
 * them until the horizon passes.
 */
export class Outcomes {
  horizon: Horizon;
  readonly #parts: MachineParts;
  readonly #values: SharedValues;
  readonly #byDot: string;
  readonly #byName: string;
  readonly #horizonKey: string;
  readonly #keyed: Account;
  readonly #plain: Account;

  constructor(parts: MachineParts) {
    const { keys, store } = parts;
    const accountOf = (byTime: Account['byTime'], { from: bytesKey }: Account['byTime']): Account => ({
      byTime,
      bytesKey,
      bytes: decoded(count, store.get(bytesKey)) ?? 0,
    });
    this.#parts = parts;
    this.#keyed = accountOf(keys.range('Gt'), keys.range('Gb'));
    this.#plain = accountOf(keys.range('Gu'), keys.range('Gc'));
    this.#values = new SharedValues(parts, 'G', (addedBytes) => this.#addBytes(this.#keyed, addedBytes));
    this.#byDot = keys.range('Gd').from;
    this.#byName = keys.range('Go').from;
    this.#horizonKey = keys.range('Gh').from;
    this.horizon = decoded(horizonLayout, store.get(this.#horizonKey)) ?? { outcomesMs: 0, arrivalsMs: 0 };
  }

  /** The size of all records. */
  get bytes(): number {
    return this.#keyed.bytes + this.#plain.bytes;
  }

  get plainBytes(): number {
    return this.#plain.bytes;
  }

  /** The time up to which the outcomes with, or without, an idempotency key are dropped. */
  horizonMs(isPlain: boolean): number {
    return Math.max(this.horizon.outcomesMs, isPlain ? (this.horizon.plainMs ?? 0) : 0);
  }

  /** An outcome behind the horizon counts as dropped, so that regions agree however far their cleanup has come. */
  find(key: string, name: string): DecidedOutcome | null {
    const outcome = this.#stored(outcomeName(key, name));
    return outcome !== null && outcome.timeMs > this.horizonMs(outcome.fingerprint === null) ? outcome : null;
  }

  /** True if the write may have had an outcome that was dropped. Without an outcome, it must then never be evaluated. */
  mayBeForgotten({ timeMs, idempotency }: RequestId): boolean {
    if (idempotency === null) return timeMs <= this.horizonMs(true);
    return timeMs <= this.horizon.outcomesMs || idempotency.arrivedMs <= this.horizon.arrivalsMs;
  }

  /** An idempotency key can be used again after the retention, so a later outcome replaces an earlier one. */
  add(outcome: DecidedOutcome): void {
    const { store, header } = this.#parts;
    const name = outcomeName(outcome.key, outcome.name);
    const earlier = this.#stored(name);
    if (earlier !== null && earlier.timeMs >= outcome.timeMs) return;
    if (earlier !== null)
      for (const one of [this.#keyed, this.#plain]) {
        const earlierKey = timeKeyOf(one, earlier.timeMs) + name;
        if (store.get(earlierKey) !== undefined) this.#delete(one, earlierKey);
      }
    const account = outcome.fingerprint === null && isAtLeast(header.clusterVersion, 9) ? this.#plain : this.#keyed;
    const [dotKey, nameKey] = [this.#dotKey(outcome.dot), this.#byName + name];
    const timeKey = timeKeyOf(account, outcome.timeMs) + name;
    const { result } = outcome;
    const shared = result.kind === 'refused' ? this.#values.retain(result.value) : null;
    const stored = encoded(
      storedLayout,
      { outcome: shared === null ? outcome : withValue(outcome, null), shared },
      256,
    );
    const bytes = dotKey.length + stored.length + nameKey.length + timeKey.length;
    store.defer(dotKey, stored);
    store.defer(nameKey, encoded(dot, outcome.dot));
    const datedMs = Math.min(2 ** 48 - 1, header.clusterMs + outcome.postdatedMs);
    store.defer(timeKey, encoded(usageLayout, { dot: outcome.dot, bytes, shared, datedMs }));
    this.#addBytes(account, bytes);
  }

  raiseHorizon({ outcomesMs, arrivalsMs, plainMs = 0 }: Horizon): void {
    const known = this.horizon;
    const latestPlainMs = Math.max(plainMs, known.plainMs ?? 0);
    if (outcomesMs <= known.outcomesMs && arrivalsMs <= known.arrivalsMs && plainMs <= (known.plainMs ?? 0)) return;
    this.horizon = {
      outcomesMs: Math.max(outcomesMs, known.outcomesMs),
      arrivalsMs: Math.max(arrivalsMs, known.arrivalsMs),
      ...(latestPlainMs > 0 && { plainMs: latestPlainMs }),
    };
    this.#parts.store.defer(this.#horizonKey, encoded(horizonLayout, this.horizon));
  }

  /** The plain, or the other, outcome with the earliest time, or null if there is none. */
  oldest(isPlain: boolean): OutcomeAge | null {
    const { byTime, bytes } = isPlain ? this.#plain : this.#keyed;
    const [first] = bytes === 0 ? [] : this.#parts.store.scanQueue({ ...byTime, limit: 1 });
    if (first === undefined) return null;
    const timeMs = Number.parseInt(first.key.slice(byTime.from.length).slice(0, timeDigits), 16);
    return { timeMs, datedMs: decoded(usageLayout, first.value).datedMs };
  }

  /** Deletes up to `limit` outcomes of each class that are behind their horizon. */
  drop(limit: number): void {
    for (const account of [this.#keyed, this.#plain]) {
      const to = timeKeyOf(account, this.horizonMs(account === this.#plain) + 1);
      for (const { key } of this.#parts.store.scanQueue({ from: account.byTime.from, to, limit }))
        this.#delete(account, key);
    }
  }

  /** The outcomes of the era that follow the dot `after`, up to about `bytesMax`. */
  listAfter({ replica, sequence }: Dot, bytesMax: number): DecidedOutcome[] {
    const outcomes: DecidedOutcome[] = [];
    const range = { from: this.#dotKey({ replica, sequence: sequence + 1 }), to: `${this.#byDot}${hex(replica, 12)}0` };
    let bytes = 0;
    for (const { value } of this.#parts.store.scan(range)) {
      const outcome = this.#decode(value);
      outcomes.push(outcome);
      bytes += value.length + (outcome.result.kind === 'refused' ? (outcome.result.value?.length ?? 0) : 0);
      if (bytes >= bytesMax) break;
    }
    return outcomes;
  }

  #stored(name: string): DecidedOutcome | null {
    const { store } = this.#parts;
    const found = this.bytes === 0 ? null : decoded(dot, store.get(this.#byName + name));
    return found && this.#decode(assertPresent(store.get(this.#dotKey(found)), 'an indexed outcome is stored'));
  }

  #decode(bytes: Uint8Array): DecidedOutcome {
    const { outcome, shared } = decoded(storedLayout, bytes);
    return shared === null ? outcome : withValue(outcome, this.#values.read(shared));
  }

  #delete(account: Account, timeKey: string): void {
    const { store } = this.#parts;
    const usage = assertPresent(decoded(usageLayout, store.get(timeKey)), 'an outcome is in the index by time');
    if (usage.shared !== null) this.#values.release(usage.shared);
    this.#addBytes(account, -usage.bytes);
    store.deferDelete(timeKey);
    store.deferDelete(this.#dotKey(usage.dot));
    store.deferDelete(this.#byName + timeKey.slice(timeKeyOf(account, 0).length));
  }

  #dotKey({ replica, sequence }: Dot): string {
    return `${this.#byDot}${hex(replica, 12)}/${hex(sequence, 12)}`;
  }

  #addBytes(account: Account, addedBytes: number): void {
    account.bytes += addedBytes;
    if (account.bytes === 0) this.#parts.store.deferDelete(account.bytesKey);
    else this.#parts.store.defer(account.bytesKey, encoded(count, account.bytes));
  }
}

function timeKeyOf({ byTime }: Account, timeMs: number): string {
  return `${byTime.from}${hex(timeMs, timeDigits)}/`;
}

function withValue(outcome: DecidedOutcome, value: Uint8Array | null): DecidedOutcome {
  return outcome.result.kind === 'refused' ? { ...outcome, result: { ...outcome.result, value } } : outcome;
}
