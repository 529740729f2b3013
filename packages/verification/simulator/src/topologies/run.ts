import { assertPresent, randomInt, randomPick, randomShuffle, type RegionId, type SeededRandom } from '@skerry/base';
import { LinkFaults } from '../faults/link-faults.ts';
import type { Links } from '../links.ts';
import { difference } from '../liveness.ts';
import type { TopologiesPlan } from '../plan-regions.ts';
import type { System } from '../system.ts';
import { isFinalized } from '../upgrade.ts';
import type { RunViolation } from '../violation.ts';
import { Callers, ignoreRejected, lookEveryMs, type Caller } from '../voters/callers.ts';
import { GlobalLocks } from '../voters/global-locks.ts';
import { ReplicatedRemovals } from '../voters/replicated-removals.ts';
import { ReplicatedWrites } from '../voters/replicated-writes.ts';
import type { World } from '../world.ts';
import { falseStatusIn, leftoverIn, partitionsOf, unretiredLogIn, type Situation } from './judge.ts';
import { LocalWrites } from './local-writes.ts';
import { Operator, Stalled } from './operator.ts';
import { StablePositionChecker } from './stable-positions.ts';
import { Topology } from './topology.ts';

/** How long the regions may take to converge and clean up, and how long their status must then stay true. */
const settleMsMax = 30_000;
const steadyMs = 1_600;
/** A dead region is down after 3 s, and relays may still hold its last beats. */
const outageMs = { min: 4_000, max: 8_000 };
/** The load ends at this time, even if the operator is still waiting. */
const loadMsMax = 16_000;

/** Runs the `--topologies` mode (I27). The links that the topology has broken stay broken during all final checks. */
export class TopologiesRun {
  callCount = 0;
  readonly #system: System;
  readonly #links: Links;
  readonly #random: SeededRandom;
  readonly #callers: Callers;
  readonly #callerOf: Map<World, Caller> = new Map();
  readonly #topology: Topology;
  readonly #operator: Operator;
  readonly #localWrites: LocalWrites;
  readonly #writes: ReplicatedWrites;
  readonly #removals: ReplicatedRemovals;
  readonly #locks: GlobalLocks;
  readonly #stable: StablePositionChecker;
  #isStopped = false;

