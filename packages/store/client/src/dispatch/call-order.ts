/*
 * Keeps a client's consistent calls on one key in the order in which it made them (I39).
 *
 * Writes of one partition are sent and committed in order, so they need not wait for each other, and still share log entries. A
 * call waits only where it could overtake an open write:
 *
 * - A read waits for the earlier writes of its keys, because it does not go through the log.
 * - A *barrier* waits for the earlier writes of its keys, and the later ones wait for it. That is a write that takes several requests or
 *   partitions, or one that a node has refused and that will be repeated.
 *
 * A write stops delaying other calls once it waits for other regions.
 */

/** A list of keys, or as a string their common prefix. */
export type Keys = readonly string[] | string;

/** A write's place among the open writes of one key, or of one prefix. */
interface Place {
  readonly turn: Turn;
  readonly line: Line;
  previous: Place | null;
  next: Place | null;
  /** The calls that wait for this write and all earlier ones. */
  waiters: Turn[] | null;
}

interface Line {
  readonly name: string;
  readonly lines: Map<string, Line>;
  last: Place | null;
  /** The highest number of a write that has ended without having waited for the earlier ones. */
  endedNumber: number;
}

/** The position of one call in the order. */
export class Turn {
  /** Called when the call may be sent, after it was held. */
  onFree: (() => void) | null = null;
  isBarrier: boolean;
  readonly #number: number;
  #places: Place[] = [];
  #holdCount = 0;
  /** The calls that may be sent as soon as this one may. */
  #followers: Turn[] | null = null;

  constructor(number: number, isBarrier: boolean) {
    this.#number = number;
    this.isBarrier = isBarrier;
  }

  get isHeld(): boolean {
    return this.#holdCount > 0;
  }

  /** True if a later write of one of its keys has ended, so that a repeat could reverse their order. */
  get isOvertaken(): boolean {
    return this.#places.some(({ line }) => line.endedNumber > this.#number);
  }

  /** True if a later write of one of its keys was sent, and has no response yet. */
  get mayBeOvertaken(): boolean {
    for (const { next } of this.#places)
      for (let later = next; later !== null; later = later.next)
        if (!later.turn.isBarrier && !later.turn.isHeld) return true;
    return false;
  }

  waitFor(place: Place | null): void {
    if (place === null) return;
    this.#holdCount++;
    (place.waiters ??= []).push(this);
  }

  follow(earlier: Turn): void {
    if (!earlier.isHeld) return;
    this.#holdCount++;
    (earlier.#followers ??= []).push(this);
  }

  join(lines: Map<string, Line>, name: string): void {
    let line = lines.get(name);
    if (line === undefined) lines.set(name, (line = { name, lines, last: null, endedNumber: 0 }));
    const { last } = line;
    if (last?.turn === this) return;
    line.last = { turn: this, line, previous: last, next: null, waiters: null };
    if (last !== null) last.next = line.last;
    this.#places.push(line.last);
  }

  /** A node has refused the write. Repeats have random delays, so they take turns. */
  refused(): void {
    if (this.isBarrier) return;
    this.isBarrier = true;
    for (const { previous } of this.#places) this.waitFor(previous);
  }

  /** Lets the later calls proceed. It can be called more than once. */
  end(): void {
    const places = this.#places;
    this.#places = [];
    let woken: Turn[] | null = null;
    for (const { line, previous, next, waiters } of places) {
      if (!this.isHeld && !this.isBarrier) line.endedNumber = Math.max(line.endedNumber, this.#number);
      if (previous !== null) previous.next = next;
      if (next !== null) next.previous = previous;
      else if ((line.last = previous) === null) line.lines.delete(line.name);
      if (waiters === null) continue;
      if (previous === null) woken = woken === null ? waiters : [...woken, ...waiters];
      else previous.waiters = previous.waiters === null ? waiters : [...previous.waiters, ...waiters];
    }
    // The loop appends to its own list, because a long line of followers would overflow the stack.
    for (const turn of woken ?? []) {
      if (--turn.#holdCount > 0) continue;
      turn.onFree?.();
      for (const follower of turn.#followers?.splice(0) ?? []) woken?.push(follower);
    }
  }
}

export class CallOrder {
  readonly #keys = new Map<string, Line>();
  readonly #prefixes = new Map<string, Line>();
  #lastNumber = 0;

  /** Returns null if the read need not wait. */
  read(keys: Keys): Turn | null {
    if (this.#keys.size + this.#prefixes.size === 0) return null;
    const turn = new Turn(0, true);
    this.#holdBack(turn, keys);
    return turn.isHeld ? turn : null;
  }

  write(keys: Keys, isBarrier: boolean): Turn {
    const turn = new Turn(++this.#lastNumber, isBarrier);
    this.#holdBack(turn, keys);
    if (typeof keys === 'string') turn.join(this.#prefixes, keys);
    else for (const key of keys) turn.join(this.#keys, key);
    return turn;
  }

  #holdBack(turn: Turn, keys: Keys): void {
    if (this.#prefixes.size > 0)
      for (const { name, last } of this.#prefixes.values()) if (overlaps(keys, name)) turn.waitFor(last);
    if (typeof keys === 'string') {
      for (const { name, last } of this.#keys.values()) if (name.startsWith(keys)) turn.waitFor(last);
      return;
    }
    for (const key of keys) {
      const last = this.#keys.get(key)?.last ?? null;
      if (last === null) continue;
      if (turn.isBarrier || last.turn.isBarrier) turn.waitFor(last);
      else turn.follow(last.turn);
    }
  }
}

function overlaps(keys: Keys, prefix: string): boolean {
  return typeof keys === 'string'
    ? keys.startsWith(prefix) || prefix.startsWith(keys)
    : keys.some((key) => key.startsWith(prefix));
}
