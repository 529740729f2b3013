import { Fleet } from '../fleet/fleet.ts';
import { isWhole } from '../fleet/region-state.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';
import { RolloutChecker } from './checker.ts';
import type { RolloutsPlan } from './plan.ts';

/** One call of `runRollout`. */
export interface ControllerRun {
  readonly id: string;
  readonly world: World;
  readonly startMs: number;
  /** When the call returned, was canceled or crashed. It is infinite until then. */
  endMs: number;
}

/** The state that the instances and the operators of the rollouts share. */
export class RolloutFleet extends Fleet {
  readonly checker: RolloutChecker = new RolloutChecker(this);
  /** The number of tags so far. */
  tagCount = 0;
  readonly controllers: ControllerRun[] = [];
  /** The regions that have had an outage. */
  readonly stoppedRegions: Set<World> = new Set();
  readonly plan: RolloutsPlan;
  /** The regions in which another option has stopped or paused a node, or taken the leader from a partition. */
  readonly #disturbed = new Set<World>();
  #wasLinkDisturbed = false;

  constructor(system: System, plan: RolloutsPlan) {
    super(system);
    this.plan = plan;
  }

  /** Looks for the faults of other options, which the plan's lists of random faults do not show. */
  noteFaults(): void {
    const { worlds, links } = this.system;
    for (const world of worlds) if (this.isSteady(world) && !isWhole(world)) this.#disturbed.add(world);
    this.#wasLinkDisturbed ||= links?.pairs.some((pair) => !links.isPrompt(...pair)) === true;
  }

  /** True if no node of the region has had a fault, so that its clients learn of each of its writes within milliseconds. */
  isSteady(world: World): boolean {
    const { faults, link } = this.system.plan;
    return (
      faults.size === 0 &&
      !link.faults.has('regionCrash') &&
      !this.stoppedRegions.has(world) &&
      !this.#disturbed.has(world)
    );
  }

  /** True if both regions are steady, and have always received each other's writes without delay. */
  areConnected(one: World, other: World): boolean {
    const { faults } = this.system.plan.link;
    return (
      this.isSteady(one) && this.isSteady(other) && (one === other || (faults.size === 0 && !this.#wasLinkDisturbed))
    );
  }
}
