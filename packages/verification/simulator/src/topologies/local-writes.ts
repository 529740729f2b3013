import { randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { Committed } from '../observer.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';

const call = { blocking: false, failover: false, timeoutMs: 1_000, catchUpMs: 0 } as const;
const sharedKeyCount = 4;

/** A region until it next loses its data. The writes that it has acknowledged may be lost with it. */
interface Life {
  readonly world: World;
  readonly first: World['firstLife'];
}

/** A key that is written once, and deleted at most once. The regions are those that acknowledged each call. */
interface Item {
  readonly key: string;
  setIn: Life | null;
  deleteState: 'none' | 'sent' | Life;
}

/**
 * Writes and deletes that wait for no other region. Each must reach all regions unless its own region is lost (I9), and a
 * deleted value must never return (I11).
 */
export class LocalWrites {
  readonly violations: RunViolation[] = [];
  readonly #system: System;
  readonly #prefix: string;
  readonly #items: Item[] = [];
  /** The regions that acknowledged each increment. */
  readonly #increments: Life[] = [];
  #sentIncrementCount = 0;
  #nextValue = 1;
  /**
   * For each region, the number of its committed changes at which each of its lives began, and the number before any region
   * was evicted or lost. After that, a write from before a delete may arrive when the tombstone is gone.
   */
  readonly #regions: readonly { readonly world: World; readonly lifeStarts: Set<number>; orderedCount: number }[];

  constructor(system: System, prefix: string) {
    this.#system = system;
    this.#prefix = prefix;
    this.#regions = system.worlds.map((world) => ({ world, lifeStarts: new Set([0]), orderedCount: 0 }));
  }

  /** Makes one call in `world`, which is the client's home. */
  async step(db: Client, world: World, random: SeededRandom): Promise<void> {
    this.observeRegions();
    const sharedKey = `${this.#prefix}shared${randomInt(random, 1, sharedKeyCount)}`;
    const life = { world, first: world.firstLife };
    switch (randomPick(random, ['create', 'remove', 'add', 'set', 'set', 'delete', 'delete'] as const)) {
      case 'set':
        return void (await db.set(sharedKey, `v${this.#nextValue++}`, call));
      case 'delete':
        return void (await db.delete(sharedKey, call));
      case 'add':
        this.#sentIncrementCount++;
        if ((await db.counter(`${this.#prefix}total`).add(1, call)).valid) this.#increments.push(life);
        return;
      case 'create': {
        const item: Item = { key: `${this.#prefix}item${this.#items.length}`, setIn: null, deleteState: 'none' };
        this.#items.push(item);
        if ((await db.set(item.key, 'v', call)).valid) item.setIn = life;
        return;
      }
      case 'remove': {
        const item = this.#items.at(-randomInt(random, 1, 4));
        if (item?.deleteState !== 'none' || (await db.get(item.key, call)).value === null) return;
        if (item.deleteState !== 'none') return;
        item.deleteState = 'sent';
        if ((await db.delete(item.key, call)).valid) item.deleteState = life;
      }
    }
  }

  /** Notices evictions and losses, whichever option causes them. Call it just before one, to check all changes until then. */
  observeRegions(): void {
    const { evicted, worlds } = this.#system;
    const isOrdered = evicted.size === 0 && worlds.every(({ firstLife }) => firstLife === null);
    for (const region of this.#regions) {
      region.lifeStarts.add(region.world.firstLife?.committedCount ?? 0);
      if (isOrdered) region.orderedCount = region.world.observer.committed.length;
    }
  }

  /** Checks the changes that the regions have committed. */
  checkChanges(): void {
    this.observeRegions();
    for (const { world, lifeStarts, orderedCount } of this.#regions) {
      const { committed } = world.observer;
      const starts = [...lifeStarts];
      this.#checkOrder(committed.slice(0, orderedCount), world);
      for (const [at, start] of starts.entries()) this.#checkLife(committed.slice(start, starts[at + 1]), world);
    }
  }

  /** No value that the region has deleted returns. */
  #checkLife(changes: readonly Committed[], world: World): void {
    const shown: Map<string, string> = new Map();
    const deleted: Set<string> = new Set();
    for (const { key, version, isDeleted } of changes.filter(this.#isRegister)) {
      if (isDeleted) deleted.add(`${key} ${shown.get(key)}`);
      else if (deleted.has(`${key} ${version}`))
        this.#fail('I11', `${key} has reappeared in ${world.region}, as ${version}`);
      else shown.set(key, version);
    }
  }

  /** Call it when the regions have converged. */
  async checkValues(db: Client): Promise<void> {
    const page = await db.list(`${this.#prefix}item`, { ...call, keysOnly: true, limit: 1_000 });
    const counter = await db.counter(`${this.#prefix}total`).get(call);
    if (page.timeout || counter.timeout) return this.#fail('liveness', `a read in ${db.home} times out`);
    const keys = new Set(page.entries.map(({ key }) => key));
    for (const { key, setIn, deleteState } of this.#items) {
      if (setIn !== null && isAlive(setIn) && deleteState === 'none' && !keys.has(key))
        this.#fail('I9', `${db.home} lacks ${key}, which ${setIn.world.region} acknowledged`);
      if (typeof deleteState === 'string' || !isAlive(deleteState)) continue;
      this.#system.sometimes.saw('deleted key checked');
      if (keys.has(key)) this.#fail('I11', `${db.home} has ${key}, which ${deleteState.world.region} deleted`);
    }
    const [total, least, most] = [
      Number(counter.value ?? 0),
      this.#increments.filter(isAlive).length,
      this.#sentIncrementCount,
    ];
    if (total < least || total > most) this.#fail('I9', `${db.home} counts ${total}, not ${least} to ${most}`);
  }

  /** No write takes effect after a delete that is newer. */
  #checkOrder(changes: readonly Committed[], { region }: World): void {
    const deletedAt: Map<string, string> = new Map();
    for (const { key, version, isDeleted } of changes.filter(this.#isRegister)) {
      const latest = deletedAt.get(key) ?? '';
      if (isDeleted && version > latest) deletedAt.set(key, version);
      if (!isDeleted && version < latest)
        this.#fail('I11', `${key} has reappeared in ${region} as ${version}, after its delete at ${latest}`);
    }
  }

  readonly #isRegister = ({ key }: Committed): boolean =>
    key.startsWith(`${this.#prefix}shared`) || key.startsWith(`${this.#prefix}item`);

  #fail(invariant: string, message: string): void {
    this.violations.push({ invariant, message });
  }
}

function isAlive({ world, first }: Life): boolean {
  return world.firstLife === first && !world.isGone;
}
