/** Observes which replicas are quiet, without waking them. */
import type { Machine } from '@skerry/testing/internal';
import { membersOf } from '../fleet/region-state.ts';
import type { System } from '../system.ts';
import type { World } from '../world.ts';

const lookEveryMs = 100;

export function isQuiet(world: World): boolean {
  return membersOf(world).every(({ core }) => core?.isQuiet === true);
}

/** Counts the replicas that fall quiet, and the ways in which their quiet ends, while `isActive` returns true. */
export function countQuietEvents({ machines, queue, sometimes, plan }: System, isActive: () => boolean): void {
  const previous: Map<Machine, { readonly life: number; readonly quiet: readonly boolean[] }> = new Map();
  const lookAt = (machine: Machine): void => {
    const { life, core } = machine;
    const before = previous.get(machine) ?? { life, quiet: [] };
    const quiet = core?.replicasForTests.map((replica) => replica.quiet.isQuiet) ?? [];
    previous.set(machine, { life, quiet });
    if (core === null || life !== before.life) {
      if (before.quiet.includes(true)) sometimes.saw('quiet node crashed');
      return;
    }
    for (const [id, isQuietNow] of quiet.entries()) {
      if (isQuietNow === (before.quiet[id] ?? false)) continue;
      sometimes.saw(isQuietNow ? 'replica fell quiet' : 'quiet replica woke');
      if (isQuietNow && plan.finalizeShare !== undefined) sometimes.saw('replica fell quiet after an upgrade');
    }
  };
  const look = (): void => {
    for (const machine of machines) lookAt(machine);
    if (isActive()) queue.after(lookEveryMs, look);
  };
  look();
}
