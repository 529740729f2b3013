import { partitionId, type NodeId, type PartitionId } from '@skerry/base';
import type { StorageReader } from '../../ports/storage.ts';
import { hex, type StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { count, list, node, record, text, encoded, decoded, type Field } from '../encoding/record.ts';
import { activeKeys } from '../stored.ts';

/** The operator's settings for partition placement. */
export interface PlacementRules {
  /** The replication factor: the number of replicas of each partition. */
  readonly copies: number;
  /** Members from which all partitions are to be moved away. */
  readonly drained: readonly NodeId[];
}

/** The placement settings that a member reports about itself. */
export interface MemberPlacement {
  readonly node: NodeId;
  /** The member's failure domain, such as a rack. Empty if it shares none with other members. */
  readonly zone: string;
  /** The member's capacity relative to other members, in percent. The default is 100. */
  readonly weight: number;
  /** The replication factor that is configured on this member. */
  readonly copies: number;
}

/** The desired placement. `holders` lists the nodes of each partition except partition 0, which is on every member. */
export interface PlacementTable extends PlacementRules {
  readonly holders: ReadonlyMap<PartitionId, readonly NodeId[]>;
  /** The settings of the members that have reported any. */
  readonly traits: ReadonlyMap<NodeId, MemberPlacement>;
}

const nodes = list(node);
export const rulesLayout: Field<PlacementRules> = record<PlacementRules>({ copies: count, drained: nodes });

export const traitsLayout: Field<MemberPlacement> = record<MemberPlacement>({
  node,
  zone: text,
  weight: count,
  copies: count,
});
const traitsListLayout = list(traitsLayout);

/**
 * The region's placement table, stored in partition 0. The leader of each other partition changes its Raft group to
 * match.
 */
export class Placement {
  readonly #from: string;
  readonly #to: string;
  readonly #store: StagedStore;

  constructor(keys: StateKeys, store: StagedStore) {
    ({ from: this.#from, to: this.#to } = keys.range('p'));
    this.#store = store;
  }

  /** Returns null if there is no table, in which case every member hosts every partition. */
  table(): PlacementTable | null {
    const rules = decoded(rulesLayout, this.#store.get(this.#keyOf(0)));
    if (rules === null) return null;
    const holders = new Map<PartitionId, readonly NodeId[]>();
    for (const { key, value } of this.#store.scan({ from: this.#keyOf(1), to: this.#to }))
      holders.set(partitionId(Number.parseInt(key.slice(-4), 16)), decoded(nodes, value));
    return { ...rules, holders, traits: new Map(this.#readTraits().map((one) => [one.node, one])) };
  }

  setRules(rules: PlacementRules): void {
    this.#store.defer(this.#keyOf(0), encoded(rulesLayout, rules));
  }

  setHolders(partition: number, holders: readonly NodeId[]): void {
    this.#store.defer(this.#keyOf(partition), encoded(nodes, holders));
  }

  traitsOf(member: NodeId): MemberPlacement | null {
    return this.#readTraits().find(({ node: one }) => one === member) ?? null;
  }

  /** Stores a member's placement settings, or removes them if `traits` is null. */
  setTraits(of: NodeId, traits: MemberPlacement | null): void {
    const before = this.#readTraits();
    const others = before.filter(({ node: one }) => one !== of);
    if (traits === null && others.length === before.length) return;
    this.#store.defer(this.#traitsKey, encoded(traitsListLayout, traits === null ? others : [...others, traits]));
  }

  #readTraits(): readonly MemberPlacement[] {
    return decoded(traitsListLayout, this.#store.get(this.#traitsKey)) ?? [];
  }

  /** This storage key sorts between those of the rules and of partition 1. */
  get #traitsKey(): string {
    return `${this.#keyOf(0)}t`;
  }

  /** The storage key of a partition's node list. The key of partition 0 holds the rules instead. */
  #keyOf(partition: number): string {
    return `${this.#from}${hex(partition, 4)}`;
  }
}

/** True if the stored placement table assigns the partition only to nodes other than `node`. */
export function isPlacedElsewhere(storage: StorageReader, partition: number, node: NodeId): boolean {
  const { from } = activeKeys(storage, 0).range('p');
  return partition !== 0 && decoded(nodes, storage.get(from + hex(partition, 4)))?.includes(node) === false;
}
