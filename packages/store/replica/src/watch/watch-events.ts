import type { TxnMark, WatchEvent, WatchSpan, WholeRequest } from '@skerry/api';
import { compareStamps, stampToText, valueVersion, type Value } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import type { Change } from '../state/watch/feed.ts';
import { entryFieldsOf, viewOf, deadlineFieldOf } from '../state/values/view.ts';
import { isWithin, type Narrowed } from '../reads/narrowed.ts';
import { publishedValue } from '../state/values/key-record.ts';

/** The keys that a watch covers. */
export interface WatchTarget extends Narrowed {
  readonly key: string;
  readonly prefix: boolean;
  readonly whole?: WholeRequest | undefined;
}

export function isWatched(key: string, target: WatchTarget): boolean {
  return (target.prefix ? key.startsWith(target.key) : key === target.key) && isWithin(key, target);
}

/** The size that an event counts for in addition to its key and value. */
export const eventOverheadBytes = 64;

/** Returns null if the key does not exist. */
export function eventOf(key: string, value: Value | null): WatchEvent | null {
  const view = viewOf(value);
  return value === null || view === null
    ? null
    : { key, version: stampToText(valueVersion(value)), ...entryFieldsOf(view), ...deadlineFieldOf(value) };
}

/** The event of a key in a watch's state. The state of a whole watch includes tombstones. */
export function stateEventOf(key: string, value: Value | null, { whole }: WatchTarget): WatchEvent | null {
  const event = eventOf(key, value);
  if (event !== null || value === null || whole === undefined) return event;
  return { key, value: null, version: stampToText(valueVersion(value)) };
}

/** A partition's records and feed can still contain keys that a split has moved to another partition. */
export function belongsTo({ id, nodeContext: { slices } }: Replica, key: string): boolean {
  return !slices.isSplit || slices.partitionOf(key) === id;
}

/** True for a past state of a record that `isPurgeable` names, which a watch must not replay. */
export function isOutdatedRecord({ state, nodeContext }: Replica, { key, value, stamp }: Change): boolean {
  if (value === null || !nodeContext.options.isPurgeable(key)) return false;
  const current = state.read(key)?.value ?? null;
  return current === null || compareStamps(valueVersion(current), stamp) !== 0;
}

/** The event of a register's value or of a deletion, which the feed holds completely. */
function storedEventOf({ key, value, stamp, expiresAtMs }: Change): WatchEvent {
  const event = { key, value, version: stampToText(stamp) };
  if (expiresAtMs === undefined) return event;
  return value === null ? { ...event, expired: true } : { ...event, expiresAtMs };
}

/** A change to deliver. All watchers of the key share one, because building the view of a large value is slow. */
export class PendingEvent {
  readonly change: Change;
  readonly #replica: Replica;
  #event: WatchEvent | null = null;
  /** The applied index at which `#event` was read. */
  #readAtIndex = -1;

  constructor(replica: Replica, change: Change) {
    this.#replica = replica;
    this.change = change;
  }

  get isPurged(): boolean {
    return this.#replica.state.values.history.isPurged(this.change);
  }

  /**
   * The feed holds values of registers only, so other types are read from the state. null: the value has changed again since, and the later
   * change reports it. Reporting it here too would repeat it, ahead of the changes in between.
   */
  event(): WatchEvent | null {
    const { key, stamp, typed } = this.change;
    if (!typed) return (this.#event ??= storedEventOf(this.change));
    const { state } = this.#replica;
    if (this.#readAtIndex !== state.applied) {
      this.#readAtIndex = state.applied;
      const current = publishedValue(state.read(key));
      const event =
        current !== null && compareStamps(valueVersion(current), stamp) === 0 ? eventOf(key, current) : null;
      this.#event = event?.view === undefined ? null : event;
    }
    return this.#event;
  }
}

/** The events of one response. */
export class EventBatch {
  readonly events: WatchEvent[] = [];
  readonly spans: WatchSpan[] = [];
  #spannedCount = 0;
  /** Keys whose last event has the current value of a merging type. A merge can change that value without changing its version. */
  #keysWithCurrentValue: Set<string> | null = null;

  /** Returns the event, or null if another one reports the change. */
  add(pending: PendingEvent): WatchEvent | null {
    const { key, typed } = pending.change;
    const event = typed && this.#keysWithCurrentValue?.has(key) === true ? null : pending.event();
    if (event === null) return null;
    if (typed) (this.#keysWithCurrentValue ??= new Set()).add(key);
    else this.#keysWithCurrentValue?.delete(key);
    this.events.push(event);
    return event;
  }

  /** Ends the events of one log entry, which applied its partition's part of `txns`. */
  endSpan(partition: number, txns: readonly TxnMark[] = []): void {
    const count = this.events.length - this.#spannedCount;
    if (count > 0 || txns.length > 0) this.spans.push({ count, partition, txns });
    this.#spannedCount = this.events.length;
  }
}
