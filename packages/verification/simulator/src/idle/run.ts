import { randomChance, randomInt, randomPick } from '@skerry/base';
import type { DeadlinesPlan } from '../deadlines/plan.ts';
import { DeadlinesRun } from '../deadlines/run.ts';
import { membersOf } from '../fleet/region-state.ts';
import type { Run, Workload } from '../framework/option.ts';
import { sleep, until } from '../framework/time.ts';
import { leaderOf } from '../load/leader.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import { GlobalLocks } from '../voters/global-locks.ts';
import { Episodes } from './episodes.ts';
import type { IdlePlan } from './plan.ts';
import { countQuietEvents, isQuiet } from './quiet.ts';
import { Residents } from './residents.ts';

/** The bursts begin the stories. */
const deadlinesPlan: DeadlinesPlan = {
  activeMs: 0,
  storyCount: 0,
  skewMsMax: 0,
  jumpCount: 0,
  cutsOff: false,
  episodes: [],
};
/** The random faults can keep a region awake for any time, so a silence waits only this long for the quiet. */
const quietWaitMsMax = 4_000;

/**
 * The `--idle` workload. Under the random faults, bursts of calls alternate with silences, and the checkers of `--load`,
 * `--voters` and `--deadlines` examine them. The episodes then check the time limits, which assume a single fault.
 */
export class IdleRun implements Workload {
  readonly #run: Run;
  readonly #plan: IdlePlan;
  readonly #residents: Residents;
  readonly #deadlines: DeadlinesRun;
  readonly #locks: GlobalLocks | null;
  #isStopped = false;

  constructor(run: Run, plan: IdlePlan) {
    const { system, random } = run;
    const { listeners: doors, worlds: homes } = system;
    const ttlMs = homes.length > 1 ? plan.globalLockTtlMs : null;
    this.#run = run;
    this.#plan = plan;
    this.#residents = new Residents(run);
    this.#deadlines = new DeadlinesRun({ ...run, random: random.fork() }, deadlinesPlan);
    this.#locks =
      ttlMs === null ? null : new GlobalLocks(system, { doors, homes, random: random.fork(), ttlMs, faultPace: 8 });
  }

  get violations(): RunViolation[] {
    return [this.#residents.callers, this.#deadlines, this.#locks].flatMap((checker) => checker?.violations ?? []);
  }

  get unknown(): readonly string[] {
    return this.#deadlines.unknown;
  }

  get callCount(): number {
    return this.#residents.callCount + this.#deadlines.callCount;
  }

  async play(): Promise<void> {
    countQuietEvents(this.#run.system, () => !this.#isStopped);
    this.#residents.fleet.start();
    this.#locks?.start();
    await this.#deadlines.play();
    for (let left = this.#plan.burstCount; left > 0; left--) {
      await this.#burst();
      await this.#silence();
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#locks?.heal();
  }

  async finish(): Promise<void> {
    await Promise.all([this.#deadlines.finish(), this.#residents.expectRecovery('the last fault')]);
    await this.#residents.callers.until(() => allRegionsVote(this.#run.system), 'some region does not vote');
    await this.#locks?.finish(this.#residents.callers);
    await this.#locks?.close();
  }

  verify(): Promise<void> {
    return this.#deadlines.verify();
  }

  async check(): Promise<void> {
    const episodes = new Episodes(this.#run, this.#residents);
    for (const name of this.#plan.episodes) if (this.violations.length === 0) await episodes.play(name);
    await this.#residents.fleet.stop();
  }

  async #burst(): Promise<void> {
    const { system, random } = this.#run;
    system.trace.line('idle: a burst begins');
    if (randomChance(random, 0.5)) this.#residents.announce();
    if (randomChance(random, 0.5)) this.#residents.passLocks();
    if (randomChance(random, 0.4)) this.#deadlines.begin(randomPick(random, ['any', 'dormant', 'dormant'] as const));
    const visitors = randomChance(random, 0.15) ? this.#residents.startShortFleet() : null;
    await sleep(system, visitors === null ? 100 : 1_500);
    await visitors?.stop();
  }

  /** The random faults seldom hit a quiet leader or a whole quiet region, so a silence may add such a fault. */
  async #silence(): Promise<void> {
    const { system, random, faults } = this.#run;
    const world = randomChance(random, 0.7) ? this.#residents.world : randomPick(random, system.worlds);
    await until(system, () => isQuiet(world), quietWaitMsMax);
    await sleep(system, randomInt(random, 0, 3_000));
    const leader = leaderOf(world, randomInt(random, 0, world.plan.partitionCount - 1));
    if (leader === null || !isQuiet(world)) return;
    const kind = randomPick(random, ['freeze', 'freeze', 'restart', 'none'] as const);
    if (kind === 'freeze' && faults.pause(leader, randomInt(random, 300, 4_000)))
      system.sometimes.saw('quiet leader frozen among other faults');
    if (kind === 'restart' && faults.crashAll(world)) system.sometimes.saw('quiet region crashed');
    await sleep(system, randomInt(random, 0, 1_500));
  }
}

/** An evicted region votes again only some time after its return. The last checks of global locks assume fixed voters. */
function allRegionsVote({ worlds }: System): boolean {
  if (worlds.length === 1) return true;
  return worlds.flatMap(membersOf).every(({ core }) => {
    const view = core?.status.votingRegions();
    return view?.mayVote === true && view.voters.filter(({ counts }) => counts).length === worlds.length;
  });
}
