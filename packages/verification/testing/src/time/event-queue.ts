import { realTime } from './real-time.ts';

/** Waiting for promises alone never lets the process handle I/O, so every so many waits take a whole turn of its event loop. */
const waitsPerTurn = 1_024;

interface Event {
  readonly atMs: number;
  /** Breaks ties: what was scheduled first runs first. */
  readonly order: number;
  readonly run: () => void;
}

/**
 * Implements virtual time. Events are kept in a binary heap, and run in the order of their time and then of their
 * scheduling.
 */
export class EventQueue {
  readonly #heap: Event[] = [];
  #nowMs = 0;
  #skippedMs = 0;
  #nextOrder = 0;
  #owesPromises = false;
  #waitCount = 0;
  /** Called whenever an event is scheduled. */
  onScheduled: (() => void) | null = null;

  /** When the next event is due, or infinity if there is none. */
  get nextMs(): number {
    return this.#heap[0]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** The time that has passed event by event, without the skips. */
  get simulatedMs(): number {
    return this.#nowMs - this.#skippedMs;
  }

  /**
   * Advances virtual time, and with it every clock, without running events. Events that became due run afterwards, in
   * order.
   */
  skip(ms: number): void {
    this.#nowMs += ms;
    this.#skippedMs += ms;
  }

  /** Schedules an event `delayMs` from now. A negative delay counts as 0. */
  after(delayMs: number, run: () => void): void {
    this.at(this.#nowMs + Math.max(0, delayMs), run);
  }

  at(atMs: number, run: () => void): void {
    this.#push({ atMs: Math.max(atMs, this.#nowMs), order: this.#nextOrder++, run });
    this.onScheduled?.();
  }

  /**
   * Runs all events up to `endMs`. Nodes and clients use promises, whose continuations run between two events, so a seed
   * produces the same history however fast the machine is.
   */
  async run(endMs: number): Promise<void> {
    // A tick waits for all continuations only if it is requested from within one.
    await Promise.resolve();
    do {
      if (!this.#owesPromises) continue;
      this.#owesPromises = false;
      await new Promise<void>((resolve) =>
        ++this.#waitCount % waitsPerTurn === 0 ? realTime.setImmediate(resolve) : realTime.nextTick(resolve),
      );
    } while (this.step(endMs) || this.#owesPromises);
  }

  /** Call this after running asynchronous code, so that its continuations run before the next event. */
  owePromises(): void {
    this.#owesPromises = true;
  }

  /** Runs the next event. If none is due by `endMs`, it advances the clock to `endMs` and returns false. */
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
