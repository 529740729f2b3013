import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import { reportLeaseMs } from '@skerry/delivery-records';
import { quickFailover, type InstanceDisk } from '../fleet/instance.ts';
import type { World } from '../world.ts';
import { Application, type ApplicationShape } from './application.ts';
import type { RolloutsPlan } from './plan.ts';
import type { RolloutFleet } from './rollout-fleet.ts';

/** Starts the instances, restarts the ones that end, and replaces them one by one, as Kubernetes does. */
export class Supervisor {
  /** The instances that are starting or running. */
  readonly applications: Set<Application> = new Set();
  readonly #fleet: RolloutFleet;
  readonly #plan: RolloutsPlan;
  readonly #random: SeededRandom;
  #count = 0;

  constructor(fleet: RolloutFleet, plan: RolloutsPlan, random: SeededRandom) {
    this.#fleet = fleet;
    this.#plan = plan;
    this.#random = random;
  }

  /** Each region gets an instance with layers. Some of the others read the whole prefix. */
  start(): void {
    const [{ system }, plan, random] = [this.#fleet, this.#plan, this.#random];
    const { worlds, queue } = system;
    const draw = (index: number): Omit<ApplicationShape, 'scope' | 'layers'> => ({
      name: this.#newName(),
      home: worlds[index % worlds.length] as World,
      isBinding: randomChance(random, 0.5),
      isPicky: index % 2 === 1,
      recoveryMs: randomPick(random, [0, 350]),
      failover: plan.outage !== null && randomChance(random, 0.5) ? { ...quickFailover, idleMs: 1_000 } : true,
    });
    for (let index = 0; index < plan.instances; index++) {
      const layers = index < worlds.length || randomChance(random, 0.8) ? ['default', '{region}'] : [];
      this.#launch({ ...draw(index), scope: '', layers });
    }
    if (plan.hasNestedInstance) {
      const shape = { ...draw(plan.instances), scope: randomPick(random, ['jobs/', 'jobs/', 'default/']), layers: [] };
      if (plan.nestedDelayMs === 0) this.#launch(shape);
      else queue.after(plan.nestedDelayMs, () => this.#launch(shape));
    }
    for (let count = 0; count < plan.instanceFaults; count++)
      queue.after(randomInt(random, 500, plan.durationMs), () => this.#injectFault());
    if (plan.deployment !== null) this.#fleet.spawn(this.#deploy());
  }

  #newName(): string {
    return `web-${++this.#count}`;
  }

  #launch(shape: ApplicationShape, disk?: InstanceDisk): Application {
    const application = new Application(this.#fleet, shape, { random: this.#random.fork(), disk });
    application.onFatal = (how) => this.#fleet.spawn(this.#restart(application, how));
    this.applications.add(application);
    this.#fleet.spawn(application.instance.start());
    return application;
  }

  /** Restarts an instance, either with the same name and disk, or as a new pod. */
  async #restart(application: Application, how: 'crash' | 'quit'): Promise<void> {
    const { shape } = application;
    if (how === 'quit') await application.stop();
    else {
      this.#fleet.system.sometimes.saw('instance crashed');
      application.instance.crash();
    }
    await this.#fleet.sleep(randomInt(this.#random, 1, 200));
    this.applications.delete(application);
    if (randomChance(this.#random, 0.5)) this.#launch(shape, application.instance.disk);
    else this.#launch({ ...shape, name: this.#newName() });
  }

  #injectFault(): void {
    const { system, isStopped } = this.#fleet;
    const running = [...this.applications].filter(({ isUp }) => isUp);
    if (isStopped || running.length === 0) return;
    const application = randomPick(this.#random, running);
    const pauseMs = randomPick(this.#random, [0, 0, 0, 0, 1_000, 1_000, reportLeaseMs + 2_000]);
    if (pauseMs === 0) return this.#fleet.spawn(this.#restart(application, 'crash'));
    system.trace.line(`fault ${application.shape.name} pauses for ${pauseMs} ms`);
    application.instance.process.pause(pauseMs);
  }

  /** Replaces the oldest instance again and again. It waits for each new instance to register. */
  async #deploy(): Promise<void> {
    const [fleet, random] = [this.#fleet, this.#random];
    const isReady = ({ life }: Application): boolean => life.report !== null && life.report.version !== null;
    const gapMsMax = randomPick(random, [400, 1_500]);
    for (await fleet.sleep(800); !fleet.isStopped; await fleet.sleep(randomInt(random, 100, gapMsMax))) {
      const [old] = this.applications;
      if (old === undefined || ![...this.applications].every(isReady)) continue;
      if (this.#plan.deployment === 'recreate') {
        if (old.isUp) await this.#restart(old, 'quit');
        continue;
      }
      const successor = this.#launch({ ...old.shape, name: this.#newName() });
      while (!isReady(successor) && !fleet.isStopped) await fleet.sleep(50);
      if (!old.isUp) continue;
      await old.stop();
      this.applications.delete(old);
    }
  }
}
