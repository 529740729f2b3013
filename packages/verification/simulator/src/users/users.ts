import { assert, assertPresent, randomChance, randomInt, type SeededRandom } from '@skerry/base';
import { connectWith } from '@skerry/client';
import type { ClientListeners } from '@skerry/testing/internal';
import { Road, UserProcess, type Roads } from '@skerry/testing/internal';
import type { Counts } from '../clients/caller.ts';
import type { Journal } from '../clients/journal.ts';
import { streamOf } from '../framework/streams.ts';
import { until } from '../framework/time.ts';
import type { UsersPlan } from './plan.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Evidence } from './evidence.ts';
import { Reach } from './reach.ts';
import { carryOut } from './tasks.ts';
import { UserFaults } from './user-faults.ts';
import { User } from './user.ts';

const shortcutEveryMs = 1_000;
/** The maximum pause between two calls in a burst. */
const burstMsMax = 40;
/** The maximum duration of a call in a healthy cluster. */
const callMsMax = 30_000;

/** The users of a run: real clients, each configured with only the endpoints of one region. */
export class Users {
  readonly listeners: ClientListeners;
  readonly #system: System;
  readonly #plan: UsersPlan;
  readonly #journal: Journal;
  readonly #counts: Counts;
  readonly #evidence: Evidence;
  readonly #reach: Reach;
  readonly #random: SeededRandom;
  readonly #users: User[] = [];
  readonly #faults: UserFaults;
  #crash: Error | null = null;

  constructor(system: System, { plan, journal, counts }: { plan: UsersPlan; journal: Journal; counts: Counts }) {
    this.#system = system;
    this.#plan = plan;
    this.#journal = journal;
    this.#counts = counts;
    this.#random = streamOf(system.plan.seed, 'users');
    this.listeners = system.listeners;
    this.#reach = new Reach(system);
    this.#evidence = new Evidence(this.#reach, () => system.queue.simulatedMs);
    this.#faults = new UserFaults(system, plan, this.#random.fork());
  }