  constructor(system: System, plan: TopologiesPlan, random: SeededRandom) {
    const links = assertPresent(system.links, 'topologies need several regions');
    const permanent = randomShuffle(random, [...system.worlds]).slice(0, 2);
    this.#system = system;
    this.#links = links;
    this.#random = random;
    this.#callers = new Callers(system);
    this.#localWrites = new LocalWrites(system);
    this.#writes = new ReplicatedWrites(system, { isStable: false });
    this.#removals = new ReplicatedRemovals(system);
    this.#locks = new GlobalLocks(system, { doors: this.#callers.doors, random: random.fork(), homes: permanent });
    this.#stable = new StablePositionChecker(system);
    const topology = (this.#topology = new Topology(system, { plan, links, random: random.fork() }));
    const writes = this.#localWrites;
    this.#operator = new Operator(system, { plan, topology, writes, permanent, random: random.fork() });
  }

  get violations(): RunViolation[] {
    const checkers = [this.#stable, this.#localWrites, this.#writes, this.#removals, this.#locks, this.#callers];
    return checkers.flatMap(({ violations }) => violations);
  }

  async run(): Promise<void> {
    try {
      await this.#runLoad();
      await this.#checkRecovery();
      if (this.violations.length === 0) await this.#checkOutage();
    } catch (error) {
      if (!(error instanceof Stalled)) throw error;
      this.#callers.violations.push({ invariant: 'I27', message: error.message });
    }
    for (const world of this.#system.worlds) this.#localWrites.checkChanges(world);
    if (this.violations.length > 0) return;
    await this.#locks.close();
    await this.#callers.close();
  }

  async #runLoad(): Promise<void> {
    const system = this.#system;
    const crash = (world: World): void => this.#operator.crash(world);
    const linkFaults = new LinkFaults(system, this.#links, { random: this.#random.fork(), crash });
    system.queue.at(system.plan.safetyMs, () => {
      linkFaults.heal();
      this.#operator.heal();
    });
    for (const world of system.worlds) this.#callers.spawn(this.#call(world));
    this.#locks.start();
    system.queue.at(loadMsMax, () => this.#locks.heal());
    try {
      await this.#operator.runEvents();
      await system.run(Math.max(system.plan.safetyMs, system.queue.nowMs + 500));
    } finally {
      this.#isStopped = true;
      this.#locks.heal();
    }
    await this.#callers.until(() => this.#callers.openCount === 0, 'calls are still open');
  }

  async #call(world: World): Promise<void> {
    const { plan, queue } = this.#system;
    const random = this.#random.fork();
    const caller = await this.#callers.connect(world, random);
    const { db, process } = caller;
    this.#callerOf.set(world, caller);
    const loop = async (pauseMsMax: number, step: () => Promise<void>): Promise<void> => {
      for (;;) {
        await process.sleep(randomInt(random, 1, pauseMsMax));
        if (this.#isStopped || world.isGone || queue.nowMs > loadMsMax) return;
        this.callCount++;
        await step().catch(ignoreRejected);
      }
    };
    await Promise.all([
      loop(plan.thinkMsMax, () => this.#localWrites.step(db, world, random)),
      loop(2 * plan.thinkMsMax, () =>
        randomPick(random, [this.#writes, this.#writes, this.#removals]).step(db, random),
      ),
    ]);
  }

  /** Without further faults, locks and majority reads work, and the regions converge and clean up. */
  async #checkRecovery(): Promise<void> {
    const live = this.#topology.present;
    await this.#operator.awaitVoters();
    await this.#locks.finish(this.#callers);
    await this.#settle({ links: this.#links, live, dead: null, writtenMs: 0 });
    const majority = { blocking: false, failover: false, timeoutMs: 5_000, regions: 'majority' } as const;
    await this.#inRegions([randomPick(this.#random, live)], async ({ db }) => {
      await this.#localWrites.checkValues(db);
      if (!(await this.#writes.readAll(db, majority)) || !(await this.#removals.readAll(db, majority)))
        this.#callers.violations.push({ invariant: 'I27', message: `a majority read in ${db.home} times out` });
    });
  }

  /**
   * One region dies, another receives no log entries, and then all write. The status must show exactly that. After the
   * dead region's eviction, the others converge and clean up again.
   */
  async #checkOutage(): Promise<void> {
    const { queue, sometimes } = this.#system;
    const links = this.#links;
    const [world, starved] = randomShuffle(this.#random, this.#topology.present) as [World, World];
    const dead = { world, partitions: partitionsOf(world), state: 'down' } as const;
    world.isGone = true;
    this.#operator.stop(world);
    const live = this.#topology.present;
    links.logs.stalls = true;
    links.starved.add(starved.region);
    await this.#system.run(queue.nowMs + outageMs.min / 2);
    const writtenMs = queue.nowMs;
    await this.#inRegions(live, async ({ db }, region) => {
      const call = { region, failover: false, catchUpMs: 0 };
      await db.set(`last/${region}`, 'v', call);
      await db.delete(`last/${region}`, call);
    });
    await this.#system.run(writtenMs + outageMs.min);
    await this.#expect(
      () => falseStatusIn(this.#system, { links, live, dead, writtenMs }),
      outageMs.max - outageMs.min,
    );
    sometimes.saw('dead region checked');
    if (live.some((other) => other !== starved && !links.works(other.region, starved.region)))
      sometimes.saw('lag of an indirect region checked');
    links.logs.stalls = false;
    links.starved.delete(starved.region);
    await this.#operator.evict(world);
    await this.#settle({ links, live, dead: { ...dead, state: 'evicted' }, writtenMs });
  }

  async #settle(situation: Situation): Promise<void> {
    const { plan, queue, sometimes } = this.#system;
    const { live } = situation;
    const machines = live.flatMap((world) => [...world.machines.values()]);
    const falseStatus = (): string | null => falseStatusIn(this.#system, situation);
    await this.#expect(() => (machines.every(isFinalized) ? null : 'a node is not finalized'), settleMsMax);
    const problemOf = (): string | null =>
      difference(live, plan.partitionCount) ?? falseStatus() ?? leftoverIn(live) ?? unretiredLogIn(situation);
    await this.#expect(problemOf, settleMsMax);
    for (const endMs = queue.nowMs + steadyMs; queue.nowMs < endMs;) {
      await this.#system.run(queue.nowMs + lookEveryMs);
      await this.#expect(falseStatus, 0);
    }
    for (const { indirect } of machines.flatMap(({ replica }) => replica?.regions() ?? [])) {
      if (indirect === undefined) continue;
      sometimes.saw(indirect.via.length > 1 ? 'path of several relays checked' : 'indirect region checked');
    }
  }

  /** Runs the system until there is no problem, for at most `msMax`. */
  async #expect(problemOf: () => string | null, msMax: number): Promise<void> {
    const { queue } = this.#system;
    const startMs = queue.nowMs;
    for (let problem = problemOf(); problem !== null; problem = problemOf()) {
      if (queue.nowMs >= startMs + msMax) throw new Stalled(`${msMax} ms after ${Math.round(startMs)} ms, ${problem}`);
      await this.#system.run(queue.nowMs + lookEveryMs);
    }
  }

  async #inRegions(worlds: readonly World[], task: (caller: Caller, region: RegionId) => Promise<void>): Promise<void> {
    for (const world of worlds)
      this.#callers.spawn(task(assertPresent(this.#callerOf.get(world), 'a client'), world.region));
    await this.#callers.until(() => this.#callers.openCount === 0, 'calls are still open');
  }
}
