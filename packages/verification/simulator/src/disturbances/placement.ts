import { assertPresent, randomInt, randomPick, type NodeId } from '@skerry/base';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option, Run, Workload } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import type { Plan } from '../plan.ts';
import type { World } from '../world.ts';
import { atRandomMoment } from './moment.ts';

const lookEveryMs = 200;

export const placement: Option = {
  name: 'placement',
  help: 'nodes join and leave a region of up to 12, and the replicas of its partitions move between them',
  kind: 'disturbance',
  chance: 0.08,
  causes: ['members'],
  cannotTolerate: {
    disksLost: 'recovery from a sole survivor needs a node that holds every partition',
    regionLoss: "a copy of a region's disks is valid only for the members that it had when the copy was taken",
  },
  fit,
  draw,
  create,
};

function fit(plan: Plan, { random, isShaped }: Drawing): Plan {
  if (isShaped) return { ...atLeast(plan, { nodes: 3, partitions: 3 }), spareCount: randomInt(random, 1, 2) };
  const nodeCount = randomPick(random, [3, 3, 3, 4, 5]);
  const spareCount = randomInt(random, 1, 12 - nodeCount);
  return {
    ...plan,
    nodeCount,
    spareCount: plan.others.length > 0 ? Math.min(spareCount, 3) : spareCount,
    partitionCount: randomPick(random, [2, 3, 4, 6]),
    safetyMs: randomInt(random, 5_000, 12_000),
  };
}

function draw(plan: Plan, { random, isShaped }: Drawing): Plan {
  const zoneCount = randomPick(random, [null, 2, 3]);
  const laterReplication = randomPick(random, [null, null, 2, 3]);
  return {
    ...plan,
    ...(zoneCount !== null && { zoneCount }),
    ...(laterReplication !== null && { laterReplication }),
    // The few nodes that join another option's cluster must be enough to move a partition.
    replication: randomPick(random, [isShaped ? 2 : null, 3, 3, 2, 1]),
    timing: { ...plan.timing, replaceAfterMs: randomPick(random, [1_000, 3_000, 300_000]) },
    faults: new Set([...plan.faults, 'members', ...someOf(random, ['holdersAway'], 0.5)]),
  };
}

/** Adds one node, because the random faults alone would leave many short runs without a move. */
function create(run: Run): Workload {
  const world = assertPresent(run.system.worlds[0], 'a region');
  countMoves(world);
  return {
    play: () => atRandomMoment(run, () => world.members.size > world.plan.nodeCount || run.faults.addMember(world)),
  };
}

/** Counts a move when the voters of a partition's Raft group have gained one node and lost another. */
function countMoves(world: World): void {
  const known = new Map<number, readonly NodeId[]>();
  const look = (): void => {
    world.queue.after(lookEveryMs, look);
    for (const { core } of world.machines.values()) {
      for (const [partition, { role, voters }] of core?.status.node().partitions.entries() ?? []) {
        if (partition === 0 || role !== 'leader') continue;
        const before = known.get(partition) ?? voters;
        const hasGained = voters.some((node) => !before.includes(node));
        const hasLost = before.some((node) => !voters.includes(node));
        if (hasGained && hasLost) world.sometimes.saw('partition moved');
        if (hasLost || !hasGained) known.set(partition, voters);
      }
    }
  };
  look();
}
