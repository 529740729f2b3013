import { nodeId, type NodeId } from '@skerry/base';
import {
  storedConflicts,
  storedEntries,
  type ConflictEntry,
  type ListEntry,
  type StorageReader,
  type StoredEntry,
  type StoredPartition,
} from '@skerry/replica';
import type { Machine } from '@skerry/testing/internal';
import { partitionCountIn } from './splits.ts';
import type { World } from './world.ts';

/** Returns the members that the placement table assigns to a partition, or all members if there is no assignment. */
export function holdersIn({ machines, members }: World, partition: number): NodeId[] {
  for (const name of members) {
    const table = machines.get(name)?.core?.replicasForTests[0]?.state.placement.table() ?? null;
    const holders = table?.holders.get(partition as never);
    if (holders !== undefined) return holders.filter((node) => members.has(node));
  }
  return [...members];
}

/** Returns the smallest number of replicas that any of the node's partitions would keep without it. */
export function copiesLeftWithout(world: World, node: NodeId): number {
  const left = Array.from({ length: partitionCountIn(world) }, (_, partition) => {
    const holders = holdersIn(world, partition);
    // Count no more than the replication factor, because surplus replicas may be removed at any moment.
    const copies = Math.min(
      holders.length,
      partition === 0 ? holders.length : (world.plan.replication ?? 0) || holders.length,
    );
    return holders.includes(node) ? copies - 1 : Number.POSITIVE_INFINITY;
  });
  return Math.min(...left);
}

/** True if the node has the partition. */
export function holds({ core }: Machine, partition: number): boolean {
  return core?.replicasForTests[partition]?.hasState === true;
}

/**
 * Returns the number of replicas that each partition must eventually have, or null without placement. Partition 0 is
 * always on every member.
 */
export function copiesIn({ machines, members }: World): number | null {
  for (const name of members) {
    const rules = machines.get(name)?.core?.replicasForTests[0]?.state.placement.table() ?? null;
    if (rules !== null) return Math.min(rules.copies, members.size);
  }
  return null;
}

/** Assembles complete copies of a region's stored keys. The n-th copy combines the n-th replica of each partition. */
export function storedCopies(world: World): { readonly node: NodeId; readonly found: ListEntry[] }[] {
  const copies: { readonly node: NodeId; readonly found: ListEntry[] }[] = [];
  for (let partition = 0; partition < partitionCountIn(world); partition++) {
    for (const [copy, name] of holdersIn(world, partition).entries()) {
      const entries = stored(world, { name, partition }, (view, one) => [...storedEntries(view, one, '')]);
      const whole = (copies[copy] ??= { node: nodeId(`copy-${copy + 1}`), found: [] });
      whole.found.push(...entries);
    }
  }
  // Drop the extra copies that contain only partition 0, which is on every member.
  const first = copies[0];
  const count = copiesIn(world) ?? copies.length;
  return first === undefined ? [] : copies.slice(0, Math.max(1, count));
}

/** The entries of a region, each partition from the running node that has applied the most. Null if a partition has no running node. */
export function newestEntries(world: World): StoredEntry[] | null {
  const entries: StoredEntry[] = [];
  for (let partition = 0; partition < partitionCountIn(world); partition++) {
    const appliedOn = ({ core }: Machine): number => core?.replicasForTests[partition]?.state.applied ?? 0;
    const holders = [...world.machines.values()].filter((machine) => holds(machine, partition));
    const [newest] = holders.sort((a, b) => appliedOn(b) - appliedOn(a));
    if (newest === undefined) return null;
    entries.push(...stored(world, { name: newest.name, partition }, (view, one) => [...storedEntries(view, one, '')]));
  }
  return entries;
}

export function storedLedger(world: World): ConflictEntry[] {
  return Array.from({ length: partitionCountIn(world) }, (_, partition) => {
    const [name] = holdersIn(world, partition);
    if (name === undefined) return [];
    return stored(world, { name, partition }, (view, one) => [...storedConflicts(view, one, '')]);
  }).flat();
}

/** Reads a replica's current state, including writes that are not on disk yet. */
function stored<T>(
  world: World,
  { name, partition }: { readonly name: NodeId; readonly partition: number },
  read: (store: StorageReader, partition: StoredPartition) => T[],
): T[] {
  const found = world.machines.get(name)?.core?.replicasForTests[partition];
  if (found === undefined) return [];
  const { nodeContext, state } = found;
  return read(nodeContext.store, {
    partition,
    applied: state.applied,
    keys: state.keys,
    modulus: state.header.split.modulus,
    owns: state.owns,
  });
}
