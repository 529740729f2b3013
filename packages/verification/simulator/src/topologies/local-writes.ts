import { randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { Committed } from '../observer.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

const call = { blocking: false, failover: false, timeoutMs: 1_000, catchUpMs: 0 } as const;
const counterKey = 'total';
const sharedKeyCount = 4;

/** A key that is written once, and deleted at most once. The regions are those that acknowledged each call. */
interface Item {
  readonly key: string;
  setIn: World | null;
  deleteState: 'none' | 'sent' | World;
}

/**
 * Writes and deletes that wait for no other region. Each must reach all regions unless its own region is lost (I9), and a
 * deleted value must never return (I11).
 */
export class LocalWrites {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  readonly #items: Item[] = [];
  /** The regions that acknowledged each increment. */
  #increments: World[] = [];
  #sentIncrementCount = 0;
  #nextValue = 1;
  /** How many of each region's committed changes have been checked. */
  readonly #checkedCounts: Map<World, number> = new Map();
  /** True once some region may have collected a tombstone without waiting for all others. */
  #mayHaveLateWrites = false;

  constructor(system: System) {
    this.#system = system;
  }

  /** Makes one call in `world`, which is the client's home. */
  async step(db: Client, world: World, random: SeededRandom): Promise<void> {
    const options = { ...call, region: world.region };
    const sharedKey = `shared${randomInt(random, 1, sharedKeyCount)}`;
    const life = world.firstLife;
    const isKept = ({ valid }: { readonly valid: boolean }): boolean =>
      valid && world.firstLife === life && !world.isGone;
    switch (randomPick(random, ['create', 'remove', 'add', 'set', 'set', 'delete', 'delete'] as const)) {
      case 'set':
        return void (await db.set(sharedKey, `v${this.#nextValue++}`, options));
      case 'delete':
        return void (await db.delete(sharedKey, options));
      case 'add':
        this.#sentIncrementCount++;
        if (isKept(await db.counter(counterKey).add(1, options))) this.#increments.push(world);
        return;
      case 'create': {
        const item: Item = { key: `item${this.#items.length}`, setIn: null, deleteState: 'none' };
        this.#items.push(item);
        if (isKept(await db.set(item.key, 'v', options))) item.setIn = world;
        return;
      }
      case 'remove': {
        const item = this.#items.at(-randomInt(random, 1, 4));
        if (item?.deleteState !== 'none' || (await db.get(item.key, options)).value === null) return;
        if (item.deleteState !== 'none') return;
        item.deleteState = 'sent';
        if (isKept(await db.delete(item.key, options))) item.deleteState = world;
      }
    }
  }

  /** Call it before a region loses its data. The writes that it has acknowledged may be lost with it. */
  forget(world: World): void {
    for (const item of this.#items) {
      if (item.setIn === world) item.setIn = null;
      if (item.deleteState === world) item.deleteState = 'sent';
    }
    this.#increments = this.#increments.filter((one) => one !== world);
  }

  /** Call it before a region is evicted or rebuilt. A write from before a delete may then arrive after the tombstone is gone. */
  allowLateWrites(): void {
    if (!this.#mayHaveLateWrites)
      for (const world of this.#system.worlds) this.#checkOrder(world.observer.committed, world);
    this.#mayHaveLateWrites = true;
  }

  /** Checks the changes that the region has committed in its current life. */
  checkChanges(world: World): void {
    const { committed } = world.observer;
    const changes = committed.slice(this.#checkedCounts.get(world));
    this.#checkedCounts.set(world, committed.length);
    if (!this.#mayHaveLateWrites) this.#checkOrder(changes, world);
    const shown: Map<string, string> = new Map();
    const deleted: Set<string> = new Set();
    for (const { key, version, isDeleted } of changes.filter(isRegister)) {
      if (isDeleted) deleted.add(`${key} ${shown.get(key)}`);
      else if (deleted.has(`${key} ${version}`))
        this.#fail('I11', `${key} has reappeared in ${world.region}, as ${version}`);
      else shown.set(key, version);
    }
  }

  /** Call it when the regions have converged. */
  async checkValues(db: Client): Promise<void> {
    const page = await db.list('item', { ...call, keysOnly: true, limit: 1_000 });
    const counter = await db.counter(counterKey).get(call);
    if (page.timeout || counter.timeout) return this.#fail('liveness', `a read in ${db.home} times out`);
    const keys = new Set(page.entries.map(({ key }) => key));
    for (const { key, setIn, deleteState } of this.#items) {
      if (setIn !== null && deleteState === 'none' && !keys.has(key))
        this.#fail('I9', `${db.home} lacks ${key}, which ${setIn.region} acknowledged`);
      if (typeof deleteState === 'string') continue;
      this.#system.sometimes.saw('deleted key checked');
      if (keys.has(key)) this.#fail('I11', `${db.home} has ${key}, which ${deleteState.region} deleted`);
    }
    const [total, least, most] = [Number(counter.value ?? 0), this.#increments.length, this.#sentIncrementCount];
    if (total < least || total > most) this.#fail('I9', `${db.home} counts ${total}, not ${least} to ${most}`);
  }

  /** No write takes effect after a delete that is newer. */
  #checkOrder(changes: readonly Committed[], { region }: World): void {
    const deletedAt: Map<string, string> = new Map();
    for (const { key, version, isDeleted } of changes.filter(isRegister)) {
      const latest = deletedAt.get(key) ?? '';
      if (isDeleted && version > latest) deletedAt.set(key, version);
      if (!isDeleted && version < latest)
        this.#fail('I11', `${key} has reappeared in ${region} as ${version}, after its delete at ${latest}`);
    }
  }

  #fail(invariant: string, message: string): void {
    this.violations.push({ invariant, message });
  }
}

function isRegister({ key }: Committed): boolean {
  return key.startsWith('shared') || key.startsWith('item');
}
