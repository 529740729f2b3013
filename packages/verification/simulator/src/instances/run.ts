import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { storedValues, valuesText, type Values } from '../fleet/values.ts';
import type { FaultControl, Run, Workload } from '../framework/option.ts';
import { partitionCountIn } from '../splits.ts';
import { observeLinkMessages } from '../link-messages.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { Disaster } from './disaster.ts';
import { Host } from './host.ts';
import { disturb, Lags } from './outages.ts';
import type { InstancesPlan } from './plan.ts';
import { prefix, Stage } from './stage.ts';
import { keyIn, Writers } from './writers.ts';

const convergeMsMax = 40_000;
/** How long a change may take to reach a connected instance while a partition that it does not touch has no quorum. */
const deliveryMsMax = 3_000;
const lookEveryMs = 200;

/** The `--instances` workload: writers and instances under faults and a disaster, after which every instance must run the stored values. */
export class InstancesRun implements Workload {
  readonly #faults: FaultControl;
  readonly #stage: Stage;
  readonly #random: SeededRandom;
  readonly #writers: Writers;
  readonly #hosts: readonly Host[];
  /** Resolves when the hosts are no longer disturbed. */
  #disturbing: Promise<unknown> = Promise.resolve();
  #disasterMs = 0;
  #hasConverged = false;

