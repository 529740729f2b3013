import type { NodeId, PartitionId } from '@skerry/base';
import type { Partition } from '../partition.ts';
import type { Command } from '../state/command.ts';
import type { MemberRecord } from '../state/cluster/member-record.ts';
import type { PlacementTable } from '../state/cluster/placement.ts';
import type { Turn } from '../turn/turn.ts';
import { place } from './place.ts';
import type { Places } from './places.ts';
import { copiesWanted, fullMembers, placeMembers } from './traits.ts';

const planEveryMs = 200;
/** Partitions that change their holders at once: each sends all of its data, and clients want the network and the disks, too. */
const movesMax = 2;
const copiesDefault = 3;

/** Where the partitions belong. */
interface Plan {
  /** What it follows from. */
  readonly of: string;
  /** Those that can be counted on. */
  readonly nodes: readonly NodeId[];
  /** By partition. */
  readonly holders: readonly (readonly NodeId[])[];
}

/**
 * The leader of partition 0 brings the table of places in line with what follows from the members, a few partitions at a time; each
 * step is an entry of the log. The leaders of the partitions bring their groups in line with the table. So whoever leads next goes on
 * from what is there.
 */
export class Mover {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #places: Places;
  #plannedMs = Number.NEGATIVE_INFINITY;
  /** Since when a member has not been connected, as far as this leader has seen it. */
  readonly #awaySinceMs: Map<NodeId, number> = new Map();
  #plan: Plan | null = null;

  constructor(turn: Turn, partitions: readonly Partition[], places: Places) {
    this.#turn = turn;
    this.#partitions = partitions;
    this.#places = places;
  }

  tick(members: readonly MemberRecord[]): void {
    const [first] = this.#partitions;
    const { now, options } = this.#turn;
    if (first?.isLeader !== true) {
      this.#awaySinceMs.clear();
      return;
    }
    if (options.replication === undefined || this.#partitions.length === 1 || members.length === 0) return;
    if (now.monoMs - this.#plannedMs < planEveryMs) return;
    this.#plannedMs = now.monoMs;
    this.#noteAway(members);
    const { table } = this.#places;
    const commands = table === null ? this.#begin(members) : this.#next(table, members);
    if (commands.length > 0) first.proposals.proposeTogether(commands);
  }

  /** Everything is where it was: on all that vote. A region that had more of them than copies are usual keeps as many copies. */
  #begin(members: readonly MemberRecord[]): Command[] {
    const holders = members.flatMap(({ node, learner }) => (learner ? [] : [node]));
    const copies = this.#turn.options.replication ?? Math.max(copiesDefault, holders.length);
    return [
      ...this.#turn.slices
        .all()
        .slice(1)
        .map((partition) => ({ kind: 'place' as const, partition, holders })),
      { kind: 'placementRules', rules: { copies, drained: [] } },
    ];
  }

  #next(table: PlacementTable, members: readonly MemberRecord[]): Command[] {
    const { holders: plan, nodes } = this.#planOf(table, members);
    const commands: Command[] = [];
    // Whoever comes again under the name of one that went is to get its share.
    const drained = table.drained.filter((node) => members.some((member) => member.node === node));
    const copies = copiesWanted(table, fullMembers(table, members));
    if (drained.length < table.drained.length || copies !== table.copies)
      commands.push({ kind: 'placementRules', rules: { copies, drained } });
    const ids = this.#turn.slices.all().slice(1);
    const unplaced = ids.filter((id) => !table.holders.has(id));
    // A half begins where its whole was.
    for (const partition of unplaced) {
      const holders = this.#places.groupOf(partition)?.voters;
      if (holders !== undefined) commands.push({ kind: 'place', partition, holders });
    }
    const moving = ids.filter((id) => !unplaced.includes(id) && !this.isSettled(id, table));
    for (const id of ids) {
      const holders = plan[id] ?? [];
      const before = table.holders.get(id) ?? [];
      if (unplaced.includes(id) || holders.length === 0 || same(holders, before)) continue;
      // A move that is under way ends first, as its new holders may have most of the data, unless one of them is not to be counted on.
      const isMoving = moving.includes(id);
      if (isMoving ? before.every((node) => nodes.includes(node)) : moving.length + commands.length >= movesMax)
        continue;
      commands.push({ kind: 'place', partition: id, holders });
    }
    return commands;
  }

  /** Those that are to hold the partition do, as its leader says. */
  isSettled(id: PartitionId, { holders }: PlacementTable): boolean {
    const group = this.#places.groupOf(id);
    return group !== null && !group.isChanging && same(group.voters, holders.get(id) ?? []);
  }

  #planOf(table: PlacementTable, members: readonly MemberRecord[]): Plan {
    const { copies } = table;
    const full = fullMembers(table, members);
    const { replaceAfterMs } = this.#turn.options.timing;
    const { monoMs } = this.#turn.now;
    const there = full.filter((node) => monoMs - (this.#awaySinceMs.get(node) ?? monoMs) < replaceAfterMs);
    // Fewer copies than wanted are no better without those that are away.
    const nodes = there.length >= copies ? there : full;
    const all = placeMembers(nodes, table);
    const of = JSON.stringify([copies, all, this.#partitions.length]);
    if (this.#plan?.of !== of) this.#plan = { of, nodes, holders: place(all, this.#partitions.length, copies) };
    return this.#plan;
  }

  #noteAway(members: readonly MemberRecord[]): void {
    const { now, connected, dead, options } = this.#turn;
    for (const { node } of members) {
      // Where there is gossip it has to agree: this node's own line may be all that is cut.
      if (node === options.node || connected.has(node) || dead?.has(node) === false) this.#awaySinceMs.delete(node);
      else if (!this.#awaySinceMs.has(node)) this.#awaySinceMs.set(node, now.monoMs);
    }
  }
}

function same(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
