/** A first-in, first-out queue that removes from the front in amortized constant time. */
export class Fifo<T> {
  #items: (T | undefined)[] = [];
  #at = 0;

  get size(): number {
    return this.#items.length - this.#at;
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Returns the first item, or undefined if the queue is empty. */
  peek(): T | undefined {
    return this.#items[this.#at];
  }

  shift(): void {
    if (this.size === 0) return;
    // Clear the slot now, because the item may be a large log entry and the array is compacted only occasionally.
    this.#items[this.#at++] = undefined;
    if (this.#at < 1_024 || this.#at * 2 < this.#items.length) return;
    this.#items = this.#items.slice(this.#at);
    this.#at = 0;
  }

  clear(): void {
    this.#items = [];
    this.#at = 0;
  }
}
