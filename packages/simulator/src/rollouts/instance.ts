import type { SeededRandom } from '@skerry/base';
import type { Client, Lease, LeaseOptions, SetOptions, WatchOptions } from '@skerry/client';
import { bindConfig, ConfigError, followPrefix, type PrefixVersion, type StandardSchema } from '@skerry/config';
import { parseRecordKey, type InstanceReport } from '@skerry/protocol';
import type { World } from '../world.ts';
import { prefix, textOf, valuesText, type Rollout, type Values } from './checker.ts';
import { foreverMs, tapped, type Caller, type Fleet } from './fleet.ts';

/** How long an instance may take to leave a candidate after it has seen the failure or the abort. */
const leaveMsMax = 300;

/** A rollout that ended so shortly before another began may have been concurrent with it, as its region was cut off. */
const rivalMs = 8_000;

export interface InstanceShape {
  readonly name: string;
  readonly world: World;
  /** It uses `bindConfig`, and otherwise `followPrefix`, as the agent does. */
  readonly isBinding: boolean;
  /** It also fails its health check on values that others accept. */
  readonly isPicky: boolean;
}

export function isInvalid(values: Values): boolean {
  return [...values.values()].some((value) => value.endsWith('invalid'));
}

/** One process of an instance, from its start to its crash. */
export class Instance {
  readonly shape: InstanceShape;
  values: Values = new Map();
  /** What a restart finds on its disk. */
  kept: Pick<PrefixVersion, 'values' | 'memory'> | undefined;
  readonly #fleet: Fleet;
  #caller: Caller | null = null;
  #isDead = false;
  #process = '';
  readonly #leases: Lease[] = [];
  /** Since when it runs each candidate, by rollout. */
  readonly #sinceMs = new Map<Rollout, number>();
  /** The rollouts that it has seen fail or be aborted. */
  readonly #condemned = new Set<Rollout>();

  constructor(fleet: Fleet, shape: InstanceShape, kept?: Instance['kept']) {
    this.#fleet = fleet;
    this.shape = shape;
    this.kept = kept;
  }

  /** Its client and process, or null until it has connected. */
  get caller(): Caller | null {
    return this.#caller;
  }

