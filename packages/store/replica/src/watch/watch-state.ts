import { compareText } from '@skerry/base';
import type { WatchEvent } from '@skerry/api';
import { valueStamp, type Stamp } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import { userRange } from '../state/stored.ts';
import type { ScannedRecord } from '../state/values/deleted-ranges.ts';
import type { AppliedChange } from '../state/watch/feed.ts';
import { publishedValue } from '../state/values/key-record.ts';
import type { CursorPositions } from './cursors.ts';
import { isWithin } from '../reads/narrowed.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import { belongsTo, eventOf, eventOverheadBytes, stateEventOf, type WatchTarget } from './watch-events.ts';
import { eventBytes } from '../reads/merge.ts';

/** The remaining capacity of a page. */
export interface PageRoom {
  events: number;
  bytes: number;
}

/** A cached page of a state, and how far it advances a watch. */
interface StatePage {
  readonly events: readonly WatchEvent[];
  /**
   * The number of previously unsent partitions that the page has begun or continued. `completedCount` is the number
   * that it has completed.
   */
  readonly enteredCount: number;
  readonly completedCount: number;
  readonly after: string | null;
}

/** A key's value before a change. `event` is null if the key did not exist. */
interface Overwritten {
  readonly event: WatchEvent | null;
  /**
   * The timestamp of the event's value, to detect a purge. Only an overwritten value needs it, because a purge keeps
   * the current value.
   */
  readonly stamp?: Stamp | undefined;
  readonly bytes: number;
  refCount: number;
}

/** The overwritten values that a node's watches have yet to send. Watches share them, so each counts once. */
export class OverwrittenValues {
  bytes = 0;
  readonly #byChange: WeakMap<AppliedChange, Overwritten> = new WeakMap();

  retain(change: AppliedChange): Overwritten {
    let value = this.#byChange.get(change);
    if (value === undefined) {
      const event = eventOf(change.key, change.before);
      const stamp = change.before === null ? undefined : valueStamp(change.before);
      value = { event, stamp, bytes: event === null ? change.key.length : eventBytes(event), refCount: 0 };
      this.#byChange.set(change, value);
    }
    this.bytes += eventOverheadBytes + (value.refCount++ === 0 ? value.bytes : 0);
    return value;
  }

  release(value: Overwritten): void {
    this.bytes -= eventOverheadBytes + (--value.refCount === 0 ? value.bytes : 0);
  }
}

/**
 * The state that a watch sends, page by page. Each partition is sent as it was at one log index, however long that takes, so the changes
 * after that index continue the state exactly (I16). A key that changes before its page is read is sent with its overwritten value.
 */
export class WatchState {
  /** By partition: the index at which it is sent. */
  readonly positions: CursorPositions;
  /** The size of the overwritten values that this watch retains. */
  retainedBytes = 0;
  readonly #target: WatchTarget;
  readonly #shared: OverwrittenValues;
  /** The partitions that are not completely sent. The first one is being read, once it has a position. */
  readonly #unsent: Replica[];
  readonly #overwritten: Map<string, Overwritten> = new Map();
  /** The last key read from the first partition; null: all were read. */
  #after: string | null = '';

  constructor(target: WatchTarget, replicas: readonly Replica[], shared: OverwrittenValues) {
    this.positions = Array.from({ length: replicas[0]?.nodeContext.slices.count ?? 0 }, () => null);
    this.#target = target;
    this.#unsent = [...replicas];
    this.#shared = shared;
  }

  get isBegun(): boolean {
    return this.positions.some((index) => index !== null);
  }

  get isDone(): boolean {
    return this.#unsent.length === 0;
  }

  /** True if the partition is partly sent. */
  isReading({ id }: Replica): boolean {
    return this.#unsent[0]?.id === id && this.positions[id] != null;
  }

