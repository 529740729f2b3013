import { stateOf } from '../fleet/region-state.ts';
import type { World } from '../world.ts';
import type { Application } from './application.ts';
import type { RolloutFleet } from './rollout-fleet.ts';
import { keys, type Rollout } from './rollout.ts';

const lookEveryMs = 50;
/** How long an instance may run a candidate whose failure is stored in its region. */
const leaveMsMax = 300;
/** How long an instance may take to register after a failover: it waits for its old lease, and then for a random backoff. */
const registerMsMax = 3_000;

/**
 * Checks the actions that an instance must take by itself within a time limit. It checks only instances in regions that
 * have had no fault.
 */
export class Monitor {
  readonly #fleet: RolloutFleet;
  readonly #applications: ReadonlySet<Application>;
  /** The time since which each required action has been outstanding, by its description. */
  #sinceMs = new Map<string, number>();
  readonly #counted = new Set<Rollout>();

  constructor(fleet: RolloutFleet, applications: ReadonlySet<Application>) {
    this.#fleet = fleet;
    this.#applications = applications;
  }

  start(): void {
    this.#fleet.repeat(lookEveryMs, () => this.#look());
  }

  #look(): void {
    this.#fleet.noteFaults();
    const { checker, system } = this.#fleet;
    const { nowMs } = system.queue;
    const open = new Map<string, number>();
    for (const { invariant, message, msMax } of [...this.#applications].flatMap((one) => this.#dutiesOf(one))) {
      const sinceMs = this.#sinceMs.get(message) ?? nowMs;
      if (nowMs - sinceMs <= msMax) open.set(message, sinceMs);
      else checker.violate(invariant, `${message} for ${msMax} ms`);
    }
    this.#sinceMs = open;
    this.#count();
  }

  #dutiesOf(application: Application): { invariant: string; message: string; msMax: number }[] {
    const fleet = this.#fleet;
    const { name, home, report } = application.life;
    const world = fleet.system.worlds.find(({ region }) => region === application.instance.region);
    const isAwake = application.isUp && !application.instance.process.isPaused;
    if (world === undefined || report === null || !isAwake || !fleet.isSteady(world)) return [];
    if (world.region !== home && report.via !== world.region)
      return [
        { invariant: 'failover', message: `${name} has not registered through ${world.region}`, msMax: registerMsMax },
      ];
    return fleet.checker
      .candidatesIn(application.values)
      .filter((rollout) => !application.isWedged && hasFailure(world, rollout))
      .map(({ tag }) => ({
        invariant: 'I23',
        message: `${name} has run ${tag} despite a stored failure`,
        msMax: leaveMsMax,
      }));
  }

  /** Counts the failed rollouts that no controller has aborted, and that an instance has left without a failure of its own. */
  #count(): void {
    const { checker, system } = this.#fleet;
    for (const { life } of this.#applications) {
      const rollout = checker.rollouts.get(life.report?.declines ?? '');
      if (rollout === undefined || rollout.aborts > 0 || this.#counted.has(rollout)) continue;
      if (rollout.failed.size === 0 || rollout.failed.has(life.name)) continue;
      this.#counted.add(rollout);
      system.sometimes.saw('failure ended a candidate without a controller');
    }
  }
}

function hasFailure(world: World, { id, failed }: Rollout): boolean {
  if (failed.size === 0) return false;
  const state = stateOf(world);
  return [...failed].some((name) => state.has(keys.failure(id, name)));
}
