import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import type { CallOptions, Client } from '@skerry/client';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';

type Result = Promise<{ readonly valid: boolean }>;

/**
 * A write, the removal that undoes it, and a read that tests whether the write is visible. The read returns null on a
 * timeout.
 */
interface Kind {
  readonly name: string;
  readonly write: (db: Client, key: string, options: CallOptions) => Result;
  readonly remove: (db: Client, key: string, options: CallOptions) => Result;
  readonly shows: (db: Client, key: string, options: CallOptions) => Promise<boolean | null>;
}

function shown<T>({ valid, value }: { valid: boolean; value: T }, isShown: (value: T) => boolean): boolean | null {
  return valid ? isShown(value) : null;
}

const remove: Kind['remove'] = (db, key, options) => db.delete(key, options);
const counter: Kind = {
  name: 'reset',
  write: (db, key, options) => db.counter(key).add(1, options),
  remove: (db, key, options) => db.counter(key).reset(options),
  shows: async (db, key, options) => shown(await db.counter(key).get(options), (total) => (total ?? 0n) !== 0n),
};
const set: Kind = {
  name: 'remove',
  write: (db, key, options) => db.setOf(key).add('e', options),
  remove: (db, key, options) => db.setOf(key).remove('e', options),
  shows: async (db, key, options) => shown(await db.setOf(key).has('e', options), (has) => has === true),
};
const kinds: readonly Kind[] = [
  {
    name: 'delete',
    write: (db, key, options) => db.set(key, 'v', options),
    remove,
    shows: async (db, key, options) => shown(await db.get(key, options), (value) => value !== null),
  },
  {
    name: 'disable',
    write: (db, key, options) => db.flag(key).enable(options),
    remove: (db, key, options) => db.flag(key).disable(options),
    shows: async (db, key, options) => shown(await db.flag(key).get(options), (enabled) => enabled === true),
  },
  counter,
  set,
  { ...counter, name: 'delete of a counter', remove },
  { ...set, name: 'delete of a set', remove },
];

interface Item {
  readonly key: string;
  readonly kind: Kind;
}

/** Majority removals of majority writes, and majority reads that must no longer see those writes (I19). Each key is written once. */
export class ReplicatedRemovals {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  /** Both lists are in the order of acknowledgement. */
  readonly #written: Item[] = [];
  #removed: (Item & { readonly atMs: number })[] = [];
  #nextKey = 1;

  constructor(system: System) {
    this.#system = system;
  }

  /** Forgets the earlier removals. Call it when an operator forces the voter set, which voids their guarantee. */
  forget(): void {
    this.#removed = [];
  }

  /** Makes one call. It prefers the latest write, which this client's region is most likely to lack. */
  async step(db: Client, random: SeededRandom): Promise<void> {
    const options = { regions: 'majority', blocking: false, timeoutMs: randomPick(random, [1_000, 3_000]) } as const;
    const { queue, trace } = this.#system;
    if (randomChance(random, 0.2)) return void (await this.#read(db, this.#removed.slice(-1), options));
    const written = randomChance(random, 0.6) ? this.#written.pop() : undefined;
    if (written === undefined) {
      const item = { key: `majority/removed${this.#nextKey++}`, kind: randomPick(random, kinds) };
      if ((await item.kind.write(db, item.key, options)).valid) this.#written.push(item);
    } else if ((await written.kind.remove(db, written.key, options)).valid) {
      trace.line(`${written.kind.name} of ${written.key} acknowledged in ${db.home}`);
      this.#removed.push({ ...written, atMs: queue.nowMs });
    } else this.#written.push(written);
  }

  /** Returns false if a read timed out. */
  readAll(db: Client, options: CallOptions): Promise<boolean> {
    return this.#read(db, this.#removed, options);
  }

  async #read(
    db: Client,
    items: readonly (Item & { readonly atMs: number })[],
    options: CallOptions,
  ): Promise<boolean> {
    const { queue, sometimes } = this.#system;
    const call = { ...options, catchUpMs: 0 };
    const reads = items.map(async ({ key, kind, atMs }) => {
      const shows = await kind.shows(db, key, call);
      if (shows !== null) sometimes.saw('read of several regions checked');
      if (shows === true)
        this.violations.push({
          invariant: 'I19',
          message: `a majority read in ${db.home} at ${Math.round(queue.nowMs)} ms shows the write of ${key}, whose ${kind.name} a majority acknowledged at ${Math.round(atMs)} ms`,
        });
      return shows !== null;
    });
    return (await Promise.all(reads)).every(Boolean);
  }
}
