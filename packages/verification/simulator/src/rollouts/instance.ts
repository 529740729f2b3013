import type { SeededRandom } from '@skerry/base';
import type { Client, Lease, LeaseOptions, SetOptions, WatchOptions } from '@skerry/client';
import {
  bindConfig,
  ConfigError,
  followPrefix,
  type PrefixVersion,
  type RolloutOptions,
  type StandardSchema,
} from '@skerry/config';
import { parseRecordKey, type InstanceReport } from '@skerry/delivery-records';
import type { World } from '../world.ts';
import { fuseMsOf, hasQuality, tagOf } from './candidates.ts';
import { foreverMs, tapped, type Caller, type Fleet } from './fleet.ts';
import { healthMisses, Life } from './life.ts';
import type { Rollout } from './rollout.ts';
import { prefix, textOf, valuesText, type Values } from './values.ts';

/** How long an instance may take to leave a candidate after it has seen the failure or the abort. */
const leaveMsMax = 300;

/**
 * A rollout that ended within this time before another began may have been concurrent with it, if its region was
 * partitioned.
 */
const rivalMs = 8_000;

/** How long a candidate of the quality `wedge` keeps the application from recovering. */
const wedgeMs = 1_200;

/** Failovers and returns are several seconds faster than by default, so that a short run has both. */
const failoverTiming = { regionGoneMs: 150, returnAfterMs: 600, returnProbeEveryMs: 300, idleMs: 1_000 };

export interface InstanceShape {
  readonly name: string;
  readonly world: World;
  /** True if the instance uses `bindConfig`. Otherwise it uses `followPrefix`, as the agent does. */
  readonly isBinding: boolean;
  /**
   * The subdirectory of the prefix that the instance follows and registers under. It is empty for the prefix itself.
   */
  readonly scope: string;
  readonly layers: readonly string[];
  /** If true, the instance also fails its health check on values of the quality `picky`. */
  readonly isPicky: boolean;
  /** How long the instance's health checks keep failing after it has switched away from bad values. */
  readonly recoveryMs: number;
  /** If true, the instance knows the nodes of all regions, and fails over quickly. */
  readonly mayFailOver: boolean;
}

/** One process of an instance, from its start to its crash or stop. */
export class Instance {
  readonly shape: InstanceShape;
  readonly life: Life;
  /** The state on disk that a restarted process finds. */
  kept: Pick<PrefixVersion, 'values' | 'memory'> | undefined;
  /** Called when a candidate ends the process. */
  onFatal: (how: 'crash' | 'quit') => void = () => {};
  /** The time at which the instance's last pause ends. */
  awakeMs = 0;
  readonly #fleet: Fleet;
  #caller: Caller | null = null;
  #follower: { close(): Promise<void> } | null = null;
  #isDead = false;
  #hasMoved = false;
  #sickUntilMs = 0;
  #wedgedUntilMs = 0;
  readonly #leases: Lease[] = [];
  /** The rollouts whose candidate values the instance runs. */
  readonly #running = new Set<Rollout>();
  /** The rollouts that the instance has seen fail or be aborted. */
  readonly #condemned = new Set<Rollout>();

  constructor(fleet: Fleet, shape: InstanceShape, kept?: Instance['kept']) {
    const { name, world, scope, layers } = shape;
    const directories = layers.map((layer) => `${scope}${layer.replace('{region}', world.region)}/`);
    this.#fleet = fleet;
    this.shape = shape;
    this.kept = kept;
    this.life = new Life({
      name,
      home: world.region,
      prefix: prefix + scope,
      directories: layers.length > 0 ? directories : [scope],
    });
  }

  /** The instance's client and process, or null until it has connected. */
  get caller(): Caller | null {
    return this.#caller;
  }

  get values(): Values {
    return this.life.values;
  }

  /** True if the instance has its first values, and has neither crashed nor begun to stop. */
  get isUp(): boolean {
    return this.values.size > 0 && !this.#isDead && !this.life.isStopped;
  }

  /** True if the instance runs a candidate from which the application may refuse to switch back. */
  get isWedged(): boolean {
    return hasQuality(this.values, 'wedge') && this.#wedgedUntilMs > 0;
  }

  async start(random: SeededRandom): Promise<void> {
    const { name, world, isBinding } = this.shape;
    this.#caller = await this.#fleet.connect(world, random, this.#failoverOptions());
    if (this.#isDead) return this.crash();
    const db = this.#tap(this.#caller.db);
    const health = (): boolean => this.#checkHealth();
    const rollout = { prefix: this.life.prefix, instance: name, health, healthIntervalMs: 100, healthMisses };
    if (isBinding) await this.#bind(db, rollout);
    else this.#follow(db, rollout);
  }

  crash(): void {
    this.#isDead = true;
    this.#caller?.process.stall(foreverMs);
  }

  /** Stops the instance cleanly, as on SIGTERM. */
  async stop(): Promise<void> {
    const { checker, system } = this.#fleet;
    system.trace.line(`${this.shape.name} stops`);
    if (checker.rollouts.has(this.life.report?.rollout ?? ''))
      system.sometimes.saw('selected instance stopped cleanly');
    this.life.isStopped = true;
    await this.#follower?.close();
    await this.#caller?.db.close();
    this.crash();
  }

  pause(forMs: number): void {
    this.awakeMs = Math.max(this.awakeMs, this.#nowMs + forMs);
    this.#caller?.process.stall(forMs);
  }

  get #nowMs(): number {
    return this.#fleet.system.queue.nowMs;
  }

  #failoverOptions(): Parameters<Fleet['connect']>[2] {
    const { machines, trace } = this.#fleet.system;
    if (!this.shape.mayFailOver) return {};
    const onMove = (region: string): void => {
      trace.line(`${this.shape.name} moves to ${region}`);
      this.#hasMoved = true;
    };
    const endpoints = machines.map(({ name }) => `ws://${name}/client`);
    return { endpoints, region: this.shape.world.region, timing: failoverTiming, onMove };
  }

