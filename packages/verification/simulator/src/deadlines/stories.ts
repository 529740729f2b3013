import { randomChance, randomInt, randomPick, randomShuffle, type SeededRandom } from '@skerry/base';
import { describeValue, lateMsMax, type ExpiringType } from '@skerry/checkers';
import type { Expiry } from '@skerry/replica';
import { startWallMs } from '@skerry/testing/internal';
import type { Run } from '../framework/option.ts';
import { sleep } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import type { Calls, Change, Key, Via } from './calls.ts';
import { longMs, typesOf } from './plan.ts';

/** The first lifetime of the keys that are used during a partition, and that of each renewal of a cart. */
export const cartMs = 1_500;

/** The two sides of a partition, which begins when `hasBegun` resolves. */
export interface Sides {
  readonly near: World;
  readonly far: World;
  readonly hasBegun: Promise<void>;
}

export function within(ms: number): Expiry {
  return { kind: 'in', ms };
}

/** A story is the life of a new key. It has only a few writes, so that the checker can try all their orders. */
export class Stories {
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #calls: Calls;

  constructor({ system, random }: Run, calls: Calls) {
    this.#system = system;
    this.#random = random.fork();
    this.#calls = calls;
  }

  any(): Promise<void> {
    const [near, far = near] = randomShuffle(this.#random, [...this.#system.worlds]) as [World, World?];
    const sides = { near, far, hasBegun: sleep(this.#system, randomInt(this.#random, 0, 500)) };
    const kind = randomPick(this.#random, ['session', 'pair', 'logout', 'mixed', 'mixed', 'mixed'] as const);
    return this[kind](sides);
  }

  /** A key is written once, and read before and after its deadline. One node also repeats the same listing. */
  async session({ near, far }: Sides): Promise<void> {
    const key = this.#calls.newKey('session', this.#drawType());
    const ms = randomInt(this.#random, 300, 1_000);
    if (!(await this.#change(key, { kind: 'write', expiry: within(ms) }, near))) return;
    const lister = { ...this.#calls.pickNode(far), consistent: randomChance(this.#random, 0.3) };
    for (const pauseMs of [ms / 2, ms / 3, ms / 6, 1.5 * lateMsMax]) {
      await sleep(this.#system, pauseMs);
      await Promise.all([this.#calls.list([key], lister), this.#read(key)]);
    }
  }

  /** Nobody uses a key for seconds, so that its partition can fall quiet. It is then read just before or after its deadline. */
  async dormant(): Promise<void> {
    const key = this.#calls.newKey('dormant', this.#drawType());
    const ms = randomInt(this.#random, 4_000, 7_000);
    const world = randomPick(this.#random, this.#system.worlds);
    if (!(await this.#change(key, { kind: 'write', expiry: within(ms) }, world))) return;
    await sleep(this.#system, ms + randomPick(this.#random, [-300, lateMsMax + 200]));
    await Promise.all([this.#read(key), this.#read(key)]);
  }

  /** Transactions write two registers with one duration, and read them around the deadline. They must find both or neither. */
  async pair({ near: world }: Sides): Promise<void> {
    const calls = this.#calls;
    const keys = [calls.newKey('left', 'register'), calls.newKey('right', 'register')];
    const life = world.firstLife;
    if ((await calls.transact(keys, { kind: 'write', expiry: within(400) }, world)) === null) return;
    for (let round = 0; round < 6; round++) {
      await sleep(this.#system, randomInt(this.#random, 20, 120));
      const shown = (await calls.transact(randomShuffle(this.#random, keys), null, world))?.map(describeValue);
      await calls.read(randomPick(this.#random, keys), { world });
      // After a clock was set back, or after an eviction, one of the keys may have been deleted for good.
      const mayDiffer = !calls.clockOf(world).isSteady || world.evicted.has(world.region) || world.firstLife !== life;
      if (shown === undefined || mayDiffer) continue;
      this.#system.sometimes.saw('expiring pair read in a transaction');
      if (shown[0] !== shown[1])
        calls.fail('I3', `a transaction read ${keys[0]?.name} and its pair as ${shown.join(' and ')}`);
    }
  }

  /** One region deletes a session, before or after it has expired there, while another region renews it. */
  async logout(sides: Sides): Promise<void> {
    const { near, far } = sides;
    const key = await this.#share('logout', this.#drawType(), sides);
    const logOut = async (): Promise<void> => {
      await sleep(this.#system, randomPick(this.#random, [0, 0, 30, cartMs]));
      await this.#delete(key, near);
    };
    const renew = async (): Promise<void> => {
      await sleep(this.#system, randomInt(this.#random, 0, 60));
      const change = { kind: 'expire', expiry: within(longMs) } as const;
      const isRenewed = await (near === far
        ? this.#calls.change(key, change, { world: far })
        : this.#change(key, change, far));
      if (isRenewed && key.calls.some(({ action }) => action.kind === 'delete'))
        this.#system.sometimes.saw('session renewed after its logout');
    };
    await Promise.all([logOut(), renew()]);
    await this.#read(key);
  }

  /** The far region keeps renewing a cart, which expires in the near one. Returns the key if all of that has happened. */
  async cart(sides: Sides): Promise<Key | null> {
    const key = await this.#share('cart', randomPick(this.#random, typesOf(this.#system.plan.deadlines)), sides);
    for (const ms of [cartMs, cartMs, longMs]) {
      const kind = key.type === 'register' || randomChance(this.#random, 0.5) ? 'expire' : 'write';
      if (!(await this.#change(key, { kind, expiry: within(ms) }, sides.far))) return null;
      await sleep(this.#system, cartMs / 3);
    }
    return (await this.#calls.read(key, { world: sides.near })) === null ? key : null;
  }

  /**
   * A majority of the regions renews a value, while the far region may be cut off. That region then updates the value with a
   * majority, shortly before or after the old deadline. The update must keep the renewed content (I19).
   */
  async missedRenewal(sides: Sides): Promise<void> {
    const [system, random, calls] = [this.#system, this.#random, this.#calls];
    const mergingTypes = typesOf(system.plan.deadlines).filter((type) => type !== 'register');
    const dueMs = system.queue.nowMs + cartMs;
    const key = await this.#share('renewed', randomPick(random, mergingTypes), sides);
    const kind = randomPick(random, ['expire', 'write'] as const);
    await calls.change(key, { kind, expiry: within(longMs) }, this.#withMajority(sides.near, cartMs / 2));
    const isRenewed = key.calls.at(-1)?.majority === 'confirmed';
    const offsetMs = randomChance(random, 0.4) ? randomInt(random, -20, 20) : randomInt(random, 0, 800);
    await sleep(system, Math.max(0, dueMs + offsetMs - system.queue.nowMs));
    const via = this.#withMajority(sides.far, randomPick(random, [300, 8_000, 8_000]));
    const isUpdated = await calls.change(key, { kind: 'write', ...this.#maybeExpiry() }, via);
    if (isRenewed && isUpdated && via.regions !== undefined) system.sometimes.saw('majority update after a renewal');
    await calls.read(key, { world: sides.far });
  }

  /** Up to three regions make random changes, before and after the key's deadlines, while it is read everywhere. */
  async mixed(sides: Sides): Promise<void> {
    const random = this.#random;
    const type = this.#drawType();
    const key = randomChance(random, 0.7) ? await this.#share('mixed', type, sides) : this.#calls.newKey('mixed', type);
    await sides.hasBegun;
    const worlds = new Set([sides.near, sides.far, randomPick(random, this.#system.worlds)]);
    const changeIn = async (world: World): Promise<void> => {
      for (let left = randomInt(random, 1, worlds.size === 1 ? 5 : 2); left > 0; left--) {
        await sleep(this.#system, randomInt(random, 0, randomPick(random, [20, 400, cartMs])));
        await Promise.all([this.#changeAtRandom(key, world), this.#read(key)]);
      }
      await this.#calls.read(key, { world });
    };
    await Promise.all([...worlds].map(changeIn));
  }

  /** Creates a key in the near region, and waits for the partition. */
  async #share(purpose: string, type: ExpiringType, { near, hasBegun }: Sides): Promise<Key> {
    const key = this.#calls.newKey(purpose, type);
    const isDrawn = purpose === 'mixed' && randomChance(this.#random, 0.5);
    await this.#change(key, { kind: 'write', ...(isDrawn ? this.#maybeExpiry() : { expiry: within(cartMs) }) }, near);
    await hasBegun;
    return key;
  }

  async #changeAtRandom(key: Key, world: World): Promise<unknown> {
    const kind = randomPick(this.#random, ['write', 'write', 'swap', 'expire', 'expire', 'delete'] as const);
    if (kind === 'delete') return this.#delete(key, world);
    if (kind === 'expire') return this.#change(key, { kind, expiry: this.#drawExpiry() }, world);
    if (kind === 'write' || key.type !== 'register')
      return this.#change(key, { kind: 'write', ...this.#maybeExpiry() }, world);
    const lastItem = key.calls.findLast(({ shown }) => shown)?.shown?.items[0] ?? null;
    const oldItem = randomChance(this.#random, 0.6) ? lastItem : null;
    return this.#calls.change(key, { kind, oldItem, ...this.#maybeExpiry() }, { world });
  }

  #delete(key: Key, world: World): Promise<unknown> {
    const way = randomPick(this.#random, ['key', 'key', 'prefix', 'txn'] as const);
    if (way === 'prefix') return this.#calls.deleteListed(key, { world });
    if (way === 'txn' && key.type === 'register') return this.#calls.transact([key], { kind: 'delete' }, world);
    return this.#change(key, { kind: 'delete' }, world);
  }

  async #change(key: Key, change: Change, world: World): Promise<boolean> {
    const target = this.#calls.pickNode(world);
    const consistent = randomChance(this.#random, 0.6);
    if (consistent && change.kind !== 'delete' && this.#drawsMajority())
      return this.#calls.change(key, change, this.#withMajority(world, randomPick(this.#random, [100, 1_000])));
    // The read tells the checker what the node has seen. Without it, the write can reach a node that has no quorum.
    if (!consistent && key.nextItem > 0 && randomChance(this.#random, 0.5)) await this.#calls.read(key, target);
    return this.#calls.change(key, change, { ...target, consistent });
  }

  #drawsMajority(): boolean {
    return this.#system.plan.deadlines?.withMajorities === true && randomChance(this.#random, 0.3);
  }

  #withMajority(world: World, timeoutMs: number): Via {
    return { world, regions: 'majority', timeoutMs };
  }

  #read(key: Key): Promise<unknown> {
    const via = { world: randomPick(this.#random, this.#system.worlds), consistent: randomChance(this.#random, 0.6) };
    return randomChance(this.#random, 0.3) ? this.#calls.list([key], via) : this.#calls.read(key, via);
  }

  #drawType(): ExpiringType {
    return randomChance(this.#random, 0.3)
      ? 'register'
      : randomPick(this.#random, typesOf(this.#system.plan.deadlines));
  }

  #maybeExpiry(): { expiry?: Expiry } {
    return randomChance(this.#random, 0.55) ? { expiry: this.#drawExpiry() } : {};
  }

  #drawExpiry(): Expiry {
    const kind = randomPick(this.#random, ['in', 'in', 'in', 'at', 'at', 'never'] as const);
    if (kind === 'never') return { kind };
    const ms = randomPick(this.#random, [0, 0, 800, longMs, longMs]) + randomInt(this.#random, 1, 600);
    // An absolute time may already have passed.
    return { kind, ms: kind === 'in' ? ms : Math.floor(startWallMs + this.#system.queue.nowMs) + ms - 100 };
  }
}