  constructor({ system, random, faults }: Run, plan: InstancesPlan) {
    this.#faults = faults;
    const stage = new Stage(system, plan, random.fork());
    this.#stage = stage;
    this.#random = random;
    this.#writers = new Writers(stage, random.fork());
    this.#hosts = Array.from({ length: plan.count }, (_, index) => {
      const home = system.worlds[index % system.worlds.length] as World;
      const [isBinding, hasLayers] = [randomChance(random, 0.3), randomChance(random, 0.5)];
      const name = `${isBinding ? 'binding' : 'follower'}-${index + 1}`;
      return new Host(
        stage,
        { name, home, isBinding, layers: hasLayers ? ['default', '{region}'] : [] },
        random.fork(),
      );
    });
  }

  get violations(): RunViolation[] {
    return this.#stage.fleet.violations;
  }

  get callCount(): number {
    return this.#stage.ledger.lastWrite;
  }

  async play(): Promise<void> {
    const [stage, random, writers, hosts] = [this.#stage, this.#random, this.#writers, this.#hosts];
    const { system, plan, fleet } = stage;
    this.#watchAntiEntropy();
    await fleet.prepare(this.#faults, () => writers.fill());
    writers.start();
    let lags = new Lags(stage, random.fork());
    const delayLinksFrom = (world: World, forMs: number): void => lags.delayLinksFrom(world, forMs);
    this.#disturbing = Promise.all(
      hosts.map((one) => disturb(one, { stage, random: random.fork(), writers, delayLinksFrom })),
    );
    await stage.sleep(plan.durationMs / 2);
    if (plan.disaster !== null) {
      const resume = this.#faults.suspend();
      lags.heal();
      this.#disasterMs = system.queue.nowMs;
      await new Disaster(stage, { writers, hosts, random: random.fork() }).strike(plan.disaster);
      lags = new Lags(stage, random.fork());
      resume();
    }
    await stage.sleep(plan.durationMs / 2);
    fleet.isStopped = true;
    lags.heal();
  }

  async finish(): Promise<void> {
    await Promise.all([this.#writers.pause(), this.#disturbing]);
    if (this.#stage.plan.disaster === 'clusterEmptied') await this.#requireReports(this.#disasterMs);
    else this.#hasConverged = await this.#converge();
  }

  async check(): Promise<void> {
    if (this.#hasConverged) await this.#probeLostQuorum();
    this.#stage.fleet.close();
  }

  #watchAntiEntropy(): void {
    const [{ ledger }, { links, sometimes }] = [this.#stage, this.#stage.system];
    observeLinkMessages(links, ({ kind, to }) => {
      if (kind !== 'keys' && kind !== 'values' && kind !== 'pagePart') return;
      ledger.noteAntiEntropy(to);
      sometimes.saw('state exchanged');
    });
  }

  /**
   * Waits until every instance runs the stored values. No step fails on stored values here, so there are no
   * exceptions.
   */
  async #converge(): Promise<boolean> {
    const stage = this.#stage;
    const endMs = stage.system.queue.nowMs + convergeMsMax;
    for (let quiet = 0; quiet < 3; await stage.sleep(lookEveryMs)) {
      const difference = await this.#difference();
      quiet = difference === null ? quiet + 1 : 0;
      if (difference === null || stage.system.queue.nowMs < endMs) continue;
      stage.violate('diverged', `${convergeMsMax} ms after the last fault, ${difference}`);
      return false;
    }
    return true;
  }

  async #difference(): Promise<string | null> {
    const stage = this.#stage;
    const all = await Promise.all(stage.living.map(async (world) => storedValues(await stage.clientIn(world), prefix)));
    if (new Set(all.map(valuesText)).size > 1) return `the regions store ${all.map(valuesText).join(' and ')}`;
    const contradiction = stage.ledger.contradiction(all[0] as Values);
    if (contradiction !== null) return contradiction;
    for (const host of this.#hosts) {
      const [runs, stored] = [host.values ?? new Map<string, string>(), host.viewOf(all[0] as Values)];
      const names = [...new Set([...runs.keys(), ...stored.keys()])].filter(
        (name) => runs.get(name) !== stored.get(name),
      );
      const show = (values: Values): string =>
        names.map((name) => `${name}=${values.get(name) ?? 'missing'}`).join(' ');
      if (names.length > 0) return `${host.shape.name} runs ${show(runs)}, but the store has ${show(stored)}`;
    }
    return null;
  }

  /** Checks that, in a cluster that stays empty, each instance that keeps its values reports `behind`. */
  async #requireReports(sinceMs: number): Promise<void> {
    const isSilent = ({ values, behindMs }: Host): boolean => (values?.size ?? 0) > 0 && behindMs < sinceMs;
    // An instance adopts the state of a replaced cluster only after several seconds without changes.
    await this.#stage.sleep(6_000);
    await this.#stage.until(() => !this.#hosts.some(isSilent), convergeMsMax);
    for (const { shape } of this.#hosts.filter(isSilent))
      this.#stage.violate(
        'diverged',
        `${shape.name} runs values that the empty cluster lacks, and does not report 'behind'`,
      );
  }

  /**
   * Makes one partition lose its quorum during a transaction, and checks that a change to other partitions still
   * arrives.
   */
  async #probeLostQuorum(): Promise<void> {
    const [stage, random] = [this.#stage, this.#random];
    const { trace, sometimes } = stage.system;
    const world = stage.living.find(({ members }) => members.size > 1);
    if (world === undefined || partitionCountIn(world) === 1) return;
    const count = partitionCountIn(world);
    const silenced = randomInt(random, 1, count - 1);
    const working = [...Array(count).keys()].filter((partition) => partition !== silenced);
    const changesOf = (name: string, partitions: readonly number[]): Values =>
      new Map(partitions.map((one) => [keyIn(`${prefix}default/${name}`, one, count).slice(prefix.length), name]));
    const stuck = stage.store(world, changesOf('stuck', [randomPick(random, working), silenced]));
    await stage.sleep(randomInt(random, 0, 40));
    trace.line(`fault partition ${silenced} of ${world.region} has no quorum`);
    world.network.silencedPartition = silenced;
    const local = this.#hosts.filter(({ region, shape }) => region === world.region && shape.home === world);
    // After two seconds, the nodes mark their watches `behind`.
    await stage.sleep(randomInt(random, 0, 5_000));
    await stage.store(world, changesOf('free', working.slice(-2)));
    const lacksIt = ({ values }: Host): boolean => ![...(values?.values() ?? [])].includes('free');
    await stage.until(() => !local.some(lacksIt), deliveryMsMax);
    for (const { shape } of local.filter(lacksIt))
      stage.violate(
        'delayed',
        `${shape.name} lacks a write that does not touch partition ${silenced}, which has no quorum`,
      );
    if (local.length > 0) sometimes.saw('delivery checked while another partition has no quorum');
    world.network.silencedPartition = null;
    await stuck;
    await this.#converge();
  }
}
