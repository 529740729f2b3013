import { assert } from './assert.ts';

/** The fields that a {@link LinkedList} keeps in each member. A member is in at most one list. */
export interface Linked<T extends Linked<T>> {
  list: LinkedList<T> | null;
  previous: T | null;
  next: T | null;
}

/**
 * An intrusive doubly linked list, for entries that are added and removed with every request. A Set would keep garbage
 * alive under that workload, as NumberTable explains.
 */
export class LinkedList<T extends Linked<T>> {
  #first: T | null = null;
  #last: T | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): T | null {
    return this.#first;
  }

  get last(): T | null {
    return this.#last;
  }

  /** `member` must be in no list. */
  add(member: T): void {
    assert(member.list === null, 'a member of one list at a time');
    member.list = this;
    member.previous = this.#last;
    if (this.#last === null) this.#first = member;
    else this.#last.next = member;
    this.#last = member;
    this.#size++;
  }

  remove(member: T): void {
    if (member.list !== this) return;
    const { previous, next } = member;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    member.list = null;
    member.previous = null;
    member.next = null;
    this.#size--;
  }

  /** Returns a snapshot of the members. */
  all(): readonly T[] {
    const all: T[] = [];
    for (let member = this.#first; member !== null; member = member.next) all.push(member);
    return all;
  }
}
