import { randomInt, randomPick } from '@skerry/base';
import { streamOf } from './framework/streams.ts';
import type { System } from './system.ts';
import type { World } from './world.ts';

/** Sends the split request to random nodes of random regions, until one reports that it is done. */
export function askForSplits({ plan, worlds, queue, sometimes }: System): void {
  if (plan.splits === undefined) return;
  const random = streamOf(plan.seed, 'split requests');
  const operation = { kind: 'splitPartitions', count: plan.splits.count } as const;
  let isDone = false;
  const ask = (): void => {
    queue.after(randomInt(random, 100, 600), ask);
    // The only region that has split can still lose its disks, and the request with them.
    if (isDone && worlds.some((world) => !world.isGone && partitionCountIn(world) >= operation.count)) return;
    const world = randomPick(random, worlds);
    world.request(
      randomPick(random, [...world.members]),
      // The first split takes a round trip to every region.
      { operation, timeoutMs: 2_000 },
      {
        onAnswer: ({ kind }) => {
          if (kind === 'done' && !isDone) sometimes.saw('partitions split');
          isDone ||= kind === 'done';
        },
        onLost: () => {},
      },
    );
  };
  queue.after(plan.splits.atMs, ask);
}

/** Returns the highest partition count that any member knows. */
export function partitionCountIn({ machines, members, plan }: World): number {
  const known = [...members].map((name) => machines.get(name)?.core?.replicasForTests.length ?? 0);
  return Math.max(plan.partitionCount, ...known);
}

/**
 * Describes a member that has not finished splitting, or returns null. Each member must have at least `count`
 * partitions.
 */
export function stillSplitting(world: World, count: number): string | null {
  for (const name of world.members) {
    const replicas = world.machines.get(name)?.core?.replicasForTests ?? [];
    const [first] = replicas;
    if (first === undefined) continue;
    const known = first.nodeContext.slices.all().length;
    if (known < Math.max(count, first.state.header.split.wanted, partitionCountIn(world)))
      return `${name} knows of ${known} partitions`;
    if (replicas.some(({ split: division }) => division.hasWork)) return `${name} is not done with a split`;
  }
  return null;
}
