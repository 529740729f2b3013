import { fingerprintOf } from '@skerry/testing/internal';
import type { Counts } from './clients/caller.ts';
import { leaseTtlMsMax } from './clients/leases.ts';
import { sleep } from './framework/time.ts';
import { copiesIn, holdersIn, holds } from './placement.ts';
import { stillSplitting } from './splits.ts';
import type { System } from './system.ts';
import type { World } from './world.ts';

/** How long the cluster may take to converge after all faults are healed. */
const livenessMsMax = 60_000;
const settleEveryMs = 50;
/** The time after which applied state has been saved to every disk. */
const restMs = 300;
/** How long after its TTL a lease may take to expire and have its keys deleted on every node. */
const leaseSlackMs = 1_500;

/**
 * Waits until no call is open and all nodes of all regions agree. Returns null on success, or a description of the
 * problem at the deadline.
 */
export async function becomeWhole(system: System, counts: Counts): Promise<string | null> {
  const { queue } = system;
  const endMs = queue.nowMs + livenessMsMax;
  let problem: string | null = 'no check has run';
  while (problem !== null && queue.nowMs < endMs) {
    await sleep(system, settleEveryMs);
    problem = counts.open > 0 ? `${counts.open} calls are open` : unsettled(system);
  }
  if (problem === null) {
    await sleep(system, restMs);
    const leasesEndMs = queue.nowMs + leaseTtlMsMax + leaseSlackMs;
    while (queue.nowMs < leasesEndMs && holdsLease(system)) await sleep(system, settleEveryMs);
    problem = unsettled(system);
    // The expiry of a lease is a log entry too, so wait for it to replicate to the other regions.
    while (problem !== null && queue.nowMs < endMs) {
      await sleep(system, settleEveryMs);
      problem = unsettled(system);
    }
  }
  return problem === null ? null : `after ${livenessMsMax} ms without faults ${problem}\n${describeNodes(system)}`;
}

/** Returns true if some node still stores a lease. If it is overdue, the final checks find its key. */
function holdsLease({ machines, plan }: System): boolean {
  if (plan.users === null && !(plan.options.includes('keys') && plan.operations.includes('lease'))) return false;
  return machines.some(({ core }) =>
    core?.replicasForTests.some(({ nodeContext, state }) => {
      for (const _ of nodeContext.store.scan({ ...state.keys.range('e'), limit: 1 })) return true;
      return false;
    }),
  );
}

/** Describes a disagreement between nodes or regions, or returns null. `count` is the expected number of partitions. */
export function unsettled(
  system: System,
  count: number = system.plan.splits?.count ?? system.plan.partitionCount,
): string | null {
  const worlds = system.worlds.filter(({ isGone }) => !isGone);
  for (const world of worlds) {
    const problem = unsettledIn(world, count);
    if (problem !== null) return system.links === null ? problem : `${world.region}: ${problem}`;
  }
  return system.links === null ? null : (unknownRegion(system.worlds) ?? difference(worlds, count));
}

export function unsettledIn(world: World, count: number): string | null {
  const { machines, members } = world;
  const older = [...machines.values()].find(({ hasOlderDisk }) => hasOlderDisk);
  if (older !== undefined) return `${older.name} has an older disk`;
  const copies = copiesIn(world);
  const splitting = stillSplitting(world, count);
  if (splitting !== null) return splitting;
  for (let partition = 0; partition < count; partition++) {
    const holders = holdersIn(world, partition);
    if (partition > 0 && copies !== null) {
      if (holders.length !== copies)
        return `partition ${partition} is assigned to ${holders.length} nodes instead of ${copies}`;
      const stray = [...machines.values()].find(
        (one) => !holders.includes(one.name) && members.has(one.name) && holds(one, partition),
      );
      if (stray !== undefined) return `${stray.name} still has partition ${partition}`;
    }
    const states = [...machines.values()].flatMap((machine) => {
      if (!members.has(machine.name) || !holders.includes(machine.name)) return [];
      const found = machine.core?.status.node().partitions[partition];
      return found === undefined ? [] : [found];
    });
    const leader = states.find(({ role }) => role === 'leader');
    if (leader === undefined) return `partition ${partition} has no leader`;
    if (leader.voters.length !== holders.length || leader.learners.length > 0)
      return `partition ${partition} does not have its assigned members`;
    if (states.some(({ applied }) => applied !== leader.lastIndex))
      return `partition ${partition} is not applied everywhere`;
    if (states.some(({ pending }) => pending > 0)) return `partition ${partition} has pending writes`;
  }
  return null;
}

/** Describes a region that some node does not see as up with its true members, or returns null. */
function unknownRegion(all: readonly World[]): string | null {
  const worlds = all.filter(({ isGone }) => !isGone);
  const gone = new Set(all.filter(({ isGone }) => isGone).map(({ region }) => region));
  for (const { region, machines, members } of worlds) {
    for (const name of members) {
      const status = machines.get(name)?.core?.status.regions() ?? [];
      const others = status.filter((one) => one.state !== 'self' && !gone.has(one.region));
      if (others.length !== worlds.length - 1) return `${name} of ${region} knows of ${others.length} other regions`;
      const wrong = others.find(({ state }) => state !== 'up');
      if (wrong !== undefined) return `${wrong.region} is ${wrong.state} for ${name} of ${region}`;
      for (const other of others) {
        const known = other.nodes
          .map(({ node }) => node)
          .sort()
          .join(' ');
        const real = [...(worlds.find((world) => world.region === other.region)?.members ?? [])].sort().join(' ');
        if (known !== real)
          return `${name} of ${region} lists the nodes of ${other.region} as ${known}, but they are ${real}`;
      }
    }
  }
  return null;
}

/** Describes a partition whose replicas differ in their log positions or values, or returns null. */
export function difference(worlds: readonly World[], count: number): string | null {
  for (let partition = 0; partition < count; partition++) {
    const found = new Map<string, string>();
    for (const world of worlds) {
      const { machines } = world;
      for (const name of holdersIn(world, partition)) {
        const state = machines.get(name)?.core?.replicasForTests[partition]?.state;
        if (state === undefined) return `${name} is down`;
        found.set(fingerprintOf(state), name);
      }
    }
    if (found.size > 1)
      return `partition ${partition} differs: ${[...found].map(([state, name]) => `${name} has ${state}`).join('; ')}`;
  }
  return null;
}

function describeNodes({ machines }: System): string {
  return machines
    .map(
      (machine) =>
        `${machine.label} ${JSON.stringify(machine.core?.status.node().partitions)} ${JSON.stringify(machine.core?.status.metrics())}`,
    )
    .join('\n');
}
