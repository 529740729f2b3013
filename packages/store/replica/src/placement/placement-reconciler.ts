import type { NodeId, PartitionId } from '@skerry/base';
import type { Command } from '../state/command.ts';
import type { MemberRecord } from '../state/members/member-record.ts';
import type { PlacementTable } from '../state/placement/placement.ts';
import type { NodeContext } from '../node/node-context.ts';
import { placePartitions } from './place.ts';
import type { Places } from './places.ts';
import { agreedReplicationFactor, eligibleMembers, placeMembers } from './traits.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

const planEveryMs = 200;
/**
 * The maximum number of concurrent partition moves. Each sends all of a partition's data, and competes with clients for
 * network and disk.
 */
const movesMax = 2;
const defaultReplicationFactor = 3;

/** The desired placement of the partitions. */
interface Plan {
  /** The serialized inputs of the plan, used as its cache key. */
  readonly cacheKey: string;
  /** The nodes that are eligible to host replicas. */
  readonly nodes: readonly NodeId[];
  /** The desired replica nodes of each partition. */
  readonly holders: readonly (readonly NodeId[])[];
}

/**
 * Runs on the leader of partition 0, and moves the placement table toward the desired placement, a few partitions at a
 * time. The leader of each partition then reconfigures its group to match the table. Every step is a log entry, so a
 * new leader resumes where the previous one stopped.
 */
export class PlacementReconciler {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReplicaContext[];
  readonly #places: Places;
  #plannedMs = Number.NEGATIVE_INFINITY;
  /** The time since which this leader has seen each member as down. */
  readonly #downSinceMs: Map<NodeId, number> = new Map();
  #plan: Plan | null = null;

  constructor(nodeContext: NodeContext, replicas: readonly ReplicaContext[], places: Places) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
  }

  tick(members: readonly MemberRecord[]): void {
    const [first] = this.#replicas;
    const { now, options } = this.#nodeContext;
    if (first?.isLeader !== true) {
      this.#downSinceMs.clear();
      return;
    }
    if (options.replication === undefined || this.#replicas.length === 1 || members.length === 0) return;
    if (now.monoMs - this.#plannedMs < planEveryMs) return;
    this.#plannedMs = now.monoMs;
    this.#trackDownMembers(members);
    const { table } = this.#places;
    const commands = table === null ? this.#initialCommands(members) : this.#nextCommands(table, members);
    if (commands.length > 0) first.proposals.proposeTogether(commands);
  }

  /** Creates the initial table, which matches the current placement: every partition is on all voters. */
  #initialCommands(members: readonly MemberRecord[]): Command[] {
    const holders = members.flatMap(({ node, learner }) => (learner ? [] : [node]));
    const copies = this.#nodeContext.options.replication ?? Math.max(defaultReplicationFactor, holders.length);
    return [
      ...this.#nodeContext.slices
        .all()
        .slice(1)
        .map((partition) => ({ kind: 'place' as const, partition, holders })),
      { kind: 'placementRules', rules: { copies, drained: [] } },
    ];
  }

  #nextCommands(table: PlacementTable, members: readonly MemberRecord[]): Command[] {
    const { holders: plan, nodes } = this.#planOf(table, members);
    const commands: Command[] = [];
    // Stop draining nodes that have left, so that a new node with the same name gets replicas.
    const drained = table.drained.filter((node) => members.some((member) => member.node === node));
    const copies = agreedReplicationFactor(table, eligibleMembers(table, members));
    if (drained.length < table.drained.length || copies !== table.copies)
      commands.push({ kind: 'placementRules', rules: { copies, drained } });
    const ids = this.#nodeContext.slices.all().slice(1);
    const unplaced = ids.filter((id) => !table.holders.has(id));
    // A partition that a split created starts on the nodes of its parent.
    for (const partition of unplaced) {
      const holders = this.#places.groupOf(partition)?.voters;
      if (holders !== undefined) commands.push({ kind: 'place', partition, holders });
    }
    const moving = ids.filter((id) => !unplaced.includes(id) && !this.matchesTable(id, table));
    for (const id of ids) {
      const holders = plan[id] ?? [];
      const before = table.holders.get(id) ?? [];
      if (unplaced.includes(id) || holders.length === 0 || haveSameNodes(holders, before)) continue;
      // Let a move in progress finish, because its targets may have most of the data, unless one of them is no longer
      // eligible.
      const isMoving = moving.includes(id);
      if (isMoving ? before.every((node) => nodes.includes(node)) : moving.length + commands.length >= movesMax)
        continue;
      commands.push({ kind: 'place', partition: id, holders });
    }
    return commands;
  }

  /** True if the partition's leader reports exactly the voters that the table lists. */
  matchesTable(id: PartitionId, { holders }: PlacementTable): boolean {
    const group = this.#places.groupOf(id);
    return group !== null && !group.isChanging && haveSameNodes(group.voters, holders.get(id) ?? []);
  }

  #planOf(table: PlacementTable, members: readonly MemberRecord[]): Plan {
    const { copies } = table;
    const full = eligibleMembers(table, members);
    const { replaceAfterMs } = this.#nodeContext.options.timing;
    const { monoMs } = this.#nodeContext.now;
    const available = full.filter((node) => monoMs - (this.#downSinceMs.get(node) ?? monoMs) < replaceAfterMs);
    // If too few nodes are up to reach the replication factor, excluding the down nodes gains nothing.
    const nodes = available.length >= copies ? available : full;
    const all = placeMembers(nodes, table);
    const cacheKey = JSON.stringify([copies, all, this.#replicas.length]);
    if (this.#plan?.cacheKey !== cacheKey)
      this.#plan = { cacheKey, nodes, holders: placePartitions(all, this.#replicas.length, copies) };
    return this.#plan;
  }

  #trackDownMembers(members: readonly MemberRecord[]): void {
    const { now, connected, dead, options } = this.#nodeContext;
    for (const { node } of members) {
      // If gossip is running, it must agree, because only this node's own link may be broken.
      if (node === options.node || connected.has(node) || dead?.has(node) === false) this.#downSinceMs.delete(node);
      else if (!this.#downSinceMs.has(node)) this.#downSinceMs.set(node, now.monoMs);
    }
  }
}

function haveSameNodes(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
