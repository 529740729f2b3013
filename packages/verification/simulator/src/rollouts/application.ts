import type { SeededRandom } from '@skerry/base';
import type { InstanceReport } from '@skerry/delivery-records';
import {
  Instance,
  type InstanceDisk,
  type InstanceHooks,
  type InstanceShape,
  type Version,
} from '../fleet/instance.ts';
import { directoriesOf } from '../fleet/layers.ts';
import { valuesText, type Values } from '../fleet/values.ts';
import { fuseMsOf, hasQuality, tagOf } from './candidates.ts';
import { healthMisses, Life } from './life.ts';
import type { RolloutFleet } from './rollout-fleet.ts';
import { prefix, type Rollout } from './rollout.ts';

/** How long an instance may take to leave a candidate after it has seen the failure or the abort. */
const leaveMsMax = 300;

/**
 * A rollout that ended within this time before another began may have been concurrent with it, if its region was
 * partitioned.
 */
const rivalMs = 8_000;

/** How long a candidate of the quality `wedge` keeps the application from recovering. */
const wedgeMs = 1_200;

export interface ApplicationShape extends Pick<InstanceShape, 'name' | 'home' | 'layers' | 'isBinding' | 'failover'> {
  /**
   * The subdirectory of the prefix that the instance follows and registers under. It is empty for the prefix itself.
   */
  readonly scope: string;
  /** If true, the instance also fails its health check on values of the quality `picky`. */
  readonly isPicky: boolean;
  /** How long the instance's health checks keep failing after it has switched away from bad values. */
  readonly recoveryMs: number;
}

/** The application in one instance. It reacts to the quality of its values, and checks each switch against I22 and I23. */
export class Application implements InstanceHooks {
  readonly shape: ApplicationShape;
  readonly instance: Instance;
  readonly life: Life;
  /** Called when a candidate ends the process. */
  onFatal: (how: 'crash' | 'quit') => void = () => {};
  readonly #fleet: RolloutFleet;
  #hasMoved = false;
  #sickUntilMs = 0;
  #wedgedUntilMs = 0;
  /** The rollouts whose candidate values the instance runs. */
  readonly #running = new Set<Rollout>();
  /** The rollouts that the instance has seen fail or be aborted. */
  readonly #condemned = new Set<Rollout>();

  constructor(
    fleet: RolloutFleet,
    shape: ApplicationShape,
    parts: { random: SeededRandom; disk: InstanceDisk | undefined },
  ) {
    const { name, home, scope, layers } = shape;
    const directories = directoriesOf(layers, home.region).map((directory) => scope + directory);
    const checks = { healthIntervalMs: 100, healthMisses };
    this.#fleet = fleet;
    this.shape = shape;
    this.life = new Life({ name, home: home.region, prefix: prefix + scope, directories });
    this.instance = new Instance(fleet, { ...shape, prefix: prefix + scope, checks }, { ...parts, hooks: this });
  }

  get values(): Values {
    return this.life.values;
  }

  /** True if the instance has its first values, and has neither crashed nor begun to stop. */
  get isUp(): boolean {
    return this.values.size > 0 && this.instance.state === 'running';
  }

  /** True if the instance runs a candidate from which the application may refuse to switch back. */
  get isWedged(): boolean {
    return hasQuality(this.values, 'wedge') && this.#wedgedUntilMs > 0;
  }

  /** Stops the instance cleanly, as on SIGTERM. */
  async stop(): Promise<void> {
    const { checker, system } = this.#fleet;
    if (checker.rollouts.has(this.life.report?.rollout ?? ''))
      system.sometimes.saw('selected instance stopped cleanly');
    this.life.isStopped = true;
    await this.instance.stop();
  }

