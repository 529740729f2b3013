import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { Plan } from './plan.ts';
import type { System } from './system.ts';
import type { World } from './world.ts';

const salt = 67 * 2 ** 33;
/**
 * The maximum number of partitions per region after all splits. With more, one run can take as long as a hundred
 * others.
 */
const partitionsMax = 8;
/** The budget of time with faults, summed over all replicas. It shortens the runs of the largest clusters. */
const groupMsMax = 100_000;
const faultyMsMin = 3_000;

/**
 * Adds an operator who splits the partitions at a random time. The plan starts with few partitions, and has more keys.
 */
export function withSplits(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const partitionCount = randomChance(random, 0.6) ? 1 : Math.min(plan.partitionCount, 3);
  const factors = [2, 2, 4, 8].filter(
    (factor) => factor * partitionCount <= (plan.others.length > 0 ? 6 : partitionsMax),
  );
  const count = partitionCount * randomPick(random, factors);
  const nodes = [plan, ...plan.others].reduce((sum, { nodeCount, spareCount }) => sum + nodeCount + spareCount, 0);
  const calmMs = plan.calmMs ?? 0;
  const faultyMs = Math.min(plan.safetyMs - calmMs, Math.max(faultyMsMin, Math.floor(groupMsMax / (count * nodes))));
  const safetyMs = plan.users === null ? calmMs + faultyMs : plan.safetyMs;
  const splits = { count, atMs: randomInt(random, 0, Math.floor(safetyMs * 0.7)) };
  const faults = new Set(plan.faults);
  // A sole survivor cannot know which partitions the other nodes had created.
  faults.delete('disksLost');
  return {
    ...plan,
    partitionCount,
    safetyMs,
    splits,
    faults,
    keyCount: Math.max(plan.keyCount, randomInt(random, 2, 6)),
  };
}

/** Sends the split request to random nodes of random regions, until one reports that it is done. */
export function askForSplits({ plan, worlds, queue, sometimes }: System): void {
  if (plan.splits === undefined) return;
  const random = new SeededRandom(plan.seed + salt + 1);
  const operation = { kind: 'splitPartitions', count: plan.splits.count } as const;
  let isDone = false;
  const ask = (): void => {
    if (isDone) return;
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
    queue.after(randomInt(random, 100, 600), ask);
  };
  queue.after(plan.splits.atMs, ask);
}

/** Returns the highest partition count that any member knows. */
export function partitionCountIn({ machines, members, plan }: World): number {
  const known = [...members].map((name) => machines.get(name)?.replica?.partitionsForTests.length ?? 0);
  return Math.max(plan.partitionCount, ...known);
}

/**
 * Describes a member that has not finished splitting, or returns null. Each member must have at least `count`
 * partitions.
 */
export function stillSplitting(world: World, count: number): string | null {
  for (const name of world.members) {
    const partitions = world.machines.get(name)?.replica?.partitionsForTests ?? [];
    const [first] = partitions;
    if (first === undefined) continue;
    const known = first.turn.slices.all().length;
    if (known < Math.max(count, first.state.header.split.wanted, partitionCountIn(world)))
      return `${name} knows of ${known} partitions`;
    if (partitions.some(({ split: division }) => division.hasWork)) return `${name} is not done with a split`;
  }
  return null;
}
