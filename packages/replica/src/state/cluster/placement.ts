import { partitionId, type NodeId, type PartitionId } from '@skerry/base';
import type { StorageReader } from '../../ports/storage.ts';
import { hex, type StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { count, list, node, record, text, encoded, decoded, type Field } from '../record.ts';
import { activeKeys } from '../stored.ts';

/** What the operators want of placement. */
export interface PlacementRules {
  /** Of each partition. */
  readonly copies: number;
  /** Members that are to hold nothing. */
  readonly drained: readonly NodeId[];
}

/** What a member says of itself. */
export interface MemberTraits {
  readonly node: NodeId;
  /** What fails together, such as a rack; empty: the member stands alone. */
  readonly zone: string;
  /** How much it takes beside the others, in hundredths; 100 is usual. */
  readonly weight: number;
  /** How many nodes its operator wants each partition on. */
  readonly copies: number;
}

/** Where the partitions are to be. Partition 0 is on every member, and not in here. */
export interface PlacementTable extends PlacementRules {
  readonly holders: ReadonlyMap<PartitionId, readonly NodeId[]>;
  /** Of those that have any. */
  readonly traits: ReadonlyMap<NodeId, MemberTraits>;
}

const nodes = list(node);
export const rulesLayout: Field<PlacementRules> = record<PlacementRules>({ copies: count, drained: nodes });

export const traitsLayout: Field<MemberTraits> = record<MemberTraits>({
  node,
  zone: text,
  weight: count,
  copies: count,
});
const allTraits = list(traitsLayout);

/** The region's table of places, kept in partition 0. The leaders of the other partitions bring their groups in line with it. */
export class Placement {
  readonly #from: string;
  readonly #to: string;
  readonly #store: StagedStore;

  constructor(keys: StateKeys, store: StagedStore) {
    ({ from: this.#from, to: this.#to } = keys.range('p'));
    this.#store = store;
  }

  /** null: there is none, and every member holds everything. */
  table(): PlacementTable | null {
    const rules = decoded(rulesLayout, this.#store.get(this.#keyOf(0)));
    if (rules === null) return null;
    const holders = new Map<PartitionId, readonly NodeId[]>();
    for (const { key, value } of this.#store.scan({ from: this.#keyOf(1), to: this.#to }))
      holders.set(partitionId(Number.parseInt(key.slice(-4), 16)), decoded(nodes, value));
    return { ...rules, holders, traits: new Map(this.#traits().map((one) => [one.node, one])) };
  }

  setRules(rules: PlacementRules): void {
    this.#store.defer(this.#keyOf(0), encoded(rulesLayout, rules));
  }

  setHolders(partition: number, holders: readonly NodeId[]): void {
    this.#store.defer(this.#keyOf(partition), encoded(nodes, holders));
  }

  traitsOf(member: NodeId): MemberTraits | null {
    return this.#traits().find(({ node: one }) => one === member) ?? null;
  }

  /** `traits` null: the member has none any more. */
  setTraits(of: NodeId, traits: MemberTraits | null): void {
    const before = this.#traits();
    const others = before.filter(({ node: one }) => one !== of);
    if (traits === null && others.length === before.length) return;
    this.#store.defer(this.#traitsKey, encoded(allTraits, traits === null ? others : [...others, traits]));
  }

  #traits(): readonly MemberTraits[] {
    return decoded(allTraits, this.#store.get(this.#traitsKey)) ?? [];
  }

  /** Between the rules and the first partition. */
  get #traitsKey(): string {
    return `${this.#keyOf(0)}t`;
  }

  /** The rules stand in the place of partition 0. */
  #keyOf(partition: number): string {
    return `${this.#from}${hex(partition, 4)}`;
  }
}

/** The region has placed the partition on other nodes than this one, and this one knows it. */
export function isPlacedElsewhere(storage: StorageReader, partition: number, node: NodeId): boolean {
  const { from } = activeKeys(storage, 0).range('p');
  return partition !== 0 && decoded(nodes, storage.get(from + hex(partition, 4)))?.includes(node) === false;
}