  get #nowMs(): number {
    return this.#fleet.system.queue.nowMs;
  }

  get #hasSickValues(): boolean {
    return hasQuality(this.values, 'sick') || (this.shape.isPicky && hasQuality(this.values, 'picky'));
  }

  get #isSick(): boolean {
    return this.#hasSickValues || this.#nowMs < Math.max(this.#sickUntilMs, this.#wedgedUntilMs);
  }

  isHealthy(): boolean {
    const isHealthy = !this.#isSick;
    this.life.note(isHealthy ? 'passed' : 'failed', this.#nowMs);
    return isHealthy;
  }

  accepts(values: Values): boolean {
    if (!hasQuality(values, 'invalid')) return true;
    for (const rollout of this.#fleet.checker.candidatesIn(values)) this.#condemn(rollout);
    return false;
  }

  activate({ values }: Version): void {
    const { checker } = this.#fleet;
    const { name, recoveryMs, isBinding } = this.shape;
    if (!isBinding && this.#nowMs < this.#wedgedUntilMs) throw new Error('wedged');
    checker.requireContained(this.life, values);
    for (const rollout of this.#running) {
      if ([...values.values()].map(tagOf).includes(rollout.tag)) continue;
      this.#running.delete(rollout);
      if (!this.#mayLeave(rollout))
        checker.violate('promotion', `${name} left ${rollout.tag} for ${valuesText(values)}`);
    }
    if (this.#hasSickValues) this.#sickUntilMs = this.#nowMs + recoveryMs;
    this.life.values = values;
    this.life.note('switch', this.#nowMs);
    for (const rollout of checker.candidatesIn(values)) if (!this.#running.has(rollout)) this.#begin(rollout);
  }

  #begin(rollout: Rollout): void {
    const { checker, system } = this.#fleet;
    const { tag } = rollout;
    if (this.#condemned.has(rollout))
      checker.violate('I23', `${this.shape.name} runs ${tag} after its failure or abort`);
    this.#running.add(rollout);
    system.sometimes.saw('candidate run');
    if (this.life.report?.via !== undefined) system.sometimes.saw('candidate run through another region');
    if (tag.includes('.wedge')) {
      system.sometimes.saw('candidate wedged an instance');
      this.#wedgedUntilMs = this.#nowMs + wedgeMs;
    }
    const how = (['crash', 'quit'] as const).find((one) => tag.includes(`.${one}`));
    if (how === undefined) return;
    this.instance.process.runtime.setTimer(fuseMsOf(tag), () => {
      if (!this.isUp || !checker.candidatesIn(this.values).includes(rollout)) return;
      const when = this.life.bakeOf(rollout) === null ? 'during' : 'after';
      system.sometimes.saw(`candidate ${how === 'crash' ? 'crashed' : 'stopped'} an instance ${when} its bake`);
      this.onFatal(how);
    });
  }

  /**
   * Returns true if the instance may stop running a rollout's values. It must keep them after an undisturbed promotion.
   */
  #mayLeave(rollout: Rollout): boolean {
    const { rollouts, hasMeddled } = this.#fleet.checker;
    const hasRival = [...rollouts.values()].some(
      (other) => other !== rollout && other.endMs > rollout.startMs - rivalMs,
    );
    const hasUnregistered = this.life.isStopped || this.#hasMoved || this.instance.leases.some(({ held }) => !held);
    const isDisturbed = rollout.aborts > 0 || hasRival || hasMeddled || hasUnregistered;
    return rollout.promotions === 0 || isDisturbed || this.#isSick || this.#condemned.has(rollout);
  }

  #condemn(rollout: Rollout): void {
    const { checker } = this.#fleet;
    this.#condemned.add(rollout);
    const look = (): void => {
      if (checker.candidatesIn(this.values).includes(rollout) && this.#wedgedUntilMs < rollout.startMs)
        checker.violate(
          'I23',
          `${this.shape.name} still runs ${rollout.tag}, ${leaveMsMax} ms after its failure or abort`,
        );
    };
    this.instance.process.runtime.setTimer(leaveMsMax, look);
  }

  onReport(report: InstanceReport): void {
    const { checker, system } = this.#fleet;
    const { via, state, rollout } = report;
    const last = this.life.report;
    if (via !== last?.via)
      system.sometimes.saw(`instance registered ${via === undefined ? 'at home again' : 'through another region'}`);
    if (
      last?.recovering === true &&
      report.recovering === undefined &&
      rollout === last.rollout &&
      state !== 'unhealthy'
    )
      system.sometimes.saw('sick instance recovered on a candidate');
    checker.reported(this.life, report);
  }

  onStopNotice(process: string): void {
    if (this.life.report?.via !== undefined) this.life.movedHome.add(process);
  }

  onFailure(id: string): void {
    this.#fleet.checker.rollouts.get(id)?.failed.add(this.shape.name);
    this.onCondemned(id);
  }

  onCondemned(id: string): void {
    const rollout = this.#fleet.checker.rollouts.get(id);
    if (rollout !== undefined) this.#condemn(rollout);
  }

  onSaved(values: Values): void {
    this.#fleet.checker.requireStored(`the cache of ${this.shape.name}`, values);
  }

  onMove(): void {
    this.#hasMoved = true;
  }

  onLease(): void {
    if (this.instance.leases.length > 1 && !this.#hasMoved) this.#fleet.system.sometimes.saw('instance lost its lease');
  }
}
