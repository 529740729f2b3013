import { assertPresent, randomInt, randomPick, randomShuffle, type RegionId, type SeededRandom } from '@skerry/base';
import { noticeLeaseMs } from '@skerry/delivery-records';
import type { Links } from '@skerry/testing/internal';
import { membersOf } from '../age/replicas.ts';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import { sleep } from '../framework/time.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { Callers, ignoreRejected, lookEveryMs, type Caller } from '../voters/callers.ts';
import type { World } from '../world.ts';
import { watchFirstWrites } from './first-writes.ts';
import {
  expiringIn,
  falseStatusIn,
  leftoverIn,
  partitionsOf,
  unrestIn,
  unretiredLogIn,
  type Situation,
} from './judge.ts';
import { LocalWrites } from './local-writes.ts';
import { Operator, Stalled } from './operator.ts';
import { StablePositionChecker } from './stable-positions.ts';
import { Topology } from './topology.ts';

/** How long the regions may take to converge and clean up, and how long their status must then stay true. */
const settleMsMax = 30_000;
const steadyMs = 1_600;
/** A dead region is down after 3 s, and relays may still hold its last beats. */
const outageMs = { min: 4_000, max: 8_000 };
/** Each slow line on its path adds up to 15 s (docs/regions.md), and a path through the far region has two. */
const slowPathMsMax = 2 * 15_000;
/** The load ends at this time, even if the operator is still waiting. */
const loadMsMax = 16_000;

/** The `--topologies` workload (I27). The links that the topology has broken stay broken during all final checks. */
export class TopologiesRun implements Workload {
  callCount = 0;
  readonly #system: System;
  readonly #links: Links;
  readonly #random: SeededRandom;
  readonly #faults: FaultControl;
  readonly #thinkMsMax: number;
  readonly #callers: Callers;
  readonly #callerOf: Map<World, Caller> = new Map();
  readonly #topology: Topology;
  readonly #operator: Operator;
  readonly #localWrites: LocalWrites;
  readonly #stable: StablePositionChecker;
  #isStopped = false;

