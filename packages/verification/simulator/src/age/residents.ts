import type { SeededRandom } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';
import { bindConfig, type Config, type StandardSchema } from '@skerry/config';
import { lock, type Hold } from '@skerry/recipes';
import { textOf } from '../clients/caller.ts';
import type { Caller, Fleet } from '../fleet/fleet.ts';
import { Instance } from '../fleet/instance.ts';
import { valuesText, type Values } from '../fleet/values.ts';
import { storedCopies } from '../placement.ts';
import type { World } from '../world.ts';
import { probePrefix } from './leases.ts';
import type { Timeline } from './timeline.ts';

export const configPrefix = 'app/';

const schema: StandardSchema<Values> = {
  '~standard': {
    version: 1,
    vendor: 'simulator',
    validate: (input) => ({ value: new Map(Object.entries(input as Record<string, string>)) }),
  },
};

/** An application that runs in one region for the whole run, with one client, its watches, a configuration and a lock. */
export class Resident {
  readonly world: World;
  readonly #fleet: Fleet;
  readonly #timeline: Timeline;
  /** A second process, which registers for rollouts under a lease. */
  #instance: Instance | null = null;
  /** The copy that each watch maintains, by its prefix. */
  readonly #copies: Map<string, Map<string, string>> = new Map();
  /** The last fencing token of each lock. */
  readonly #tokens: Map<string, string> = new Map();
  #caller: Caller | null = null;
  #config: Config<Values> | null = null;
  #hold: Hold | null = null;
  #isInstanceSuspended = false;

  constructor(fleet: Fleet, world: World, timeline: Timeline) {
    this.world = world;
    this.#fleet = fleet;
    this.#timeline = timeline;
  }

  get db(): Client {
    return (this.#caller as Caller).db;
  }

  /** The application's long-lived product objects, whose tables are measured for growth. */
  get objects(): object[] {
    return [this.db, this.#config, this.#instance?.db].flatMap((object) => object ?? []);
  }

  async start(random: SeededRandom): Promise<void> {
    this.#caller = await this.#fleet.connect(this.world, random);
    this.#config = await bindConfig(this.db, { prefix: configPrefix, schema, format: 'text', startTimeoutMs: 120_000 });
    const { region, index, plan } = this.world;
    const shape = { name: `web-${region}`, home: this.world, prefix: configPrefix, layers: [], failover: true };
    const [isBinding, checks] = [(plan.seed + index) % 2 === 0, { healthIntervalMs: 100 }];
    this.#instance = new Instance(this.#fleet, { ...shape, isBinding, checks }, { random });
    await this.#instance.start();
  }

  /** Watches two prefixes. It never returns, and rejects if a watch ends. */
  async watch(): Promise<void> {
    await Promise.race(['k', probePrefix].map((prefix) => this.#follow(prefix)));
    this.#timeline.fail('I16', `a watch in ${this.world.region} has ended`);
  }

  /** Acquires a lock, checks that its fencing token has increased, and keeps holding it into the idle period. */
  async acquire(name: string): Promise<void> {
    const hold = await lock(this.db, name, { scope: 'region' });
    const last = this.#tokens.get(name) ?? '';
    if (hold.token <= last) this.#timeline.fail('exclusion', `${name} has the token ${hold.token} after ${last}`);
    this.#tokens.set(name, hold.token);
    this.#hold = hold;
  }

  /**
   * Suspends or resumes the instance. A running instance immediately registers under a new lease, so it is suspended
   * whenever the cluster should have no lease.
   */
  setInstanceSuspended(isSuspended: boolean): void {
    if (isSuspended === this.#isInstanceSuspended) return;
    this.#isInstanceSuspended = isSuspended;
    if (isSuspended) this.#instance?.process.process.suspend();
    else this.#instance?.process.process.resume();
  }

  /**
   * Checks that the holder has reported the loss of its lock. Call it after a time skip, during which the lock was not
   * renewed.
   */
  checkLockLost(): void {
    if (this.#hold === null) return;
    const { held, lost } = this.#hold;
    if (held || !(lost.reason instanceof SkerryError))
      this.#timeline.fail('I26', `the lock holder in ${this.world.region} did not report \`lost\``);
    this.#fleet.system.sometimes.saw('lock lost while idle');
    this.#hold = null;
  }

  /** Describes a watch or configuration that differs from the stored values, or returns null. */
  findStale(): string | null {
    const entries = storedCopies(this.world)[0]?.found ?? [];
    const views: [string, string, Values | undefined][] = [
      ...Array.from(this.#copies, ([prefix, copy]): [string, string, Values] => ['the watch', prefix, copy]),
      ['the configuration', configPrefix, this.#config?.value],
    ];
    if (!this.#isInstanceSuspended) views.push(['the instance', configPrefix, this.#instance?.values ?? undefined]);
    for (const [what, prefix, values = new Map()] of views) {
      const stored = entries.filter(({ key }) => key.startsWith(prefix));
      const wanted = valuesText(
        new Map(stored.map(({ key, value }) => [key.slice(prefix.length), textOf(value) ?? ''])),
      );
      if (valuesText(values) !== wanted)
        return `${what} of ${prefix} in ${this.world.region} has [${valuesText(values)}] instead of [${wanted}]`;
    }
    return null;
  }

  async #follow(prefix: string): Promise<void> {
    const copy = new Map<string, string>();
    this.#copies.set(prefix, copy);
    for await (const { events, resetBegins } of this.db.watch(prefix, { prefix: true, cursor: '', failover: false })) {
      if (resetBegins === true) copy.clear();
      for (const { key, value } of events) {
        if (value == null) copy.delete(key.slice(prefix.length));
        else copy.set(key.slice(prefix.length), value);
      }
    }
  }
}