  async start(random: SeededRandom): Promise<void> {
    const { name, world, isBinding } = this.shape;
    this.#caller = await this.#fleet.connect(world, random);
    if (this.#isDead) return this.crash();
    const db = this.#tap(this.#caller.db);
    const rollout = { prefix, instance: name, health: () => !this.#isSick, healthIntervalMs: 100, healthMisses: 2 };
    if (isBinding) return this.#bind(db, rollout);
    const valuesOf = ({ values }: PrefixVersion): Values =>
      new Map([...values].map(([key, value]) => [key, textOf(value)]));
    followPrefix(db, {
      ...rollout,
      initial: this.kept?.values,
      memory: this.kept?.memory,
      check: (version) => {
        if (!this.#accepts(valuesOf(version))) throw new Error('invalid');
      },
      activate: (version) => this.#run(valuesOf(version)),
      keep: (version) => {
        this.#fleet.checker.requireStored(`the cache of ${name}`, valuesOf(version));
        this.kept = version;
      },
    });
  }

  crash(): void {
    this.#isDead = true;
    this.#caller?.process.stall(foreverMs);
  }

  pause(forMs: number): void {
    this.#caller?.process.stall(forMs);
  }

  async #bind(db: Client, rollout: { readonly prefix: string }): Promise<void> {
    const validate = (input: unknown): { value: Values } | { issues: { message: string }[] } => {
      const value = new Map(Object.entries(input as Record<string, string>));
      return this.#accepts(value) ? { value } : { issues: [{ message: 'invalid' }] };
    };
    const schema: StandardSchema<Values> = { '~standard': { version: 1, vendor: 'simulator', validate } };
    for (;;) {
      try {
        const config = await bindConfig(db, { prefix, schema, format: 'text', rollout, startTimeoutMs: 120_000 });
        config.onChange((values) => this.#run(values));
        return this.#run(config.value);
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        await this.#caller?.process.sleep(500);
      }
    }
  }

  get #isSick(): boolean {
    return [...this.values.values()].some(
      (value) => value.endsWith('sick') || (this.shape.isPicky && value.endsWith('picky')),
    );
  }

  #accepts(values: Values): boolean {
    if (!isInvalid(values)) return true;
    for (const rollout of this.#fleet.checker.candidatesIn(values)) this.#condemn(rollout);
    return false;
  }

  #run(values: Values): void {
    const { checker, system } = this.#fleet;
    const { name } = this.shape;
    system.trace.line(`${name} runs ${valuesText(values)}`);
    checker.requireContained(name, this.#process, values);
    for (const rollout of checker.candidatesIn(values)) {
      if (this.#sinceMs.has(rollout)) continue;
      if (this.#condemned.has(rollout))
        checker.violate('I23', `${name} runs ${rollout.tag} after its failure or abort`);
      this.#sinceMs.set(rollout, system.queue.nowMs);
      system.sometimes.saw('candidate run');
    }
    for (const rollout of this.#sinceMs.keys()) {
      if ([...values.values()].includes(rollout.tag)) continue;
      this.#sinceMs.delete(rollout);
      if (!this.#mayLeave(rollout))
        checker.violate('promotion', `${name} left ${rollout.tag} for ${valuesText(values)}`);
    }
    this.values = values;
  }

  /** An instance does not return to the old values after a promotion that nothing has disturbed. */
  #mayLeave(rollout: Rollout): boolean {
    const { rollouts, hasMeddled } = this.#fleet.checker;
    const hasRival = [...rollouts.values()].some(
      (other) => other !== rollout && other.endMs > rollout.startMs - rivalMs,
    );
    const isDisturbed = rollout.aborts > 0 || hasRival || hasMeddled || this.#leases.some(({ held }) => !held);
    return rollout.promotions === 0 || isDisturbed || this.#isSick || this.#condemned.has(rollout);
  }

  #condemn(rollout: Rollout): void {
    const { checker } = this.#fleet;
    this.#condemned.add(rollout);
    const look = (): void => {
      if (checker.candidatesIn(this.values).includes(rollout))
        checker.violate(
          'I23',
          `${this.shape.name} still runs ${rollout.tag}, ${leaveMsMax} ms after its failure or abort`,
        );
    };
    this.#caller?.process.setTimer(leaveMsMax, look);
  }

  #tap(db: Client): Client {
    const { checker, system } = this.#fleet;
    const condemn = (id = ''): void => {
      const rollout = checker.rollouts.get(id);
      if (rollout !== undefined) this.#condemn(rollout);
    };
    const passedMs = (rollout: Rollout): number | null =>
      this.#isSick || !this.#sinceMs.has(rollout) ? null : system.queue.nowMs - (this.#sinceMs.get(rollout) ?? 0);
    return tapped(db, {
      inRegion: (region: string) => this.#tap(db.inRegion(region) as Client),
      set: (key: string, value: string | Uint8Array, options: SetOptions) => {
        const [kind, id] = parseRecordKey(key)?.name.split('/') ?? [];
        if (kind === 'failure') condemn(id);
        if (kind === 'instance') {
          const report = JSON.parse(textOf(value)) as InstanceReport;
          this.#process = report.process;
          checker.reported(report, passedMs);
        }
        return db.set(key, value, options);
      },
      lease: async (ttlMs: number, options: LeaseOptions) => {
        const lease = await db.lease(ttlMs, options);
        if (this.#leases.push(lease) > 1) system.sometimes.saw('instance lost its lease');
        return lease;
      },
      async *watch(key: string, options: WatchOptions) {
        for await (const batch of db.watch(key, options)) {
          for (const event of batch.events) {
            const [kind, id, name] = parseRecordKey(event.key)?.name.split('/') ?? [];
            if (kind === 'events' && name === 'abort' && event.value !== null) condemn(id);
          }
          yield batch;
        }
      },
    });
  }
}
