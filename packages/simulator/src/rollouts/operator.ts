import { randomChance, randomInt, randomPick, utf8Encode, type SeededRandom } from '@skerry/base';
import type { Client, Txn, TxnOptions } from '@skerry/client';
import {
  abortRollout,
  plan,
  promoteRollout,
  runRollout,
  startRollout,
  undoRollout,
  type RolloutOptions,
  type RolloutOutcome,
  type Stage,
} from '@skerry/delivery';
import type { World } from '../world.ts';
import { prefix, type Values } from './checker.ts';
import { foreverMs, tapped, type Caller, type Fleet } from './fleet.ts';

export const fileNames: readonly string[] = ['a', 'b', 'c'];
/** Operators act at multiples of this, so that those of different regions often act at the same moment. */
const slotMs = 500;
const qualities = ['good', 'good', 'good', 'good', 'picky', 'sick', 'invalid'];

export async function storedValues(db: Client): Promise<Values> {
  const { entries } = await db.list(prefix);
  return new Map(entries.map(({ key, value }) => [key.slice(prefix.length), value ?? '']));
}

/** The pipeline and the people of one region. */
export class Operator {
  readonly #fleet: Fleet;
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #options: RolloutOptions;
  #count = 0;

  constructor(fleet: Fleet, world: World, random: SeededRandom) {
    this.#fleet = fleet;
    this.#world = world;
    this.#random = random;
    this.#options = { author: world.region, wallClock: () => Math.round(fleet.system.queue.nowMs), confirmMs: 600 };
  }

  /** Acts until the faults are over. Each controller runs in a process of its own, which may crash. */
  async live(meddleChance: number): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const { db, process } = await fleet.connect(this.#world, random);
    for (;;) {
      const thinkMs = randomInt(random, 1, fleet.system.plan.thinkMsMax);
      await process.sleep(thinkMs + slotMs - ((fleet.system.queue.nowMs + thinkMs) % slotMs));
      if (fleet.isStopped) return;
      fleet.spawn(randomChance(random, meddleChance) ? this.#meddle(db) : this.#control());
    }
  }

  /** Ends the open rollout. */
  async finish(db: Client): Promise<void> {
    const isResumed = randomChance(this.#random, 0.5);
    if (!isResumed || (await this.#resume(this.#tap(db))).state === 'held')
      await abortRollout(this.#tap(db), prefix, this.#options);
  }

  async #control(): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const caller: Caller = await fleet.connect(this.#world, random);
    const db = this.#tap(caller.db);
    const cancelCrash = caller.process.setTimer(randomInt(random, 1, 8_000), () => {
      fleet.system.sometimes.saw('controller crashed');
      caller.process.stall(foreverMs);
    });
    try {
      const id = randomChance(random, 0.65) ? await this.#start(db) : undefined;
      if ((await this.#resume(db, id)).state === 'held') this.#note(await promoteRollout(db, prefix, this.#options));
    } finally {
      cancelCrash();
      await caller.db.close();
    }
  }

  async #start(db: Client): Promise<string> {
    const random = this.#random;
    const tag = `${this.#world.region}.${++this.#count}.${randomPick(random, qualities)}`;
    const files = new Map(await storedValues(db));
    const spared = randomPick(random, [...fileNames, '']);
    for (const name of fileNames) if (name !== spared) files.set(name, tag);
    if (randomChance(random, 0.3)) files.delete('c');
    const planned = await plan(db, new Map([...files].map(([name, text]) => [name, utf8Encode(text)])), {
      prefix,
      prune: true,
    });
    const region = randomPick(random, this.#fleet.system.worlds).region;
    const stages = randomPick<Stage[]>(random, [
      [{ count: 1 }],
      [{ count: 1 }, { percent: 100 }],
      [{ count: 1 }, { percent: 50 }, { percent: 100 }],
      [{ region }, { percent: 100 }],
    ]);
    const bakeMs = randomPick(random, [150, 400]);
    const [hasGate, hold] = [randomChance(random, 0.2), randomChance(random, 0.2)];
    const settings = {
      stages,
      bakeMs,
      deadlineMs: bakeMs + 1_500,
      tolerate: { count: randomPick(random, [0, 0, 1]) },
      hasGate,
      hold,
    };
    return startRollout(db, planned, { ...this.#options, settings, message: tag, drift: 'overwrite' });
  }

  async #resume(db: Client, id?: string): Promise<RolloutOutcome> {
    const gate = (): Promise<string | null> => Promise.resolve(randomChance(this.#random, 0.05) ? 'by chance' : null);
    return this.#note(await runRollout(db, prefix, { ...this.#options, gate, ...(id !== undefined && { id }) }));
  }

  async #meddle(db: Client): Promise<unknown> {
    const { checker, system } = this.#fleet;
    const action = randomPick(this.#random, ['abort', 'abort', 'promote', 'force', 'hotfix', 'delete', 'undo']);
    system.trace.line(`${this.#world.region} operator: ${action}`);
    const force = action === 'force';
    if (action === 'abort') return this.#note(await abortRollout(this.#tap(db), prefix, this.#options));
    if (action === 'promote' || force)
      return this.#note(await promoteRollout(this.#tap(db, force), prefix, { ...this.#options, force }));
    checker.hasMeddled = true;
    if (action === 'undo')
      return undoRollout(db, prefix, this.#options).then(() => system.sometimes.saw('promotion undone'));
    const key = prefix + randomPick(this.#random, fileNames);
    return action === 'delete' ? db.delete(key) : db.set(key, `${this.#world.region}.${++this.#count}.hotfix`);
  }

  #note(outcome: RolloutOutcome): RolloutOutcome {
    const { sometimes, trace } = this.#fleet.system;
    const { id, message, state, abort, promotion, failure } = outcome;
    trace.line(`rollout ${id} ${message} is ${state}: ${abort?.reason}`);
    if (promotion !== null) sometimes.saw(abort === null ? 'rollout promoted' : 'abort concurrent with a promotion');
    else if (failure !== null) sometimes.saw('rollout stopped by an instance');
    else if (abort?.reason.includes('concurrently') === true) sometimes.saw('rollout lost to a concurrent start');
    else if (abort?.reason.includes('was changed') === true) sometimes.saw('rollout stopped by a hotfix');
    return outcome;
  }

  #tap(db: Client, isForced = false): Client {
    const { checker, system } = this.#fleet;
    return tapped(db, {
      // Schemas are checked by the server, which the simulator leaves out.
      validate: (values: readonly unknown[]) =>
        Promise.resolve(values.map(() => ({ schemas: [], secret: false, violations: [] }))),
      txn: async (txn: Txn, options: TxnOptions) => {
        const onRefused = checker.sent(txn, { isForced });
        const response = await db.txn(txn, options);
        if (response.valid && !response.succeeded) onRefused();
        else
          system.trace.line(
            `${this.#world.region} wrote ${JSON.stringify(response.results.map(({ key }) => key.split('\0').at(-1)))}`,
          );
        return response;
      },
    });
  }
}
