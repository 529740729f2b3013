export interface QueueLimits {
  readonly countMax: number;
  readonly bytesMax: number;
}

export interface Queued {
  /** Compared by identity. */
  readonly caller: unknown;
  /** The memory that the item holds while it waits. */
  readonly bytes: number;
}

/** A bounded queue that serves callers round-robin. The items of one caller keep their order. */
export class FairQueue<Item extends Queued> {
  readonly #limits: QueueLimits;
  /** The callers that have items, in round-robin order. */
  readonly #callers = new Map<unknown, { readonly items: Set<Item>; bytes: number }>();
  #count = 0;
  #bytes = 0;

  constructor(limits: QueueLimits) {
    this.#limits = limits;
  }

  /** Refuses the item if its caller already holds as much as is free. One caller can therefore fill only half of the queue. */
  add(item: Item): boolean {
    const own = this.#callers.get(item.caller) ?? { items: new Set(), bytes: 0 };
    const { countMax, bytesMax } = this.#limits;
    if (own.items.size >= countMax - this.#count || own.bytes >= bytesMax - this.#bytes) return false;
    this.#callers.set(item.caller, own);
    own.items.add(item);
    own.bytes += item.bytes;
    this.#count++;
    this.#bytes += item.bytes;
    return true;
  }

  delete(item: Item): void {
    const own = this.#callers.get(item.caller);
    if (own?.items.delete(item) !== true) return;
    own.bytes -= item.bytes;
    this.#count--;
    this.#bytes -= item.bytes;
    if (own.items.size === 0) this.#callers.delete(item.caller);
  }

  /**
   * Removes and yields the items, including those added meanwhile. A caller moves to the back when the next item is
   * requested.
   */
  *drain(): Generator<Item> {
    for (const [caller, { items }] of this.#callers) {
      const [item] = items;
      if (item === undefined) continue;
      this.delete(item);
      yield item;
      // Callers that arrived while this item was processed come before this caller's next item.
      const own = this.#callers.get(caller);
      this.#callers.delete(caller);
      if (own !== undefined) this.#callers.set(caller, own);
    }
  }
}
