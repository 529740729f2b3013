import { assertPresent, randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import { rolloutStatus } from '@skerry/delivery';
import { parseRecordKey, reportLeaseMs } from '@skerry/delivery-records';
import { countClusterChanges } from '../fleet/cluster-changes.ts';
import type { Caller } from '../fleet/fleet.ts';
import { merge } from '../fleet/layers.ts';
import { stopRegion } from '../fleet/outages.ts';
import { stateOf } from '../fleet/region-state.ts';
import { storedValues, valuesText, type Values } from '../fleet/values.ts';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import { newestEntries } from '../placement.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import type { Application } from './application.ts';
import { drawFirstValues, hasQuality } from './candidates.ts';
import { Monitor } from './monitor.ts';
import { Operator } from './operator.ts';
import type { RolloutsPlan } from './plan.ts';
import { RolloutFleet } from './rollout-fleet.ts';
import { keys, prefix } from './rollout.ts';
import { Supervisor } from './supervisor.ts';

const convergeMsMax = 60_000;
const lookEveryMs = 300;
/** A dead controller's heartbeat has expired, and its rollout's deadline has passed, after this time. */
const abandonedMsMax = reportLeaseMs + 8_000;

/** The `--rollouts` workload: controllers and instances under faults, after which every instance must run the stored values. */
export class RolloutsRun implements Workload {
  readonly #faults: FaultControl;
  readonly #fleet: RolloutFleet;
  readonly #plan: RolloutsPlan;
  readonly #random: SeededRandom;
  readonly #supervisor: Supervisor;
  readonly #operators: readonly Operator[];
  /** One plain reader for each region. */
  readonly #readers: Caller[] = [];
  /** Resolves when the pipeline of a calm run has finished its last rollout. */
  #calmPipeline: Promise<void> = Promise.resolve();
  #endOutage: () => void = () => {};
  #problem: string | null = 'the regions did not respond';

  constructor({ system, random, faults }: Run, plan: RolloutsPlan) {
    this.#faults = faults;
    const fleet = new RolloutFleet(system, plan);
    this.#fleet = fleet;
    this.#plan = plan;
    this.#random = random;
    this.#supervisor = new Supervisor(fleet, plan, random.fork());
    this.#operators = system.worlds.map((world) => new Operator(fleet, world, random.fork()));
  }

  get violations(): RunViolation[] {
    return this.#fleet.violations;
  }

  get callCount(): number {
    return this.#fleet.checker.rollouts.size;
  }

  async play(): Promise<void> {
    const fleet = this.#fleet;
    await fleet.prepare(this.#faults, () => this.#fill());
    await this.#begin();
    await fleet.sleep(this.#plan.durationMs);
    fleet.isStopped = true;
  }

  stop(): void {
    this.#endOutage();
  }

  async finish(): Promise<void> {
    const fleet = this.#fleet;
    fleet.spawn(this.#converge());
    await fleet.until(() => this.#problem === null, convergeMsMax);
    if (this.#problem !== null) fleet.violate('convergence', this.#problem);
    fleet.close();
  }

  async #fill(): Promise<void> {
    const [fleet, plan, random] = [this.#fleet, this.#plan, this.#random];
    const { system, checker } = fleet;
    for (const operator of this.#operators) this.#readers.push(await operator.connect());
    const { db } = assertPresent(this.#readers[0], 'a reader');
    const values = drawFirstValues(system, random, plan.isFleetSick);
    checker.mayWrite(values);
    system.trace.line(`the first values are ${valuesText(values)}`);
    await assertPresent(this.#operators[0], 'an operator').pipeline.fill(db, values);
  }

  async #begin(): Promise<void> {
    const [fleet, plan, random] = [this.#fleet, this.#plan, this.#random];
    const { system } = fleet;
    const runsCandidate = ({ isUp, values }: Application): boolean =>
      isUp && fleet.checker.candidatesIn(values).length > 0;
    countClusterChanges(fleet, 'rollout', () => [...this.#supervisor.applications].some(runsCandidate));
    for (const reader of this.#readers) fleet.spawn(this.#read(reader));
    this.#supervisor.start();
    new Monitor(fleet, this.#supervisor.applications).start();
    const main = randomPick(random, this.#operators);
    const others = system.worlds.filter((world) => world !== main.pipeline.world);
    if (plan.outage !== null) fleet.spawn(this.#stopRegion(randomPick(random, others)));
    if (plan.outage === 'before') await fleet.sleep(600);
    if (plan.isCalm) this.#calmPipeline = fleet.attempt(main.liveCalmly());
    else if (plan.hasRivals) for (const operator of this.#operators) fleet.spawn(operator.live(plan.meddleChance));
    else {
      fleet.spawn(main.runJobs());
      if (plan.meddleChance > 0) fleet.spawn(randomPick(random, this.#operators).live(plan.meddleChance));
    }
  }

  async #stopRegion(world: World): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const isEarly = this.#plan.outage === 'before';
    await fleet.sleep(isEarly ? 400 : randomInt(random, 500, 2_500));
    const [forMs, isReset] = [randomInt(random, isEarly ? 3_000 : 1_500, 7_000), randomChance(random, 0.7)];
    if (fleet.isStopped) return;
    fleet.system.trace.line(`fault ${world.region} stops for ${forMs} ms`);
    fleet.system.sometimes.saw('region stopped');
    fleet.stoppedRegions.add(world);
    this.#endOutage = stopRegion(world, () => isReset);
    await fleet.sleep(forMs);
    this.#endOutage();
  }

  async #read({ db }: Caller): Promise<void> {
    for await (const { events } of db.watch(prefix, { prefix: true, cursor: '' })) {
      const values = new Map(events.map(({ key, value }) => [key, value ?? '']));
      this.#fleet.checker.requireStored(`a plain reader in ${db.home}`, values);
    }
  }

  async #converge(): Promise<void> {
    const fleet = this.#fleet;
    const operator = randomPick(this.#random, this.#operators);
    const { db } = await operator.connect();
    this.#problem = 'the last rollout of a calm run does not end';
    await this.#calmPipeline;
    if (this.#plan.isAbandoned) await this.#abandon(operator, db);
    const isPaused = ({ isUp, instance }: Application): boolean => isUp && instance.process.isPaused;
    await fleet.until(() => ![...this.#supervisor.applications].some(isPaused), Infinity);
    for (let looks = 0, quiet = 0; quiet < 3; looks++) {
      await fleet.sleep(lookEveryMs);
      const { open } = await rolloutStatus(db, prefix);
      if (open !== null && looks % 5 === 0) fleet.spawn(operator.finish(db, open.id));
      const problem = open === null ? await this.#difference() : `the rollout ${open.id} does not end`;
      quiet = problem === null ? quiet + 1 : 0;
      this.#problem = problem ?? 'the instances do not stay on the stored values';
    }
    await this.#requireCleanUp(operator, db);
    this.#problem = null;
  }

  /** Crashes all controllers. An apply must then abort the rollout that they leave open, unless it is held. */
  async #abandon({ pipeline }: Operator, db: Client): Promise<void> {
    const fleet = this.#fleet;
    const dueMs = fleet.system.queue.nowMs + abandonedMsMax;
    for (const operator of this.#operators) operator.crashJobs();
    for (;;) {
      await fleet.sleep(1_500);
      await fleet.attempt(pipeline.apply(db, { key: 'default/a', abortOpen: false }));
      const { open } = await rolloutStatus(db, prefix);
      if (open === null || stateOf(pipeline.world).has(keys.held(open.id))) return;
      if (fleet.system.queue.nowMs > dueMs)
        return fleet.violate(
          'unattended',
          `an apply is still refused ${abandonedMsMax} ms after the last controller died`,
        );
    }
  }

  /** Checks that each stop notice and heartbeat has a lease, or is deleted when a later rollout ends. */
  async #requireCleanUp({ pipeline }: Operator, db: Client): Promise<void> {
    const fleet = this.#fleet;
    const find = (): string[] =>
      (newestEntries(pipeline.world) ?? [])
        .map(({ key, lease }) => (lease === null ? (parseRecordKey(key)?.name ?? '') : ''))
        .filter((name) => /^(stopped|heartbeat)\//.test(name));
    const before = find();
    const findLeft = (): string[] => find().filter((name) => before.includes(name));
    // A cleanup waits for all regions. If a small log is trimmed first, that takes the several round trips of anti-entropy.
    const { confirmMs: _shortened, ...withDefaultWaits } = pipeline.options;
    let rollouts = 0;
    for (let attempt = 0; attempt < 5 && findLeft().length > 0; attempt++) {
      const started = pipeline.start(db, { stages: [{ count: 1 }], includeUnhealthy: true, untested: 'warn' });
      await fleet.attempt(started.then(() => pipeline.abort(db, withDefaultWaits)).then(() => rollouts++));
      await fleet.sleep(lookEveryMs);
    }
    if (rollouts > 1 && findLeft().length > 0)
      fleet.violate('cleanup', `${findLeft().join(', ')} outlasted ${rollouts} later rollouts without a lease`);
  }

  async #difference(): Promise<string | null> {
    const [stored, ...others] = await Promise.all(this.#readers.map(({ db }) => storedValues(db, prefix)));
    if (others.some((values) => valuesText(values) !== valuesText(stored as Values)))
      return 'the regions store different values';
    for (const { life } of this.#supervisor.applications) {
      const { name, values, directories } = life;
      const wanted = merge(directories, stored as Values);
      if (this.#fleet.checker.candidatesIn(values).length > 0) return `${name} still runs ${valuesText(values)}`;
      if (valuesText(values) !== valuesText(wanted) && !hasQuality(wanted, 'invalid'))
        return `${name} runs ${valuesText(values)}, but the store has ${valuesText(wanted)}`;
    }
    return null;
  }
}
