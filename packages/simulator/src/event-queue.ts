interface Event {
  readonly atMs: number;
  /** Breaks ties: what was scheduled first runs first. */
  readonly order: number;
  readonly run: () => void;
}

/** Virtual time: what is to happen, in order of when, then of when it was scheduled (a binary heap). */
export class EventQueue {
  readonly #heap: Event[] = [];
  #nowMs = 0;
  #skippedMs = 0;
  #nextOrder = 0;

  get nowMs(): number {
    return this.#nowMs;
  }

  /** The time that has passed event by event, without the skips. */
  get simulatedMs(): number {
    return this.#nowMs - this.#skippedMs;
  }

  /** Moves the time, and so every clock, forward. The events that became due then run late, in their order. */
  skip(ms: number): void {
    this.#nowMs += ms;
    this.#skippedMs += ms;
  }

  /** `delayMs` from now; never in the past. */
  after(delayMs: number, run: () => void): void {
    this.at(this.#nowMs + Math.max(0, delayMs), run);
  }

  at(atMs: number, run: () => void): void {
    this.#push({ atMs: Math.max(atMs, this.#nowMs), order: this.#nextOrder++, run });
  }

  /** Runs the next event; false if there is none before `endMs`, at which the clock then stands. */
  step(endMs: number): boolean {
    const next = this.#heap[0];
    if (next === undefined || next.atMs > endMs) {
      this.#nowMs = Math.max(this.#nowMs, endMs);
      return false;
    }
    this.#pop();
    this.#nowMs = Math.max(this.#nowMs, next.atMs);
    next.run();
    return true;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      const above = heap[parent] as Event;
      if (!isBefore(event, above)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (!isBefore(heap[child] as Event, last)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
