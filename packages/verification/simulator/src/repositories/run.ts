import { assertPresent, randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { TargetResult } from '@skerry/delivery';
import { reportLeaseMs } from '@skerry/delivery-records';
import { Fleet } from '../fleet/fleet.ts';
import { cutOffRegion, stopRegion } from '../fleet/outages.ts';
import { membersOf, openRollout, stateOf } from '../fleet/region-state.ts';
import { below, valuesText, type Values } from '../fleet/values.ts';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { isDone } from './checker.ts';
import { History, type CommitKind, type Revision, type TargetShape } from './history.ts';
import { Pipelines } from './pipelines.ts';
import type { FleetDisturbance, RepositoriesPlan } from './plan.ts';
import { Service } from './service.ts';

const production = 'prod/shop/';
/** Every partition has a leader, and contact with the other regions, after this time. */
const startUpMs = 1_600;
/** A pipeline that finds the rollout of a killed one waits for its heartbeat to expire, and then resumes it. */
const jobMsMax = reportLeaseMs + 10_000;
/** The first attempts after the faults can still select a killed instance. */
const finalAttemptsMax = 4;

const calmKinds: readonly CommitKind[] = ['good', 'good', 'extra', 'worker', 'unread', 'readme', 'revert'];
const roughKinds: readonly CommitKind[] = [...calmKinds, 'good', 'good', 'bad', 'bad', 'disliked', 'disliked'];
/** A change that was stopped usually stays in git. */
const kindsAfterStop: readonly CommitKind[] = ['readme', 'readme', 'readme', 'revert', 'good', 'extra'];

/** The `--repositories` workload: a pipeline for each commit, while the instances restart and their region is cut off. */
export class RepositoriesRun implements Workload {
  readonly #faults: FaultControl;
  readonly #fleet: Fleet;
  readonly #plan: RepositoriesPlan;
  readonly #random: SeededRandom;
  /** The region of the web servers, unless they are spread. */
  readonly #home: World;
  readonly #history = new History();
  readonly #targets: readonly TargetShape[];
  readonly #services: readonly Service[];
  readonly #pipelines: Pipelines;

  constructor({ system, random, faults }: Run, plan: RepositoriesPlan) {
    this.#faults = faults;
    const { worlds } = system;
    const fleet = (this.#fleet = new Fleet(system));
    this.#plan = plan;
    this.#random = random;
    const [first, home] = [assertPresent(worlds[0], 'a region'), assertPresent(worlds.at(-1), 'a region')];
    this.#home = home;
    const timing = { bakeMs: 200, deadlineMs: 1_700 };
    const rollout = { ...timing, hold: plan.hold, minInstances: plan.minInstances ?? undefined };
    const staging = { prefix: 'staging/shop/', rollout: { ...timing, stages: [{ percent: 100 }] } };
    const targets = (this.#targets = [
      ...(plan.hasStaging ? [staging] : []),
      { prefix: production, rollout: { ...rollout, stages: [{ count: 1 }, { percent: 100 }] } },
    ]);
    const web = { prefix: production, layer: 'web', world: home } as const;
    const services = (this.#services = [
      { ...web, name: 'shop-1' },
      { ...web, name: 'shop-2', world: plan.isFleetSpread ? first : home },
      ...(plan.hasWorker ? [{ ...web, name: 'worker', layer: 'worker', world: first } as const] : []),
      ...(plan.hasStaging ? [{ ...web, name: 'shop-staging', prefix: staging.prefix, world: first }] : []),
    ].map((shape) => new Service(fleet, shape, random.fork())));
    this.#pipelines = new Pipelines(fleet, { targets, services }, random.fork());
  }

  get violations(): RunViolation[] {
    return this.#fleet.violations;
  }

  get callCount(): number {
    return this.#history.head.number;
  }

  async play(): Promise<void> {
    const { pushes, isCalm } = this.#plan;
    await this.#fleet.prepare(this.#faults, () => this.#begin());
    for (let push = 1, isStopped = false; push <= pushes; push++) {
      isStopped = await this.#push(
        randomPick(this.#random, isStopped ? kindsAfterStop : isCalm ? calmKinds : roughKinds),
      );
      await this.#startServices(this.#services);
    }
  }

  async finish(): Promise<void> {
    await this.#converge();
    this.#fleet.close();
  }

  /** The first apply, and the start of the instances. */
  async #begin(): Promise<void> {
    const [fleet, { hasCalmStart, isFleetLate }] = [this.#fleet, this.#plan];
    await fleet.sleep(Math.max(0, startUpMs - fleet.system.queue.nowMs));
    await fleet.until(() => isSynchronized(this.#home));
    await (hasCalmStart ? this.#requireSuccess(this.#home) : this.#applyHead(this.#home));
    if (isFleetLate) return;
    await this.#startServices(this.#services);
    await fleet.sleep(400);
    if (hasCalmStart) for (const { prefix } of this.#targets) this.#pipelines.checker.seen.add(prefix);
  }

  /** Commits, and runs the commit's pipeline. Resolves with true if the change may have been stopped. */
  async #push(kind: CommitKind): Promise<boolean> {
    const [fleet, plan, random] = [this.#fleet, this.#plan, this.#random];
    const { worlds } = fleet.system;
    const [previous, revision] = [this.#history.head, this.#history.commit(kind)];
    if (plan.isCalm) return this.#requireSuccess(randomPick(random, worlds)).then(() => false);
    const isDisturbed = plan.disturbances.length > 0 && randomChance(random, 0.5);
    const recover = isDisturbed ? await this.#disturb(randomPick(random, plan.disturbances)) : (): void => {};
    const world = randomPick(random, isDisturbed && randomChance(random, 0.85) ? worlds.slice(0, -1) : worlds);
    const recovered = fleet.sleep(isDisturbed ? randomPick(random, [300, 3_000, 3_000]) : 0).then(recover);
    // Pipelines run twice, and finish out of order.
    if (randomChance(random, 0.1))
      void this.#runJob(randomPick(random, worlds), randomPick(random, [previous, revision]));
    let results = await this.#runJob(world, revision);
    await recovered;
    if (results.some((result) => !isDone(result)) && randomChance(random, 0.3))
      results = await this.#runJob(randomPick(random, worlds), revision);
    const isHeld = results.some(({ state }) => state === 'held');
    if (isHeld && randomChance(random, 0.5)) await this.#pipelines.endOpen(world, 'promote');
    await fleet.sleep(200);
    return results.some(({ state }) => state === 'failed' || state === 'held');
  }

  /** Runs a pipeline, which may get a flag, be killed, or have its rollout aborted. */
  async #runJob(world: World, revision: Revision): Promise<TargetResult[]> {
    const [fleet, random] = [this.#fleet, this.#random];
    const flag = randomChance(random, 0.1) ? randomPick(random, ['retry', 'no-stages', 'drift'] as const) : null;
    const { job, results } = this.#pipelines.start({ world, revision, flag });
    let ended: TargetResult[] | undefined;
    void results.then((all) => (ended = all));
    if (revision.kind === 'disliked') {
      await this.#fleet.until(() => ended !== undefined || openRollout(stateOf(world), production) !== null);
      await this.#pipelines.endOpen(world, 'abort');
    } else if (randomChance(random, 0.06)) {
      await fleet.sleep(randomInt(random, 50, 1_000));
      job.crash();
      return ended ?? [];
    }
    await this.#fleet.until(() => ended !== undefined, jobMsMax);
    return ended ?? [];
  }

  /**
   * Begins a disturbance, and resolves with the function that ends it.
   * - `stop`, `kill`: all instances end. After a kill, their reports may expire before the pipeline runs.
   * - `cutOff`: the web servers' region is partitioned. They may register during the partition, so that no other region has their reports.
   * - `outage`: all nodes of that region stop.
   */
  async #disturb(kind: FleetDisturbance): Promise<() => void> {
    const [fleet, random, services, home] = [this.#fleet, this.#random, this.#services, this.#home];
    const restart = (): void => services.forEach((service) => fleet.spawn(service.start()));
    fleet.system.trace.line(`fault ${kind}`);
    switch (kind) {
      case 'stop':
        await this.#stopServices(services);
        return restart;
      case 'kill':
        for (const service of services) service.kill();
        if (randomChance(random, 0.3)) await fleet.sleep(reportLeaseMs + 1_000);
        return restart;
      case 'cutOff': {
        const restarting = randomChance(random, 0.7) ? services.filter(({ shape }) => shape.world === home) : [];
        await this.#stopServices(restarting);
        const heal = cutOffRegion(fleet.system, home);
        await this.#startServices(restarting);
        if (restarting.length > 0) fleet.system.sometimes.saw('instances registered in a partitioned region');
        return heal;
      }
      case 'outage':
        return stopRegion(home, () => true);
    }
  }

  async #stopServices(services: readonly Service[]): Promise<void> {
    await Promise.all(services.map((service) => service.stop()));
    await this.#fleet.sleep(200);
  }

  async #startServices(services: readonly Service[]): Promise<void> {
    for (const service of services) this.#fleet.spawn(service.start());
    await this.#fleet.until(() => services.every(({ reportKey }) => reportKey !== undefined));
  }

  /** Applies the last commit without a flag, and promotes it if it is held. */
  async #applyHead(world: World, flag: 'drift' | null = null): Promise<TargetResult[]> {
    const apply = (): Promise<TargetResult[]> =>
      this.#pipelines.start({ world, revision: this.#history.head, flag }).results;
    const results = await apply();
    if (!results.some(({ state }) => state === 'held')) return results;
    await this.#pipelines.endOpen(world, 'promote');
    return apply();
  }

  async #requireSuccess(world: World): Promise<void> {
    const problem = problemOf(await this.#applyHead(world));
    if (problem !== null) this.#fleet.violate('liveness', `an undisturbed pipeline failed: ${problem}`);
    await this.#fleet.until(() => this.#difference() === null);
  }

  /** After the faults, a good commit must reach every region and instance. Only the effects of concurrent applies may need an operator. */
  async #converge(): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    let problem: string | null = null;
    for (let attempt = 1, results: TargetResult[] = []; attempt <= finalAttemptsMax; attempt++) {
      const world = randomPick(random, fleet.system.worlds);
      await fleet.sleep(attempt === 1 ? 500 : reportLeaseMs / 2);
      await this.#pipelines.endOpen(world, 'abort');
      if (attempt > 1) await this.#pipelines.deleteUnmanaged(world, this.#history.head.files);
      this.#history.commit('good');
      results = await this.#applyHead(
        world,
        attempt > 1 && results.some(({ reason }) => reason === 'drift') ? 'drift' : null,
      );
      if (problemOf(results) === null) await this.#fleet.until(() => this.#difference() === null);
      problem = problemOf(results) ?? this.#difference();
      if (problem === null) return;
    }
    fleet.violate('convergence', `after ${finalAttemptsMax} good commits, ${problem}`);
  }

  #difference(): string | null {
    const { files } = this.#history.head;
    const differs = (values: Values, under = ''): boolean =>
      valuesText(below(under, values)) !== valuesText(below(under, files));
    const stale = this.#services.find(
      ({ values, shape, reportKey }) => reportKey !== undefined && differs(values, `${shape.layer}/`),
    );
    if (stale !== undefined) return `${stale.shape.name} runs ${valuesText(stale.values)}`;
    const hasOtherValues = (world: World): boolean =>
      this.#targets.some(({ prefix }) => differs(below(prefix, stateOf(world))));
    const world = this.#fleet.system.worlds.find(hasOtherValues);
    return world === undefined ? null : `${world.region} does not store the last commit`;
  }
}

function problemOf(results: readonly TargetResult[]): string | null {
  if (results.length === 0) return 'the run was refused';
  const result = results.find((one) => !isDone(one));
  return result === undefined
    ? null
    : `${result.prefix} ended as ${result.state} (${result.reason}): ${result.message}`;
}

/** Until a new region has caught up with the others, it cannot rule out that they have instances, so an apply must stop. */
function isSynchronized(world: World): boolean {
  return membersOf(world).every(({ core }) => core?.status.regions().some(({ synchronized }) => synchronized === true));
}
