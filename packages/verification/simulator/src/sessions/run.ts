import { assertPresent, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import { until } from '../framework/time.ts';
import type { Plan } from '../plan.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Callers } from '../voters/callers.ts';
import { RoamingProcess } from '../voters/roaming-process.ts';
import type { World } from '../world.ts';

type SessionsPlan = NonNullable<Plan['sessions']>;

/** The values that a call returned for some keys. A key that does not exist has the value null. */
interface Shown {
  readonly values: readonly (readonly [key: string, value: string | null])[];
  readonly isCurrent: boolean;
}

const waitMsMax = 60_000;
/** The time in which partitions reach their nodes. */
const placementMs = 3_000;
const outageMs = 2_000;
const keys = Array.from({ length: 8 }, (_, index) => `session/${index}`);
const readKinds = ['local get', 'get', 'list', 'txn', 'watch'] as const;
const patience = { timeoutMs: 300, blocking: false } as const;

/**
 * The `--sessions` workload. A session writes cross-partition transactions while the link is down, and then continues
 * in the other region, which has to apply them one by one. Each read must show the last write, or report `behind` (I13).
 */
export class SessionsRun implements Workload {
  readonly violations: RunViolation[];
  callCount = 0;
  readonly #system: System;
  readonly #plan: SessionsPlan;
  readonly #random: SeededRandom;
  readonly #faults: FaultControl;
  readonly #callers: Callers;
  readonly #written: Map<string, string> = new Map();

  constructor({ system, random, faults }: Run) {
    this.#system = system;
    this.#plan = assertPresent(system.plan.sessions, 'the plan of --sessions');
    this.#random = random;
    this.#faults = faults;
    this.#callers = new Callers(system);
    this.violations = this.#callers.violations;
  }

  /** Resolves when the session has moved. Endless faults could keep it from writing, so they pause at their planned end. */
  async play(): Promise<void> {
    const system = this.#system;
    let hasMoved = false;
    this.#callers.spawn(this.#writeAndMove().finally(() => (hasMoved = true)));
    if (await until(system, () => hasMoved, system.plan.safetyMs)) return;
    const resume = this.#faults.suspend();
    await this.#callers.until(() => hasMoved, 'a session has not completed its writes');
    resume();
  }

  async finish(): Promise<void> {
    if (!(await until(this.#system, () => this.#callers.openCount === 0, waitMsMax)))
      this.violations.push({ invariant: 'liveness', message: 'a session is still behind' });
  }

  async #writeAndMove(): Promise<void> {
    const { worlds, links, queue } = this.#system;
    const [first, second] = worlds as [World, World];
    const process = this.#processIn(first);
    await process.sleep(placementMs);
    const writer = await process.connect({ failover: false });
    links?.cut(first.region, second.region);
    for (let number = 1; number <= this.#plan.txnCount; number++) await this.#write(writer, `${number}`);
    links?.heal(first.region, second.region);
    if (this.#plan.stopsNode) {
      const machine = randomPick(this.#random, [...second.machines.values()]);
      second.crash(machine, true);
      queue.after(outageMs, () => machine.isUp || second.start(machine));
    }
    for (const kind of readKinds) this.#callers.spawn(this.#continueIn(second, kind, writer.token()));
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
    // The guarantee ends when the client reports its writes as lost, which only an eviction or a rebuild can justify.
    const { evicted, worlds } = this.#system;
    let isLost = false;
    const onWarning = (): void =>
      void (isLost = evicted.size > 0 || worlds.some(({ firstLife }) => firstLife !== null));
    const db = await process.connect({ token, failover: false, timing, onWarning });
    for (let currentCount = 0; currentCount < keys.length && this.violations.length === 0;) {
      const isHeldBack = [...world.machines.values()].some(({ core }) =>
        core?.replicasForTests.some(({ state, hasState }) => hasState && !state.regions.arrivals.isEmpty),
      );
      if (isHeldBack) this.#system.sometimes.saw('session read while entries were held back');
      this.callCount++;
      const { values, isCurrent } = await read(db, kind, randomPick(this.#random, keys));
      currentCount = isCurrent && !isHeldBack ? currentCount + 1 : 0;
      for (const [key, value] of isCurrent && !isLost ? values : []) {
        const last = this.#written.get(key) ?? null;
        const message = `a session wrote ${key}=${last}, and its ${kind} in ${world.region} then showed ${value} without behind`;
        if (value !== last) this.violations.push({ invariant: 'I13', message });
      }
      await process.sleep(randomInt(this.#random, 1, 80));
    }
    await db.close({ force: true });
  }

  #processIn(home: World): RoamingProcess {
    const { delayMs } = this.#system.plan.link;
    const random = this.#random.fork();
    return new RoamingProcess(this.#system, { doors: this.#callers.doors, home, random, delayMs, clockRate: 1 });
  }
}

async function read(db: Client, kind: (typeof readKinds)[number], key: string): Promise<Shown> {
  const everyKey = (found: readonly { key: string; value?: string | null }[]): Shown['values'] =>
    keys.map((one) => [one, found.find((entry) => entry.key === one)?.value ?? null]);
  switch (kind) {
    case 'local get':
    case 'get': {
      const { value, valid, behind } = await db.get(key, { ...patience, consistent: kind === 'get' });
      return { values: [[key, value]], isCurrent: valid && behind !== true };
    }
    case 'list': {
      const { entries, timeout, behind } = await db.list('session/', { ...patience, consistent: false });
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