  start(): void {
    for (const { index, plan } of this.#system.worlds)
      for (let number = 1; number <= plan.clientCount; number++) this.#begin(`u${index + 1}-${number}`, index);
  }

  /** The users that have connected. */
  get connected(): readonly User[] {
    return this.#users;
  }

  /** Lets the same clients work again after `counts.stopped` had ended their tasks. */
  resume(tasks: UsersPlan['tasks']): void {
    for (const user of this.#users) this.#track(this.#work(user, tasks));
  }

  heal(): void {
    this.#faults.heal();
  }

  /** Runs the final checks and closes the clients. Call it after the cluster has converged. */
  async finish(): Promise<void> {
    const sums = new Map<number, number>();
    for (const { index: home, region } of this.#system.worlds) {
      const user = this.#users.find((one) => one.home === home);
      if (user?.db.connection?.region !== region) continue;
      const read = await this.#ended(user.get(`sum-${home}`));
      sums.set(home, Number(read?.value?.split(' ')[0] ?? 0));
    }
    this.#evidence.finish(this.#users, sums);
    await this.#countStock();
    for (const { db } of this.#users) await db.close({ force: true });
    this.#findRegions();
  }

  async #countStock(): Promise<void> {
    const { stock } = this.#evidence;
    const [user] = this.#users;
    const { sometimes, plan } = this.#system;
    if (user === undefined) return;
    if (stock.wasSoldOut) sometimes.saw('sale refused');
    const isWhole = !plan.faults.has('disksLost') && !plan.faults.has('wipe');
    await this.#ended(stock.finish(user.db, { isWhole }));
  }

  /**
   * Waits until a call has finished. A read may wait for writes that its session saw and that the
   * region has since lost.
   */
  async #ended<T>(call: Promise<T>): Promise<T> {
    let isOpen = true;
    const end = (): void => {
      isOpen = false;
    };
    call.then(end, end);
    const hasEnded = await until(this.#system, () => !isOpen, callMsMax);
    assert(hasEnded, 'a call must complete while no fault is active', { callMsMax });
    return call;
  }

  get violations(): readonly RunViolation[] {
    const crash = this.#crash;
    return crash === null
      ? [...this.#evidence.violations, ...this.#evidence.stock.violations]
      : [...this.#evidence.violations, { invariant: 'crash', message: crash.stack ?? crash.message }];
  }

  #begin(name: string, home: number): void {
    const { queue, worlds } = this.#system;
    const random = this.#random.fork();
    const roads = worlds.map((_, region): Roads => {
      const shape = {
        delayMs: region === home ? this.#plan.nearMs : this.#plan.farMs,
        bytesPerMs: this.#plan.bytesPerMs,
      };
      return { to: new Road(queue, random.fork(), shape), from: new Road(queue, random.fork(), shape) };
    });
    this.#reach.add(name, roads);
    const process: UserProcess = new UserProcess({
      queue,
      random: random.fork(),
      dial: (url, listener) =>
        this.listeners.dial(url, {
          process,
          listener,
          roads: (machine) =>
            assertPresent(roads[worlds.findIndex(({ machines }) => machines.has(machine.name))], 'a road'),
        }),
      onRun: () => this.#system.owePromises(),
    });
    this.#faults.add({ process, roads });
    const endpoints = [...(worlds[home]?.machines.keys() ?? [])].map((node) => `ws://${node}/client`);
    this.#track(this.#live({ name, home, process, random, endpoints }));
  }

  #track(work: Promise<void>): void {
    this.#counts.open++;
    work.then(
      () => {
        this.#counts.open--;
      },
      (error: unknown) => {
        this.#crash ??= error as Error;
      },
    );
    this.#system.owePromises();
  }

  async #live({
    name,
    home,
    process,
    random,
    endpoints,
  }: Pick<User, 'name' | 'home' | 'process' | 'random'> & { readonly endpoints: readonly string[] }): Promise<void> {
    const { sometimes, worlds } = this.#system;
    const session = { name };
    const db = await connectWith(process, {
      endpoints,
      connectTimeoutMs: 120_000,
      // The checkers judge each region by itself. `--global` and `--voters` check the default scope.
      scope: 'region',
      // These users make few calls, so let even a low call rate open a direct connection to the leader.
      timing: { shortcutEveryMs },
      onWarning: (message) => {
        if (message.includes('were lost')) session.name += "'";
      },
      onMove: (region) =>
        sometimes.saw(
          region === worlds[home]?.region ? 'client returned to its home region' : 'client left its home region',
        ),
    });
    const user = new User({
      name,
      session,
      home,
      process,
      random,
      db,
      load: {
        journal: this.#journal,
        counts: this.#counts,
        regions: this.#system.worlds.map(({ region }) => region),
        nowMs: () => this.#system.queue.nowMs,
        onAway: (...away) => this.#evidence.away(...away),
        onUndone: (...undone) => this.#evidence.brokeDefaults(...undone),
      },
    });
    this.#users.push(user);
    await this.#work(user, this.#plan.tasks);
  }

  async #work(user: User, tasks: UsersPlan['tasks']): Promise<void> {
    const { process, random } = user;
    // Run each kind of task concurrently, like the independent parts of an application.
    await Promise.all(
      tasks.map(async (task) => {
        while (!this.#counts.stopped && this.#journal.callCount < this.#system.plan.callsMax) {
          await process.sleep(randomInt(random, 1, randomChance(random, 0.7) ? burstMsMax : this.#plan.restMsMax));
          await carryOut(task, user, this.#evidence);
        }
      }),
    );
  }

  /** Assigns each write without a response to the region that committed it as its own. */
  #findRegions(): void {
    const homes = new Map<string, number>();
    for (const { observer } of this.#system.worlds)
      for (const { key, value, home } of observer.committed) homes.set(`${key}=${value}`, home);
    for (const entry of this.#journal.entries) {
      const { input, region } = entry;
      if (region >= 0 || input.op === 'get') continue;
      const value = input.op === 'set' ? input.value : input.op === 'swap' ? input.newValue : null;
      entry.region = homes.get(`${input.key}=${value}`) ?? -1;
    }
  }
}