  #follow(db: Client, rollout: RolloutOptions): void {
    const valuesOf = ({ values }: PrefixVersion): Values =>
      new Map([...values].map(([key, value]) => [key, textOf(value)]));
    this.#follower = followPrefix(db, {
      ...rollout,
      layers: this.shape.layers,
      initial: this.kept?.values,
      memory: this.kept?.memory,
      check: (version) => {
        if (!this.#accepts(valuesOf(version))) throw new Error('invalid');
      },
      activate: (version) => {
        if (this.#nowMs < this.#wedgedUntilMs) throw new Error('wedged');
        this.#run(valuesOf(version));
      },
      keep: (version) => {
        this.#fleet.checker.requireStored(`the cache of ${this.shape.name}`, valuesOf(version));
        this.kept = version;
      },
    });
  }

  async #bind(db: Client, rollout: RolloutOptions): Promise<void> {
    const validate = (input: unknown): { value: Values } | { issues: { message: string }[] } => {
      const value = new Map(Object.entries(input as Record<string, string>));
      return this.#accepts(value) ? { value } : { issues: [{ message: 'invalid' }] };
    };
    const schema: StandardSchema<Values> = { '~standard': { version: 1, vendor: 'simulator', validate } };
    const layers = this.shape.layers.map((layer) => `${rollout.prefix}${layer}/`);
    const options = { prefix: layers.length > 0 ? layers : rollout.prefix, schema, rollout, startTimeoutMs: 120_000 };
    for (;;) {
      try {
        const config = await bindConfig(db, { ...options, format: 'text' });
        this.#follower = config;
        config.onChange((values) => this.#run(values));
        return this.#run(config.value);
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        await this.#caller?.process.sleep(500);
      }
    }
  }

  get #hasSickValues(): boolean {
    return hasQuality(this.values, 'sick') || (this.shape.isPicky && hasQuality(this.values, 'picky'));
  }

  get #isSick(): boolean {
    return this.#hasSickValues || this.#nowMs < Math.max(this.#sickUntilMs, this.#wedgedUntilMs);
  }

  #checkHealth(): boolean {
    const isHealthy = !this.#isSick;
    this.life.note(isHealthy ? 'passed' : 'failed', this.#nowMs);
    return isHealthy;
  }

  #accepts(values: Values): boolean {
    if (!hasQuality(values, 'invalid')) return true;
    for (const rollout of this.#fleet.checker.candidatesIn(values)) this.#condemn(rollout);
    return false;
  }

  #run(values: Values): void {
    const { checker, system } = this.#fleet;
    const { name, recoveryMs } = this.shape;
    if (this.#isDead) return;
    system.trace.line(`${name} runs ${valuesText(values)}`);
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
    this.#caller?.process.setTimer(fuseMsOf(tag), () => {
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
    const hasUnregistered = this.life.isStopped || this.#hasMoved || this.#leases.some(({ held }) => !held);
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
    this.#caller?.process.setTimer(leaveMsMax, look);
  }

  #report(report: InstanceReport): void {
    const { checker, system } = this.#fleet;
    const { name, process, via, state, rollout, runs, confirms } = report;
    const last = this.life.report;
    system.trace.line(`${name} reports ${JSON.stringify({ process, via, state, rollout, runs, confirms })}`);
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

  #tap(db: Client): Client {
    const { checker, system } = this.#fleet;
    const condemn = (id = ''): void => {
      const rollout = checker.rollouts.get(id);
      if (rollout !== undefined) this.#condemn(rollout);
    };
    return tapped(db, {
      inRegion: (region: string) => this.#tap(db.inRegion(region) as Client),
      set: (key: string, value: string | Uint8Array, options: SetOptions) => {
        const [kind, id = ''] = parseRecordKey(key)?.name.split('/') ?? [];
        if (kind === 'instance') this.#report(JSON.parse(textOf(value)) as InstanceReport);
        if (kind === 'stopped' && this.life.report?.via !== undefined) this.life.movedHome.add(id);
        if (kind === 'failure') {
          system.trace.line(`${this.shape.name} stores ${textOf(value)}`);
          checker.rollouts.get(id)?.failed.add(this.shape.name);
          condemn(id);
        }
        return db.set(key, value, options);
      },
      lease: async (ttlMs: number, options: LeaseOptions) => {
        const lease = await db.lease(ttlMs, options);
        if (this.#leases.push(lease) > 1 && !this.life.isStopped && !this.#hasMoved)
          system.sometimes.saw('instance lost its lease');
        return lease;
      },
      async *watch(key: string, options: WatchOptions) {
        for await (const batch of db.watch(key, options)) {
          for (const event of batch.events) {
            const [kind, id, name] = parseRecordKey(event.key)?.name.split('/') ?? [];
            if (event.value !== null && (kind === 'failure' || (kind === 'events' && name === 'abort'))) condemn(id);
          }
          yield batch;
        }
      },
    });
  }
}
