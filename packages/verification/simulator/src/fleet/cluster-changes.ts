import { copiesIn } from '../placement.ts';
import type { World } from '../world.ts';
import type { Fleet } from './fleet.ts';

const lookEveryMs = 100;

type Change = 'partition split' | 'partition moved' | 'region evicted';

/**
 * Counts the splits, moves and evictions that take effect while `isBusy` holds, which shows that a run has really
 * combined them with its work. It reads them from the nodes, and not from the operators' requests.
 */
export function countClusterChanges(fleet: Fleet, work: 'rollout' | 'restart', isBusy: () => boolean): void {
  const { worlds, sometimes } = fleet.system;
  const observers = worlds.map((world) => new ChangeObserver(world));
  for (const observer of observers) observer.look();
  fleet.repeat(lookEveryMs, () => {
    for (const change of observers.flatMap((observer) => observer.look()))
      if (isBusy()) sometimes.saw(`${change} during a ${work}`);
  });
}

class ChangeObserver {
  readonly #world: World;
  /** Every node that has been a voter of each partition. */
  readonly #voters = new Map<number, ReadonlySet<string>>();
  #evictedCount = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Returns the changes that the partitions' leaders have made since the last look. */
  look(): Change[] {
    const world = this.#world;
    const changes: Change[] = [];
    for (const { core } of world.machines.values()) {
      for (const { partition, role, voters } of core?.status.node().partitions ?? []) {
        if (role !== 'leader') continue;
        const known = this.#voters.get(partition);
        this.#voters.set(partition, new Set([...(known ?? []), ...voters]));
        if (partition === 0) {
          const { length } = core?.replicasForTests[0]?.state.regions.evictedRegions() ?? [];
          if (length > this.#evictedCount) changes.push('region evicted');
          this.#evictedCount = length;
        } else if (known === undefined) {
          if (partition >= world.plan.partitionCount) changes.push('partition split');
        } else if (voters.some((node) => !known.has(node)) && (copiesIn(world) ?? Infinity) < world.members.size)
          changes.push('partition moved');
      }
    }
    return changes;
  }
}
