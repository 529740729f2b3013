import { noVersion, type WatchEvent } from '@skerry/protocol';

/**
 * Lays the pending events of a local whole watch over its committed ones. A pending event takes effect immediately, because without
 * a quorum, a transaction that holds back its key may never be completed. It ends only in order with the committed events.
 */
export class PendingOverlay {
  /** The last released event of each key that exists, which the key returns to if its pending write loses. */
  readonly #committed = new Map<string, WatchEvent>();
  readonly #pending = new Map<string, WatchEvent>();
  /** The events that end a pending value once they are released. */
  readonly #endings = new Map<string, WatchEvent>();
  /** The keys whose pending event the next batch must have. */
  readonly #due = new Set<string>();

  get keys(): Iterable<string> {
    return this.#pending.keys();
  }

  /** A new state begins. */
  clear(): void {
    for (const all of [this.#committed, this.#pending, this.#endings, this.#due]) all.clear();
  }

  /** Takes the events of a page, before the transaction gate. */
  onArrived(events: readonly WatchEvent[]): void {
    for (const event of events) {
      const { key } = event;
      if (event.pending === true) {
        this.#pending.set(key, event);
        this.#endings.delete(key);
        this.#due.add(key);
      } else if (event.version === noVersion) this.#endings.set(key, event);
    }
  }

  /** Returns the events of a batch: the released committed events, and then the pending events that are new or hide one of them. */
  merge(released: readonly WatchEvent[]): WatchEvent[] {
    const events: WatchEvent[] = [];
    const changed = new Set<string>();
    for (const event of released) {
      const { key } = event;
      if (event.pending === true) continue;
      if (event.version !== noVersion) {
        events.push(event);
        changed.add(key);
        if (event.value === null && event.view === undefined) this.#committed.delete(key);
        else this.#committed.set(key, { ...event, value: event.value?.slice() ?? null });
      } else if (this.#endings.get(key) === event) {
        this.#endings.delete(key);
        if (this.#pending.delete(key) && !changed.has(key)) events.push(this.#committed.get(key) ?? event);
      }
    }
    for (const key of this.#due) changed.add(key);
    this.#due.clear();
    return events.concat([...changed].flatMap((key) => this.#pending.get(key) ?? []));
  }
}