  constructor({ system, random, faults }: Run) {
    const plan = assertPresent(system.plan.topologies, 'the plan of --topologies');
    const links = assertPresent(system.links, 'topologies need several regions');
    this.#system = system;
    this.#links = links;
    this.#random = random;
    this.#faults = faults;
    this.#thinkMsMax = plan.thinkMsMax;
    this.#callers = new Callers(system);
    this.#stable = new StablePositionChecker(system);
    const writes = (this.#localWrites = new LocalWrites(system, 'local/'));
    const topology = (this.#topology = new Topology(system, { plan, links, random: random.fork() }));
    this.#operator = new Operator(system, { plan, topology, writes, faults, random: random.fork() });
  }

  get violations(): RunViolation[] {
    return [this.#stable, this.#localWrites, this.#callers].flatMap(({ violations }) => violations);
  }

  /** The operator waits for a healthy cluster between its events, so the random faults pause at their planned end. */
  async play(): Promise<void> {
    const system = this.#system;
    for (const world of system.worlds) this.#callers.spawn(this.#call(world));
    const events = this.#reportStall(() => this.#operator.runEvents()).then(() => sleep(system, 500));
    const [resume] = await Promise.all([
      sleep(system, system.plan.safetyMs).then(() => this.#faults.suspend()),
      events,
    ]);
    resume();
  }

  stop(): void {
    this.#isStopped = true;
  }

  finish(): Promise<void> {
    return this.#callers.idle();
  }

  async check(): Promise<void> {
    if (this.#system.plan.slowLinks !== undefined) this.#topology.redraw();
    await this.#reportStall(() => this.#checkRecovery());
    await this.#reportStall(() => this.#checkOutage());
    this.#localWrites.checkChanges();
    if (this.violations.length === 0) await this.#callers.close();
  }

  /** Skips the step after a violation, which it would only repeat. */
  async #reportStall(step: () => Promise<void>): Promise<void> {
    try {
      if (this.violations.length === 0) await step();
    } catch (error) {
      if (!(error instanceof Stalled)) throw error;
      this.#callers.violations.push({ invariant: 'I27', message: error.message });
    }
  }

  async #call(world: World): Promise<void> {
    const random = this.#random.fork();
    const caller = await this.#callers.connect(world, random);
    this.#callerOf.set(world, caller);
    for (;;) {
      await caller.process.sleep(randomInt(random, 1, this.#thinkMsMax));
      if (this.#isStopped || world.isGone || this.#system.queue.nowMs > loadMsMax) return;
      this.callCount++;
      await this.#localWrites.step(caller.db, world, random).catch(ignoreRejected);
    }
  }

  /** Without further faults, the intended regions vote, and all converge and clean up. */
  async #checkRecovery(): Promise<void> {
    const live = this.#topology.present;
    await this.#operator.awaitVoters();
    await this.#settle({ links: this.#links, live, dead: null });
    await this.#inRegions([randomPick(this.#random, live)], ({ db }) => this.#localWrites.checkValues(db));
  }

  /**
   * One region dies, another receives no log entries, and then all write. The status must show exactly that. After the
   * dead region's eviction, the others converge and clean up again.
   */
  async #checkOutage(): Promise<void> {
    const { queue, sometimes } = this.#system;
    const links = this.#links;
    const [world, starved] = randomShuffle(this.#random, this.#topology.present) as [World, World];
    const dead = { world, replicas: partitionsOf(world), state: 'down' } as const;
    world.isGone = true;
    this.#operator.stop(world);
    const live = this.#topology.present;
    links.logs.stalls = true;
    links.starved.add(starved.region);
    const writtenMs = watchFirstWrites(this.#system, live, () => !links.starved.has(starved.region));
    await sleep(this.#system, outageMs.min / 2);
    const startMs = queue.nowMs;
    await this.#inRegions(live, async ({ db }, region) => {
      const call = { failover: false, catchUpMs: 0 };
      await db.set(`local/last/${region}`, 'v', call);
      await db.delete(`local/last/${region}`, call);
    });
    await sleep(this.#system, Math.max(0, startMs + outageMs.min - queue.nowMs));
    await this.#expect(
      () => falseStatusIn(this.#system, { links, live, dead, writtenMs }),
      outageMs.max - outageMs.min + (this.#system.plan.slowLinks === undefined ? 0 : slowPathMsMax),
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
    const { queue, sometimes } = this.#system;
    const { live } = situation;
    const machines = membersOf(live);
    const falseStatus = (): string | null => falseStatusIn(this.#system, situation);
    // The stop notice of an instance has the longest lease that another workload can leave behind.
    await this.#expect(() => unrestIn(this.#system, live), noticeLeaseMs + settleMsMax);
    const problemOf = (): string | null =>
      unrestIn(this.#system, live) ??
      expiringIn(live, 2 * steadyMs) ??
      falseStatus() ??
      leftoverIn(live) ??
      unretiredLogIn(situation);
    await this.#expect(problemOf, settleMsMax);
    for (const endMs = queue.nowMs + steadyMs; queue.nowMs < endMs;) {
      await sleep(this.#system, lookEveryMs);
      await this.#expect(falseStatus, 0);
    }
    for (const { indirect } of machines.flatMap(({ core }) => core?.status.regions() ?? [])) {
      if (indirect === undefined) continue;
      sometimes.saw(indirect.via.length > 1 ? 'path of several relays checked' : 'indirect region checked');
    }
  }

  /** Waits until there is no problem, for at most `msMax`. */
  async #expect(problemOf: () => string | null, msMax: number): Promise<void> {
    const { queue } = this.#system;
    const startMs = queue.nowMs;
    for (let problem = problemOf(); problem !== null; problem = problemOf()) {
      if (queue.nowMs >= startMs + msMax) throw new Stalled(`${msMax} ms after ${Math.round(startMs)} ms, ${problem}`);
      await sleep(this.#system, lookEveryMs);
    }
  }

  async #inRegions(worlds: readonly World[], task: (caller: Caller, region: RegionId) => Promise<void>): Promise<void> {
    for (const world of worlds)
      this.#callers.spawn(task(assertPresent(this.#callerOf.get(world), 'a client'), world.region));
    await this.#callers.idle();
  }
}
