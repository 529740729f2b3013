import { isSystemKey, noVersion, type WatchEvent } from '@skerry/api';
import { equalBytes } from '@skerry/base';
import { deadlineOf, stampToText, valueVersion, type Value } from '@skerry/crdt';
import type { Partition } from '../partition.ts';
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
  pending(partition: Partition, key: string): WatchEvent | null {
    if (isSystemKey(key)) return null;
    let event = this.#pending.get(key);
    if (event === undefined) {
      const value = partition.views.durableView(key);
      const local = eventShowing(key, partition.views.shown(value), value);
      event = isSameContent(local, committedEvent(partition, key)) ? null : { ...local, pending: true };
      this.#pending.set(key, event);
    }
    return event;
  }
}

/** False if a local read returns what the committed event shows, unless later events follow. It reads no storage. */
export function mayBeHidden({ pending, newerRemoteValues, state, views }: Partition, event: WatchEvent): boolean {
  const { key, expiresAtMs } = event;
  if (pending.ofKey(key).length > 0 || newerRemoteValues.find(key, state.applied) !== undefined) return true;
  return expiresAtMs !== undefined && expiresAtMs <= views.timeMs;
}

export function committedEvent({ state }: Partition, key: string): WatchEvent {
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

/** A merge can change a value without changing its version, so this compares the views too. */
export function isSameContent(a: WatchEvent, b: WatchEvent): boolean {
  return a.version === b.version && a.expiresAtMs === b.expiresAtMs && isSameData([a.value, a.view], [b.value, b.view]);
}

function isSameData(a: unknown, b: unknown): boolean {
  if (a === b || typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (a instanceof Uint8Array && b instanceof Uint8Array) return equalBytes(a, b);
  const names = Object.keys(a) as (keyof object)[];
  return names.length === Object.keys(b).length && names.every((name) => isSameData(a[name], b[name]));
}
