import type { System } from '../system.ts';
import type { World } from '../world.ts';

/** Stops the running nodes of a region. Returns the function that starts them again. */
export function stopRegion(world: World, isReset: () => boolean): () => void {
  const running = [...world.machines.values()].filter(({ isUp }) => isUp);
  for (const machine of running) world.crash(machine, isReset());
  const lives = running.map(({ life }) => life);
  return () => {
    for (const [at, machine] of running.entries())
      if (!machine.isUp && machine.life === lives[at]) world.start(machine);
  };
}

/** Cuts all links of a region. Returns the function that heals them. */
export function cutOffRegion({ links }: System, { region }: World): () => void {
  const pairs = links?.pairs.filter((pair) => pair.includes(region)) ?? [];
  for (const pair of pairs) links?.cut(...pair);
  return () => {
    for (const pair of pairs) links?.heal(...pair);
  };
}
