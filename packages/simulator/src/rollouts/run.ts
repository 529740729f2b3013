import { assertPresent, randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { rolloutStatus } from '@skerry/delivery';
import { reportLeaseMs } from '@skerry/protocol';
import { Faults } from '../faults.ts';
import { LinkFaults } from '../link-faults.ts';
import type { RolloutsPlan } from '../plan-regions.ts';
import type { System } from '../system.ts';
import type { RunViolation } from '../violation.ts';
import type { World } from '../world.ts';
import { prefix, valuesText, type Values } from './checker.ts';
import { Fleet, type Caller } from './fleet.ts';
import { Instance, isInvalid, type InstanceShape } from './instance.ts';
import { fileNames, Operator, storedValues } from './operator.ts';

const convergeMsMax = 60_000;
const lookEveryMs = 300;

/** Runs the `--rollouts` mode: controllers and instances under faults, after which every instance must run the stored values. */
export class RolloutsRun {
  readonly #fleet: Fleet;
  readonly #plan: RolloutsPlan;
  readonly #random: SeededRandom;
  readonly #instances = new Map<string, Instance>();
  /** One plain reader for each region. */
  readonly #readers: Caller[] = [];
  /** When the last paused instance continues. */
  #awakeMs = 0;
  #problem: string | null = 'the regions did not respond';

  constructor(system: System, plan: RolloutsPlan, random: SeededRandom) {
    this.#fleet = new Fleet(system);
    this.#plan = plan;
    this.#random = random;
  }

  get violations(): RunViolation[] {
    return this.#fleet.checker.violations;
  }

  get callCount(): number {
    return this.#fleet.checker.rollouts.size;
  }

  async run(): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const { system } = fleet;
    const faults = system.worlds.map((world) => {
      for (const machine of world.machines.values()) world.start(machine);
      return new Faults(world, random.fork());
    });
    const crash = (world: World): void => faults[world.index]?.crashAll();
    const linkFaults = new LinkFaults(system, assertPresent(system.links, 'several regions'), {
      random: random.fork(),
      crash,
    });
    fleet.spawn(this.#begin());
    await system.run(system.plan.safetyMs);
    fleet.isStopped = true;
    linkFaults.heal();
    for (const one of faults) one.heal();
    const endMs = system.queue.nowMs + convergeMsMax;
    fleet.spawn(this.#converge());
    while (this.#problem !== null && system.queue.nowMs < endMs) await system.run(system.queue.nowMs + lookEveryMs);
    if (this.#problem !== null) fleet.checker.violate('convergence', this.#problem);
  }

  async #begin(): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const { worlds, queue, plan } = fleet.system;
    for (const world of worlds) this.#readers.push(await fleet.connect(world, random));
    const { db } = assertPresent(this.#readers[0], 'a reader');
    await db.txn({ then: fileNames.map((name) => ({ set: prefix + name, value: 'first' })) }, { regions: 'all' });
    for (const reader of this.#readers) fleet.spawn(this.#read(reader));
    for (let index = 0; index < this.#plan.instances; index++) {
      const world = worlds[index % worlds.length] as World;
      this.#launch({ name: `web-${index + 1}`, world, isBinding: randomChance(random, 0.5), isPicky: index % 2 === 1 });
    }
    for (const world of worlds) fleet.spawn(new Operator(fleet, world, random.fork()).live(this.#plan.meddleChance));
    for (let count = 0; count < this.#plan.instanceFaults; count++)
      queue.after(randomInt(random, 500, plan.safetyMs), () => this.#hurtInstance());
  }

  #launch(shape: InstanceShape): void {
    const instance = new Instance(this.#fleet, shape, this.#instances.get(shape.name)?.kept);
    this.#instances.set(shape.name, instance);
    this.#fleet.spawn(instance.start(this.#random.fork()));
  }

  #hurtInstance(): void {
    const { system, isStopped } = this.#fleet;
    if (isStopped) return;
    const instance = randomPick(this.#random, [...this.#instances.values()]);
    const pauseMs = randomPick(this.#random, [0, 0, 0, 1_000, reportLeaseMs + 2_000]);
    system.trace.line(`fault ${instance.shape.name} ${pauseMs === 0 ? 'crashes' : `pauses for ${pauseMs} ms`}`);
    this.#awakeMs = Math.max(this.#awakeMs, system.queue.nowMs + pauseMs);
    if (pauseMs > 0) return instance.pause(pauseMs);
    system.sometimes.saw('instance crashed');
    instance.crash();
    this.#launch(instance.shape);
  }

  async #read({ db }: Caller): Promise<void> {
    for await (const { events } of db.watch(prefix, { prefix: true, cursor: '' })) {
      const values = new Map(events.map(({ key, value }) => [key, value ?? '']));
      this.#fleet.checker.requireStored(`a plain reader in ${db.home}`, values);
    }
  }

  async #converge(): Promise<void> {
    const fleet = this.#fleet;
    const world = randomPick(this.#random, fleet.system.worlds);
    const { db, process } = await fleet.connect(world, this.#random);
    const operator = new Operator(fleet, world, this.#random.fork());
    await process.sleep(this.#awakeMs - fleet.system.queue.nowMs);
    for (let looks = 0, quiet = 0; quiet < 3; looks++) {
      await process.sleep(lookEveryMs);
      const { open } = await rolloutStatus(db, prefix);
      if (open !== null && looks % 5 === 0) fleet.spawn(operator.finish(db));
      const problem = open === null ? await this.#difference() : `the rollout ${open.id} does not end`;
      quiet = problem === null ? quiet + 1 : 0;
      this.#problem = problem ?? 'the instances do not stay on the stored values';
    }
    this.#problem = null;
  }

  async #difference(): Promise<string | null> {
    const [stored, ...others] = await Promise.all(this.#readers.map(({ db }) => storedValues(db)));
    const text = valuesText(stored as Values);
    if (others.some((values) => valuesText(values) !== text)) return 'the regions store different values';
    for (const { shape, values } of this.#instances.values()) {
      if (this.#fleet.checker.candidatesIn(values).length > 0) return `${shape.name} still runs ${valuesText(values)}`;
      if (valuesText(values) !== text && !isInvalid(stored as Values))
        return `${shape.name} runs ${valuesText(values)}, but the store has ${text}`;
    }
    return null;
  }
}
