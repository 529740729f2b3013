import { randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { Plan } from '../plan.ts';
import type { System } from '../system.ts';
import { isFinalized } from '../upgrade.ts';
import { ClientListeners } from '../users/client-listeners.ts';
import type { RunViolation } from '../violation.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';

type SessionsPlan = NonNullable<Plan['sessions']>;

/** The values that a call returned for some keys. A key that does not exist has the value null. */
interface Shown {
  readonly values: readonly (readonly [key: string, value: string | null])[];
  readonly isCurrent: boolean;
}

const runMsMax = 60_000;
/** The time in which partitions reach their nodes. */
const placementMs = 3_000;
const outageMs = 2_000;
const keys = Array.from({ length: 8 }, (_, index) => `k${index}`);
const readKinds = ['local get', 'get', 'list', 'txn', 'watch'] as const;
const patience = { timeoutMs: 300, blocking: false } as const;

/**
 * Runs the `--sessions` mode. A session writes cross-partition transactions while the link is down, and then continues
 * in the other region, which has to apply them one by one. Each read must show the last write, or report `behind` (I13).
 */
export class SessionsRun {
  readonly violations: RunViolation[] = [];
  callCount = 0;
  readonly #system: System;
  readonly #plan: SessionsPlan;
  readonly #random: SeededRandom;
  readonly #listeners: ClientListeners;
  readonly #written: Map<string, string> = new Map();

  constructor(system: System, plan: SessionsPlan, random: SeededRandom) {
    this.#system = system;
    this.#plan = plan;
    this.#random = random;
    this.#listeners = new ClientListeners(system);
  }

  async run(): Promise<void> {
    const system = this.#system;
    for (const world of system.worlds) for (const machine of world.machines.values()) world.start(machine);
    const state = { isOver: false };
    void this.#play()
      .catch((error: Error) => this.violations.push({ invariant: 'crash', message: error.stack ?? error.message }))
      .finally(() => (state.isOver = true));
    system.owePromises();
    while (!state.isOver && system.queue.nowMs < runMsMax) await system.run(system.queue.nowMs + 100);
    if (!state.isOver) this.violations.push({ invariant: 'liveness', message: 'a session is still behind' });
  }

  async #play(): Promise<void> {
    const { worlds, links, machines, queue } = this.#system;
    const [first, second] = worlds as [World, World];
    const process = this.#processIn(first);
    await process.sleep(placementMs);
    while (!machines.every(isFinalized)) await process.sleep(100);
    const writer = await process.connect({ failover: false });
    links?.cut(first.region, second.region);
    for (let number = 1; number <= this.#plan.txnCount; number++) await this.#write(writer, `${number}`);
    links?.heal(first.region, second.region);
    if (this.#plan.stopsNode) {
      const machine = randomPick(this.#random, [...second.machines.values()]);
      second.crash(machine, true);
      queue.after(outageMs, () => second.start(machine));
    }
    await Promise.all(readKinds.map((kind) => this.#continueIn(second, kind, writer.token())));
    await writer.close();
  }

  async #write(db: Client, value: string): Promise<void> {
    const some = new Set(Array.from({ length: randomInt(this.#random, 2, 6) }, () => randomPick(this.#random, keys)));
    this.callCount++;
    await db.txn({ then: Array.from(some, (key) => ({ set: key, value })) });
    for (const key of some) this.#written.set(key, value);
  }

  /** Reads in one way until the region has caught up. */
  async #continueIn(world: World, kind: (typeof readKinds)[number], token: string): Promise<void> {
    const process = this.#processIn(world);
    const timing = { catchUpMs: randomPick(this.#random, [1, 20, 200]) };
    const db = await process.connect({ token, failover: false, timing });
    for (let currentCount = 0; currentCount < keys.length && this.violations.length === 0;) {
      const isHeldBack = [...world.machines.values()].some(({ replica }) =>
        replica?.partitionsForTests.some(({ state }) => !state.regions.arrivals.isEmpty),
      );
      if (isHeldBack) this.#system.sometimes.saw('session read while entries were held back');
      this.callCount++;
      const { values, isCurrent } = await read(db, kind, randomPick(this.#random, keys));
      currentCount = isCurrent && !isHeldBack ? currentCount + 1 : 0;
      for (const [key, value] of isCurrent ? values : []) {
        const last = this.#written.get(key) ?? null;
        const message = `a session wrote ${key}=${last}, and its ${kind} in ${world.region} then showed ${value} without behind`;
        if (value !== last) this.violations.push({ invariant: 'I13', message });
      }
      await process.sleep(randomInt(this.#random, 1, 80));
    }
    await db.close();
  }

  #processIn(home: World): RoamingProcess {
    const { delayMs } = this.#system.plan.link;
    const random = this.#random.fork();
    return new RoamingProcess(this.#system, { doors: this.#listeners, home, random, delayMs, clockRate: 1 });
  }
}

async function read(db: Client, kind: (typeof readKinds)[number], key: string): Promise<Shown> {
  const everyKey = (found: readonly { key: string; value: string | null }[]): Shown['values'] =>
    keys.map((one) => [one, found.find((entry) => entry.key === one)?.value ?? null]);
  switch (kind) {
    case 'local get':
    case 'get': {
      const { value, valid, behind } = await db.get(key, { ...patience, consistent: kind === 'get' });
      return { values: [[key, value]], isCurrent: valid && behind !== true };
    }
    case 'list': {
      const { entries, timeout, behind } = await db.list('k', { ...patience, consistent: false });
      return { values: everyKey(entries), isCurrent: !timeout && behind !== true };
    }
    case 'txn': {
      const { results, outcome, behind } = await db.txn({ then: keys.map((one) => ({ get: one })) }, patience);
      return { values: everyKey(results), isCurrent: outcome === 'applied' && behind !== true };
    }
    case 'watch':
      for await (const { events, behind, reset } of db.watch(key, { cursor: '' }))
        if (reset === 'last') return { values: [[key, events[0]?.value ?? null]], isCurrent: behind !== true };
      throw new Error('the watch ended without a state');
  }
}
