import { isSameEntry, isSystemKey, noVersion, type WatchEvent } from '@skerry/api';
import { deadlineOf, stampToText, valueVersion, type Value } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import { publishedValue } from '../state/values/key-record.ts';
import { eventOf } from './watch-events.ts';

/** Builds the events of local watches. All watchers of a key share one event, until {@link clear}. */
export class LocalEvents {
  readonly #pending: Map<string, WatchEvent | null> = new Map();

  /** Call it whenever the state may have changed. */
  clear(): void {
    if (this.#pending.size > 0) this.#pending.clear();
  }

  /**
   * What a local read of the key returns, or null if watches show that as the committed state. System keys are never pending,
   * because rollouts, restart slots and access rules rely on a quorum (I22, I32).
   */
  pending(replica: Replica, key: string): WatchEvent | null {
    if (isSystemKey(key)) return null;
    let event = this.#pending.get(key);
    if (event === undefined) {
      const value = replica.views.durableView(key);
      const local = eventShowing(key, replica.views.shown(value), value);
      event = isSameEntry(local, committedEvent(replica, key)) ? null : { ...local, pending: true };
      this.#pending.set(key, event);
    }
    return event;
  }
}

/** False if a local read returns what the committed event shows, unless later events follow. It reads no storage. */
export function mayBeHidden({ pending, newerRemoteValues, state, views }: Replica, event: WatchEvent): boolean {
  const { key, expiresAtMs } = event;
  if (pending.ofKey(key).length > 0 || newerRemoteValues.find(key, state.applied) !== undefined) return true;
  return expiresAtMs !== undefined && expiresAtMs <= views.timeMs;
}

export function committedEvent({ state }: Replica, key: string): WatchEvent {
  const record = state.read(key);
  return eventShowing(key, publishedValue(record), record?.value ?? null);
}

/** `shown` is `stored`, or its expired form. */
function eventShowing(key: string, shown: Value | null, stored: Value | null): WatchEvent {
  if (shown === null) return { key, value: null, version: noVersion };
  const isExpired = shown !== stored && deadlineOf(stored) !== undefined;
  const version = stampToText(valueVersion(shown));
  return eventOf(key, shown) ?? { key, value: null, version, ...(isExpired && { expired: true }) };
}
