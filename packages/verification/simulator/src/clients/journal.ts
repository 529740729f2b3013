import type { History, HistoryEvent, KeyValueInput, KeyValueOutput, PlainAction } from '@skerry/checkers';
import type { ReceiptState } from '@skerry/replica';

/** The receipt state of a write in the journal. */
export interface Receipted {
  /** The final state of a quorum-less write's receipt, or null until it is known. */
  receipt: { readonly state: ReceiptState; readonly version: string | null } | null;
  /**
   * True if the write may be lost, for example because the only disk known to hold it was wiped before its promotion.
   */
  forsaken: boolean;
}

/** A write to a value whose type is not register. */
export interface Update extends Receipted {
  readonly key: string;
  readonly action: PlainAction;
  /** Index of the region. */
  readonly region: number;
  readonly session: string;
  readonly consistent: boolean;
  readonly invokedAt: number;
  /** Null if the client received no acknowledgement. */
  acknowledgedAt: number | null;
  outcome: 'applied' | 'noEffect' | 'undecided';
  label: string | null;
}

/** One call, as its client observed it. Times are positions in the sequence of all events of the run. */
export interface Entry extends Receipted {
  readonly call: number;
  readonly process: string;
  /**
   * The index of the region that the call was sent to. For a real client it is the region that responded, or -1 until
   * that is known.
   */
  region: number;
  /**
   * True if this is one of the reads of a list or a transaction. Those calls do not wait for the positions that the
   * session has seen.
   */
  readonly listed: boolean;
  readonly input: KeyValueInput;
  readonly consistent: boolean;
  readonly invokedAt: number;
  readonly timeMs: number;
  /** The number of nodes whose local views a read merged. It is 1 for all other calls. */
  readonly copies: number;
  /** The process that responded, as `node#incarnation.life`, with a suffix if it runs on an older copy of its disk. */
  label: string | null;
  /** The call may have taken effect through a node other than the one that responded. */
  retried: boolean;
  accepted: { readonly at: number; readonly version: string | null } | null;
  end: { readonly kind: 'ok' | 'fail'; readonly at: number; readonly output: KeyValueOutput | null } | null;
}

/** A write from another region that took effect in this region between the positions `afterAt` and `beforeAt`. */
export interface Arrival {
  readonly key: string;
  readonly value: string | null;
  /** Undefined if the version does not order this write relative to others. */
  readonly version: string | undefined;
  readonly afterAt: number;
  readonly beforeAt: number;
}

/** Records every call that the clients of a run made, and its result. */
export class Journal {
  readonly entries: Entry[] = [];
  readonly updates: Update[] = [];
  readonly #nowMs: () => number;
  #position = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The position of the next event. */
  get position(): number {
    return this.#position;
  }

  /** The total number of calls, including updates. */
  get callCount(): number {
    return this.entries.length + this.updates.length;
  }

  update(what: Pick<Update, 'key' | 'action' | 'region' | 'session' | 'consistent'>): Update {
    const update: Update = {
      ...what,
      invokedAt: this.#position++,
      acknowledgedAt: null,
      outcome: 'undecided',
      label: null,
      receipt: null,
      forsaken: false,
    };
    this.updates.push(update);
    return update;
  }

  acknowledge(update: Update): void {
    update.acknowledgedAt = this.#position++;
    update.outcome = 'applied';
  }

  invoke(
    process: string,
    input: KeyValueInput,
    {
      consistent,
      region,
      copies = 1,
      listed = false,
    }: { consistent: boolean; region: number; copies?: number; listed?: boolean },
  ): Entry {
    const entry: Entry = {
      call: this.entries.length,
      process,
      region,
      listed,
      input,
      consistent,
      copies,
      retried: false,
      invokedAt: this.#position++,
      timeMs: this.#nowMs(),
      label: null,
      accepted: null,
      end: null,
      receipt: null,
      forsaken: false,
    };
    this.entries.push(entry);
    return entry;
  }

  accepted(entry: Entry, version: string | null): void {
    entry.accepted = { at: this.#position++, version };
  }

  ok(entry: Entry, output: KeyValueOutput): void {
    entry.end = { kind: 'ok', at: this.#position++, output };
  }

  fail(entry: Entry): void {
    entry.end = { kind: 'fail', at: this.#position++, output: null };
  }

  /**
   * Converts the journal into a history for the checkers. `process` and `node` map each entry to the session and the
   * node whose guarantees apply. Entries for which `process` returns null are omitted.
   */
  history(
    process: (entry: Entry) => string | null,
    node: (entry: Entry) => string | undefined,
    { arrivals = [], region }: { arrivals?: readonly Arrival[]; region?: (entry: Entry) => string } = {},
  ): History {
    const events: { at: number; event: HistoryEvent }[] = [];
    for (const entry of this.entries) {
      const name = process(entry);
      if (name === null) continue;
      const base = { process: name, call: entry.call, timeMs: entry.timeMs };
      events.push({
        at: entry.invokedAt,
        event: {
          ...base,
          kind: 'invoke',
          input: entry.input,
          consistent: entry.consistent,
          node: node(entry),
          ...(region === undefined ? {} : { region: region(entry) }),
        },
      });
      if (entry.accepted !== null && !entry.forsaken) {
        events.push({ at: entry.accepted.at, event: { ...base, kind: 'accepted', version: acceptedVersion(entry) } });
      }
      if (entry.end?.kind === 'ok' && entry.end.output !== null)
        events.push({ at: entry.end.at, event: { ...base, kind: 'ok', output: entry.end.output } });
      if (entry.end?.kind === 'fail') events.push({ at: entry.end.at, event: { ...base, kind: 'fail' } });
    }
    for (const [i, { key, value, version, afterAt, beforeAt }] of arrivals.entries()) {
      const base = { process: 'another region', call: this.entries.length + i, timeMs: 0 };
      // Fractional positions place the arrival between client events. Arrivals in the same gap overlap, so they may
      // take effect in any order.
      events.push({
        at: afterAt - 0.6,
        event: {
          ...base,
          kind: 'invoke',
          input: value === null ? { op: 'delete', key } : { op: 'set', key, value },
          consistent: true,
        },
      });
      events.push({ at: beforeAt - 0.4, event: { ...base, kind: 'ok', output: { outcome: 'applied', version } } });
    }
    events.sort((a, b) => a.at - b.at);
    return { initial: null, events: events.map(({ event }) => event) };
  }
}

/**
 * Returns the write's final version. If a clock was wrong, the timestamp with which a superseded write was accepted
 * does not determine its order, because promotion would have clamped it.
 */
function acceptedVersion(entry: Entry): string | undefined {
  return (entry.receipt?.state === 'promoted' ? entry.receipt.version : null) ?? undefined;
}
