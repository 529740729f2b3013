import { randomInt, randomPick } from '@skerry/base';
import type { Client } from '@skerry/client';
import { schemaKeys } from '@skerry/delivery-records';
import { startWallMs } from '@skerry/testing/internal';
import { Fleet, foreverMs } from '../fleet/fleet.ts';
import { isWhole, membersOf } from '../fleet/region-state.ts';
import type { Run, Workload } from '../framework/option.ts';
import { holds } from '../placement.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { Attempts } from './attempts.ts';
import { DirectWrites, exceptedName, guardedPrefix, typedPrefix } from './direct-writes.ts';
import type { GuardsPlan } from './plan.ts';
import { Promotions, stagedPrefix, stagedValues } from './promotions.ts';
import { Purges, secretsPrefix } from './purges.ts';
import { Service, type Site } from './service.ts';

/** A node has saved the state that it has applied after this time, so it still knows a rule after a crash. */
const savedMs = 400;

/** The `--guards` workload: the checks that a node makes before it accepts a write (I21, I31), and its erasure of purged values. */
export class GuardsRun implements Workload {
  readonly #run: Run;
  readonly #plan: GuardsPlan;
  readonly #fleet: Fleet;
  readonly #attempts: Attempts;
  readonly #writes: DirectWrites;
  readonly #sites: Site[] = [];
  readonly #tasks: Promise<void>[] = [];
  #purges: Purges | null = null;

  constructor(run: Run, plan: GuardsPlan) {
    this.#run = run;
    this.#plan = plan;
    this.#fleet = new Fleet(run.system);
    this.#attempts = new Attempts(this.#fleet);
    this.#writes = new DirectWrites(this.#attempts);
  }

  get violations(): RunViolation[] {
    return this.#fleet.violations;
  }

  get callCount(): number {
    return this.#attempts.count;
  }

  async play(): Promise<void> {
    const [fleet, { faults, random }, { phaseMs }] = [this.#fleet, this.#run, this.#plan];
    await fleet.prepare(faults, () => this.#begin());
    await fleet.sleep(phaseMs);
    const { db } = randomPick(random, this.#sites);
    const spread = async (): Promise<void> => {
      // The new schema first travels under faults, so that the nodes disagree and a retry can meet either kind.
      await fleet.sleep(randomInt(random, 0, 1_000));
      await fleet.prepare(faults, () => this.#spread(db));
    };
    await fleet.attempt(this.#writes.tighten(db, spread));
    await fleet.sleep(phaseMs);
    fleet.isStopped = true;
  }

  async finish(): Promise<void> {
    await Promise.all(this.#tasks);
    await this.#purges?.checkEverywhere();
    this.#attempts.checkEffects();
    this.#fleet.close();
  }

  async #begin(): Promise<void> {
    const [fleet, attempts, sites, { system, random }] = [this.#fleet, this.#attempts, this.#sites, this.#run];
    const { minRolloutMs, cutsOff, thinkMsMax } = this.#plan;
    for (const world of system.worlds) {
      const { db } = await fleet.connect(world, random, { failover: false, scope: 'region' });
      sites.push({ world, db });
      // A region that has never recorded history refuses a purge.
      await db.setHistory(true);
      fleet.spawn(attempts.watch(db, guardedPrefix));
    }
    const staged = new Service(stagedPrefix, randomPick(random, sites));
    const secrets = new Service(secretsPrefix, randomPick(random, sites));
    const promotions = new Promotions({ fleet, attempts, service: staged, minRolloutMs }, random.fork());
    const purges = (this.#purges = new Purges({ fleet, service: secrets, sites, cutsOff }, random.fork()));
    await staged.create(fleet, stagedValues('first'), random.fork());
    await secrets.create(fleet, purges.newValues(), random.fork());
    await this.#setRules(randomPick(random, sites).db);
    for (const { db } of sites) this.#keepDoing(thinkMsMax, () => this.#writes.writeOne(db, random));
    this.#keepDoing(2_000, () => promotions.rollOut());
    this.#keepDoing(3_000, () => purges.rotate());
  }

  async #setRules(db: Client): Promise<void> {
    const [{ minRolloutMs }, except] = [this.#plan, [`${typedPrefix}*/${exceptedName}`]];
    const keys = [`${typedPrefix}protected/*`, `${stagedPrefix}**`];
    const [scope, options] = [{ name: 'guards', except }, { allowWeaker: true }];
    await db.setChangeRule({ kind: 'protection', ...scope, keys, minRolloutMs, stages: [], minBakeMs: 0 }, options);
    const untilMs = startWallMs + foreverMs;
    await db.setChangeRule({ kind: 'freeze', ...scope, keys: [`${typedPrefix}frozen/*`], untilMs }, options);
    await this.#writes.tighten(db, () => this.#spread(db));
  }

  /** Waits until every replica in every region has the rules and the schema that the client's region has. */
  async #spread(db: Client): Promise<void> {
    const fleet = this.#fleet;
    const rulesOf = async (client: Client): Promise<string> =>
      JSON.stringify([await client.changeRules(), (await client.get(schemaKeys(typedPrefix).current)).value]);
    const wanted = await rulesOf(db);
    for (const site of this.#sites) while ((await rulesOf(site.db)) !== wanted) await fleet.sleep(100);
    await Promise.all(this.#sites.map(({ world }) => fleet.until(catchingUp(world), Infinity)));
    await fleet.sleep(savedMs);
  }

  #keepDoing(thinkMsMax: number, step: () => Promise<void>): void {
    const fleet = this.#fleet;
    const think = (): Promise<void> => fleet.sleep(randomInt(this.#run.random, 1, thinkMsMax));
    const work = async (): Promise<void> => {
      for (await think(); !fleet.isStopped; await think()) await fleet.attempt(step());
    };
    this.#tasks.push(work());
  }
}

/** Returns a condition that holds once each member has applied the entries that any member has applied by now. */
function catchingUp(world: World): () => boolean {
  const positions = (): { readonly partition: number; readonly applied: number }[] =>
    membersOf(world).flatMap(
      (machine) => machine.core?.status.node().partitions.filter(({ partition }) => holds(machine, partition)) ?? [],
    );
  const targets = positions();
  return () =>
    isWhole(world) &&
    positions().every((one) =>
      targets.every(({ partition, applied }) => partition !== one.partition || applied <= one.applied),
    );
}
