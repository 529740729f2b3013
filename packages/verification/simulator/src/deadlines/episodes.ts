import { randomChance, randomPick, type SeededRandom } from '@skerry/base';
import { describeValue, lateMsMax } from '@skerry/checkers';
import type { TxnOperation } from '@skerry/replica';
import { keysIn, replicasIn } from '../age/replicas.ts';
import type { Run } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import { unsettled } from '../liveness.ts';
import { partitionCountIn } from '../splits.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import type { Calls, Key } from './calls.ts';
import { longMs, prefix, typesOf } from './plan.ts';
import { retentionMsOf } from './storage.ts';
import { within } from './stories.ts';
import { bytesOfItem } from './values.ts';

/** The time after a correction in which nodes measure each other's clocks again, and leaders lower the committed time. */
export const correctionMs = 2_500;
const yearMs = 365 * 86_400_000;
const settleMsMax = 20_000;

/** Scripts that run on a converged cluster without faults, where more can be required than during the stories. */
export class Episodes {
  readonly #system: System;
  readonly #random: SeededRandom;
  readonly #calls: Calls;

  constructor({ system, random }: Run, calls: Calls) {
    this.#system = system;
    this.#random = random.fork();
    this.#calls = calls;
  }

  /** One region's clocks are slow, so it shows values that the others hide. The digests must stay equal, and no anti-entropy may run (I9). */
  async slowRegion(): Promise<void> {
    const system = this.#system;
    const slow = randomPick(this.#random, system.worlds);
    const other = system.worlds.find((world) => world !== slow) ?? slow;
    const exchangeCount = (): number =>
      replicasIn(system.worlds).reduce((sum, { replica }) => sum + replica.linkCounters.exchanges, 0);
    for (const { clock } of slow.machines.values()) clock.jump(-60_000);
    await this.idle();
    const countBefore = exchangeCount();
    const keys = await this.#create('slow', other, 500);
    await this.#converge();
    await sleep(system, 3_000);
    await this.#expectShown(keys, other, false);
    await this.#expectShown(keys, slow, true);
    const problem = unsettled(system) ?? (exchangeCount() === countBefore ? null : 'anti-entropy has run');
    if (problem !== null) this.#calls.fail('I9', `while only ${slow.region} shows some expiring values, ${problem}`);
    system.sometimes.saw('regions expired values at different times');
    for (const { clock } of slow.machines.values()) clock.correct();
    await sleep(system, correctionMs);
  }

  /** The nodes of a region lose each other. A repeated local listing must still follow the deadlines, and so must read repair afterwards (I34). */
  async noQuorum(): Promise<void> {
    const [system, calls] = [this.#system, this.#calls];
    const world = system.worlds[0] as World;
    const keys = await this.#create('alone', world, 1_000);
    const target = calls.pickNode(world);
    await calls.list(keys, target);
    for (const from of world.members) for (const to of world.members) if (from !== to) world.network.cut(from, to);
    for (let round = 0; round < 8; round++) {
      await calls.list(keys, { ...target, consistent: false });
      await sleep(system, 350);
    }
    world.network.healAll();
    for (const key of [...keys, ...keys]) await calls.read(key, { world, consistent: false });
    system.sometimes.saw('values expired without a quorum');
  }

  /** One partition gets 1,000 short sessions a second. Each must be marked as expired within a second of its deadline (I26). */
  async flood(): Promise<void> {
    const system = this.#system;
    const world = randomPick(this.#random, system.worlds);
    const [lifeMs, batchCount] = [200, 100];
    const keys = keysIn({ id: 0, modulus: partitionCountIn(world) }, `${prefix}flood-`, 4 * batchCount);
    for (let at = 0; at < keys.length; at += batchCount) {
      const then = keys
        .slice(at, at + batchCount)
        .map((key): TxnOperation => ({ kind: 'set', key, value: bytesOfItem(0), expiry: within(lifeMs) }));
      const operation = { kind: 'txn', compares: [], then, otherwise: [] } as const;
      const [end] = await Promise.all([
        this.#calls.requests.write({ world }, keys[at] ?? '', operation),
        sleep(system, 100),
      ]);
      if (end.kind !== 'answer') return this.#calls.fail('liveness', 'a transaction failed without any fault');
    }
    await sleep(system, lifeMs + lateMsMax);
    const latest = new Map(world.observer.committed.map(({ key, isDeleted }) => [key, isDeleted]));
    const left = keys.filter((key) => latest.get(key) === false).length;
    if (left > 0)
      this.#calls.fail('I26', `${left} of ${keys.length} keys have no event a second after their deadlines`);
    system.sometimes.saw('flood of sessions expired');
  }

  /**
   * A region restarts with its clocks a year ahead. That lasts longer than the retention, unless it is the only region.
   * If two other regions outvote it, it must hide nothing (I40). After the correction, it must show every key that was not written there, and new deadlines must work (I34).
   */
  async yearAhead(): Promise<void> {
    const [system, calls] = [this.#system, this.#calls];
    const { worlds } = system;
    const wrong = randomPick(this.#random, worlds);
    const others = worlds.filter((world) => world !== wrong);
    const kept = await this.#create('kept', randomPick(this.#random, worlds), longMs);
    await this.#converge();
    for (const { clock } of wrong.machines.values()) clock.jump(yearMs);
    this.#restart(wrong);
    const isOutvoted = others.length >= 2 && (system.plan.timing.clockJumpMsMax ?? Infinity) < yearMs;
    await this.#expectShown(kept, wrong, isOutvoted);
    // Otherwise, the deadlines that the wrong clock sets stay a year ahead.
    kept.push(...(await this.#create('ahead', wrong, longMs)));
    for (const world of others.slice(0, 1)) kept.push(...(await this.#create('meanwhile', world, longMs)));
    await this.#converge();
    await sleep(system, others.length === 0 ? 1_500 : 2 * retentionMsOf(system) + 3_000);
    for (const world of others) await this.#expectShown(kept, world, true);
    for (const { clock } of wrong.machines.values()) clock.correct();
    if (randomChance(this.#random, 0.5)) this.#restart(wrong);
    await sleep(system, correctionMs);
    for (const clock of calls.clocks) clock.forgetErrors();
    for (const world of worlds) await this.#expectShown(kept, world, true);
    const fresh = await this.#create('fresh', wrong, 2_000);
    await this.#expectShown(fresh, wrong, true);
    await sleep(system, 2_000 + lateMsMax);
    for (const world of worlds) await this.#expectShown(fresh, world, false);
    if (others.length === 0) system.sometimes.saw('sole region a year ahead');
    if (others.length === 2) system.sometimes.saw('one of three regions a year ahead');
  }

  /** With no deadline due, the cluster must come to commit nothing (I26). */
  async idle(): Promise<void> {
    const system = this.#system;
    const quietMs = correctionMs;
    const indexes = (): string =>
      replicasIn(system.worlds)
        .map(({ replica }) => replica.state.applied)
        .join();
    for (const endMs = system.queue.nowMs + settleMsMax; system.queue.nowMs < endMs;) {
      const before = indexes();
      if (!(await until(system, () => indexes() !== before, quietMs))) return;
    }
    this.#calls.fail(
      'I26',
      `the cluster still commits entries after ${settleMsMax} ms without a call or a due deadline`,
    );
  }

  async #converge(): Promise<void> {
    const system = this.#system;
    if (!(await until(system, () => unsettled(system) === null, settleMsMax)))
      this.#calls.fail('I9', `after ${settleMsMax} ms without a call, ${unsettled(system)}`);
  }

  /** Writes one key of each type. */
  async #create(purpose: string, world: World, lifeMs: number): Promise<Key[]> {
    const keys = typesOf(this.#system.plan.deadlines).map((type) => this.#calls.newKey(purpose, type));
    for (const key of keys)
      while (!(await this.#calls.change(key, { kind: 'write', expiry: within(lifeMs) }, { world })))
        await sleep(this.#system, 50);
    return keys;
  }

  async #expectShown(keys: readonly Key[], world: World, isShown: boolean): Promise<void> {
    const target = this.#calls.pickNode(world);
    // With partition placement, a local listing may come from a replica that lacks the latest write.
    for (const consistent of world.plan.replication === undefined ? [true, false] : [true]) {
      const shown = await this.#calls.list(keys, { ...target, consistent });
      const at = shown.findIndex((value) => (value !== null) !== isShown);
      if (at < 0) continue;
      const found = `${target.node} lists ${describeValue(shown[at] ?? null)} for ${keys[at]?.name}`;
      this.#calls.fail(
        'I34',
        `at ${world.queue.nowMs} ms, ${found}, which should be ${isShown ? 'visible' : 'hidden'}`,
      );
    }
  }

  #restart(world: World): void {
    for (const machine of world.machines.values()) world.crash(machine, true);
    for (const machine of world.machines.values()) world.start(machine);
  }
}