  onChange(replica: Replica, change: AppliedChange): void {
    if (!this.isReading(replica) || this.#overwritten.has(change.key) || !isWithin(change.key, this.#target)) return;
    if (this.#after === null || compareText(change.key, this.#after) <= 0) return;
    const value = this.#shared.retain(change);
    this.#overwritten.set(change.key, value);
    this.retainedBytes += eventOverheadBytes + value.bytes;
  }

  /** Returns null if the state cannot be completed, because one of its values was purged meanwhile. */
  nextPage(room: PageRoom, cache: ReadCache): readonly WatchEvent[] | null {
    if (this.#overwritten.size > 0) return this.#readPage({ ...room });
    // The rest of the state is current, so the page is the same for all watches at this position.
    const { key, prefix, within, whole } = this.#target;
    const unsent = this.#unsent.map(({ id }) => id);
    const name = JSON.stringify([
      whole === undefined ? 'state' : 'whole state',
      key,
      prefix,
      within,
      unsent,
      this.#after,
      room.events,
      room.bytes,
    ]);
    const known = cache.find<StatePage>(name);
    if (known !== undefined) return this.#advancePast(known);
    const reservation = cache.reserve<StatePage>(name, { key, prefix });
    const events = this.#readPage({ ...room }) as WatchEvent[];
    const enteredCount = unsent.filter((id) => this.positions[id] != null).length;
    const page = { events, enteredCount, completedCount: unsent.length - this.#unsent.length, after: this.#after };
    reservation.fill(page, { items: events, bytes: events.reduce((sum, event) => sum + eventBytes(event), 0) });
    return events;
  }

  #advancePast({ events, enteredCount, completedCount, after }: StatePage): readonly WatchEvent[] {
    for (const { id, state } of this.#unsent.slice(0, enteredCount)) this.positions[id] ??= state.applied;
    this.#unsent.splice(0, completedCount);
    this.#after = after;
    return events;
  }

  #readPage(room: PageRoom): WatchEvent[] | null {
    const events: WatchEvent[] = [];
    for (let replica = this.#unsent[0]; replica !== undefined && hasRoom(room); replica = this.#unsent[0]) {
      this.positions[replica.id] ??= replica.state.applied;
      for (const { event, stamp, bytes } of this.#read(replica)) {
        if (!hasRoom(room)) return events;
        room.bytes -= bytes;
        if (event === null) continue;
        if (stamp !== undefined && replica.state.values.history.isPurged({ ...event, stamp })) return null;
        room.events--;
        events.push(event);
      }
      this.#unsent.shift();
      this.#after = '';
    }
    return events;
  }

  close(): void {
    for (const key of this.#overwritten.keys()) this.#release(key);
  }

  /** Yields the rest of the partition. A key counts as sent only when the caller requests the next one. */
  *#read(replica: Replica): Iterable<Pick<Overwritten, 'event' | 'stamp' | 'bytes'>> {
    const { state } = replica;
    const { key: watched, prefix } = this.#target;
    if (!prefix) {
      if (belongsTo(replica, watched))
        yield { event: stateEventOf(watched, publishedValue(state.read(watched)), this.#target), bytes: 0 };
      return;
    }
    if (this.#after !== null) {
      for (const record of recordsAfter(replica, this.#target, this.#after)) {
        const key = record.key.slice(state.keys.userFrom.length);
        if (!belongsTo(replica, key)) continue;
        yield (
          this.#overwritten.get(key) ?? {
            event: stateEventOf(key, record.decode(), this.#target),
            bytes: record.key.length + record.value.length,
          }
        );
        this.#release(key);
        this.#after = key;
      }
      this.#after = null;
    }
    // These keys were deleted meanwhile, and the scan did not pass their records.
    for (const [key, value] of this.#overwritten) {
      yield value;
      this.#release(key);
    }
  }

  #release(key: string): void {
    const value = this.#overwritten.get(key);
    if (value === undefined) return;
    this.#overwritten.delete(key);
    this.#shared.release(value);
    this.retainedBytes -= eventOverheadBytes + value.bytes;
  }
}

function* recordsAfter(
  { state }: Replica,
  { key, within = [key], whole }: WatchTarget,
  after: string,
): Iterable<ScannedRecord> {
  for (const prefix of within) {
    const range = userRange(state.keys, prefix, after);
    if (compareText(range.from, range.to) >= 0) continue;
    yield* whole === undefined ? state.visibleRecords(range) : state.allRecords(range);
  }
}

export function hasRoom({ events, bytes }: PageRoom): boolean {
  return events > 0 && bytes > 0;
}
