import { assertPresent, randomInt, type SeededRandom } from '@skerry/base';
import type { Run, Workload } from '../framework/option.ts';
import type { Plan } from '../plan.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { Callers, ignoreRejected, lookEveryMs, type Caller } from './callers.ts';
import { GlobalLocks } from './global-locks.ts';
import { Operator } from './operator.ts';
import { ReplicatedRemovals } from './replicated-removals.ts';
import { ReplicatedWrites } from './replicated-writes.ts';

/** How long the healed regions may take until each counts all others as voters again. */
const recoveryMsMax = 40_000;
/** The calls end at this time even if another option prolongs the run, so that one listing holds all keys. */
const loadMsMax = 16_000;

/**
 * The `--voters` workload. Real clients make calls under faults. Afterwards, every region must vote and read every
 * write, and global locks must work.
 */
export class VotersRun implements Workload {
  callCount = 0;
  readonly #system: System;
  readonly #thinkMsMax: number;
  readonly #operator: Operator;
  readonly #random: SeededRandom;
  readonly #writes: ReplicatedWrites;
  readonly #removals: ReplicatedRemovals;
  readonly #locks: GlobalLocks;
  readonly #callers: Callers;
  #isStopped = false;

  constructor({ system, random }: Run) {
    const plan = assertPresent(system.plan.voters, 'the plan of --voters');
    const links = assertPresent(system.links, 'voters need several regions');
    const homes = system.worlds.filter(({ index }) => system.plan.topologies?.permanent.includes(index) ?? true);
    this.#system = system;
    this.#thinkMsMax = plan.thinkMsMax;
    this.#random = random;
    this.#callers = new Callers(system);
    this.#operator = new Operator(system, { plan, links, random: random.fork() });
    this.#locks = new GlobalLocks(system, { doors: this.#callers.doors, random: random.fork(), homes });
    this.#writes = new ReplicatedWrites(system, { isStable: keepsVoters(system.plan) });
    this.#removals = new ReplicatedRemovals(system);
  }

  get violations(): RunViolation[] {
    return [
      ...this.#writes.violations,
      ...this.#removals.violations,
      ...this.#locks.violations,
      ...this.#callers.violations,
    ];
  }

  play(): void {
    for (const world of this.#system.worlds) this.#callers.spawn(this.#live(world));
    this.#locks.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#locks.heal();
  }

  async finish(): Promise<void> {
    const [system, operator] = [this.#system, this.#operator];
    await this.#callers.until(() => this.#callers.openCount + operator.openCount === 0, 'calls are still open');
    let problem = await this.#recover(operator.mayHaveLostMajority ? recoveryMsMax / 4 : recoveryMsMax);
    if (problem !== null && operator.mayHaveLostMajority) {
      system.sometimes.saw('voters forced');
      this.#writes.forget();
      this.#removals.forget();
      this.#locks.forget();
      operator.force(system.worlds[0] as World);
      problem = await this.#recover(recoveryMsMax);
    }
    if (problem !== null) this.#callers.violations.push({ invariant: 'liveness', message: problem });
    else await this.#locks.finish(this.#callers);
    await this.#locks.close();
    await this.#callers.close();
  }

  async #live(world: World): Promise<void> {
    const random = this.#random.fork();
    const { db, process } = await this.#callers.connect(world, random);
    // Run several calls concurrently, so that they share cross-region round trips.
    const loop = async (workload: ReplicatedWrites | ReplicatedRemovals): Promise<void> => {
      while (!this.#isStopped && !world.isGone && this.#system.queue.nowMs < loadMsMax) {
        await process.sleep(randomInt(random, 1, this.#thinkMsMax));
        this.callCount++;
        await workload.step(db, random).catch(ignoreRejected);
      }
    };
    await Promise.all([loop(this.#writes), loop(this.#writes), loop(this.#removals)]);
  }

  /** Waits until each region sees all regions as counting voters and has read all writes. Returns what is still wrong at the end. */
  async #recover(msMax: number): Promise<string | null> {
    const { queue, worlds, sometimes, plan } = this.#system;
    const endMs = queue.nowMs + msMax;
    const problems = new Map<Caller, string>();
    const call = {
      blocking: false,
      failover: false,
      timeoutMs: (plan.topologies ?? plan.slowLinks) === undefined ? 2_000 : 5_000,
    };
    const problemOf = async ({ db }: Caller): Promise<string | null> => {
      const voters = await db.voters({ ...call, region: db.home });
      const allCount = voters.voters.filter(({ counts }) => counts).length >= worlds.length;
      // A region that was just evicted still counts, until the pending change removes it.
      const allVote = allCount && voters.mayVote && voters.pending == null;
      // `--topologies` has non-voters, and itself checks that exactly the intended regions vote.
      if (!allVote && plan.topologies === undefined) return `${db.home} has the voters ${JSON.stringify(voters)}`;
      if (voters.version > 1) sometimes.saw('voters changed');
      const majority = { ...call, regions: 'majority' } as const;
      const isRead = (await this.#writes.readAll(db, majority)) && (await this.#removals.readAll(db, majority));
      return isRead ? null : `a read in ${db.home} times out`;
    };
    const recover = async (caller: Caller): Promise<void> => {
      for (; queue.nowMs < endMs; await caller.process.sleep(lookEveryMs)) {
        const problem = await problemOf(caller).catch((error: unknown) => ignoreRejected(error) ?? String(error));
        if (problem === null) return void problems.delete(caller);
        problems.set(caller, problem);
      }
    };
    for (const caller of this.#callers.all) if (!caller.world.isGone) this.#callers.spawn(recover(caller));
    await this.#callers.until(() => this.#callers.openCount === 0, 'reads are still open');
    return problems.size === 0 ? null : `after ${msMax} ms without faults, ${[...problems.values()].join('; ')}`;
  }
}

/** True if no option of the run adds, evicts or loses a region, or changes its role. */
function keepsVoters({ voters, others, link, topologies, returns }: Plan): boolean {
  const hasOwnChanges = voters?.outages !== 0 || voters.losses > 0 || voters.founders <= others.length;
  return !hasOwnChanges && !link.faults.has('regionEvict') && (topologies ?? returns) === undefined;
}
