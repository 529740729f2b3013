import type { SeededRandom } from '@skerry/base';
import type { Client } from '@skerry/client';
import { abortRollout, apply, plan, promoteRollout, startRollout } from '@skerry/delivery';
import { commandOptions, type Fleet } from '../fleet/fleet.ts';
import { Instance } from '../fleet/instance.ts';
import { filesOf, type Values } from '../fleet/values.ts';
import type { World } from '../world.ts';

const settings = {
  stages: [{ count: 1 }],
  untested: 'warn' as const,
  bakeMs: 100,
  deadlineMs: 2_000,
  tolerate: { count: 0 },
  hasGate: false,
  hold: false,
};

export interface Site {
  readonly world: World;
  readonly db: Client;
}

/** A prefix with one instance, and an operator in one region who forces its promotions, so that only the node checks them. */
export class Service {
  readonly site: Site;
  readonly #prefix: string;

  constructor(prefix: string, site: Site) {
    this.site = site;
    this.#prefix = prefix;
  }

  /** Applies the first values, and starts the instance. */
  async create(fleet: Fleet, values: Values, random: SeededRandom): Promise<void> {
    const [{ world, db }, prefix] = [this.site, this.#prefix];
    const { author, wallClock } = commandOptions(world);
    await apply(db, await plan(db, filesOf(values), { prefix }), { author, wallClock });
    const shape = { name: prefix.replaceAll('/', '-') + '1', home: world, prefix, layers: [], checks: {} };
    await new Instance(fleet, { ...shape, isBinding: false, failover: false }, { random }).start();
  }

  /** Replaces any open rollout, and returns the ID of the new one. */
  async start(values: Values): Promise<string> {
    const { world, db } = this.site;
    const planned = await plan(db, filesOf(values), { prefix: this.#prefix });
    return startRollout(db, planned, { ...commandOptions(world), settings, drift: 'overwrite', abortOpen: true });
  }

  async promote(db: Client = this.site.db): Promise<void> {
    await promoteRollout(db, this.#prefix, { ...commandOptions(this.site.world), force: true });
  }

  async abort(): Promise<void> {
    await abortRollout(this.site.db, this.#prefix, commandOptions(this.site.world));
  }
}

/** True if the nodes' wall clocks show the true time, by which a rollout ages and a purge is ordered against other regions' writes. */
export function hasTrueClocks({ system }: Fleet): boolean {
  const { faults, deadlines } = system.plan;
  if (deadlines !== undefined && (deadlines.skewMsMax > 0 || deadlines.jumpCount > 0)) return false;
  return ![...faults].some((kind) => kind.startsWith('clock'));
}

/** A margin for the rounding of timestamps, and for the delay between a client and its node. */
export const skewMs = 50;
