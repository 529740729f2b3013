import type { SeededRandom } from '@skerry/base';
import { Faults } from './faults/node-faults.ts';
import { LinkFaults } from './faults/link-faults.ts';
import type { System } from './system.ts';
import type { World } from './world.ts';

/** Starts all nodes, and the plan's random faults of nodes and links. Returns the function that heals and ends those faults. */
export function startUnderFaults(system: System, random: SeededRandom): () => void {
  const faults = system.worlds.map((world) => {
    for (const machine of world.machines.values()) world.start(machine);
    return new Faults(world, random.fork());
  });
  const crash = (world: World): void => faults[world.index]?.crashAll();
  const linkFaults = system.links && new LinkFaults(system, system.links, { random: random.fork(), crash });
  return () => {
    linkFaults?.heal();
    for (const one of faults) one.heal();
  };
}
