import type { NodeId, RegionId } from '@skerry/base';
import { featuresOfEveryNode } from '../state/features.ts';
import { count, list, map, node, record, region, text, decoded, encoded } from '../state/record.ts';
import { featuresKey } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';

interface Announced {
  readonly members: Map<NodeId, readonly string[]>;
  /** How many features, in their order, all nodes of a region support. */
  readonly regions: Map<RegionId, number>;
}

const layout = record<Announced>({ members: map(node, list(text)), regions: map(region, count) });

/**
 * What members and other regions last announced, kept on disk so that it still counts while they are down. The record belongs to this
 * node and not to the replicated state, so 0.2 never has to read it.
 */
export class KnownFeatures {
  readonly #store: StagedStore;
  readonly #announced: Announced;

  constructor(store: StagedStore) {
    this.#store = store;
    this.#announced = decoded(layout, store.get(featuresKey)) ?? { members: new Map(), regions: new Map() };
  }

  ofMember(member: NodeId): readonly string[] {
    return this.#announced.members.get(member) ?? featuresOfEveryNode;
  }

  ofRegion(other: RegionId): number {
    return this.#announced.regions.get(other) ?? 0;
  }

  /** Records what the connected members announce. A removed member is forgotten, since its name may return with any version. */
  noteMembers(members: readonly NodeId[], connected: ReadonlyMap<NodeId, ReadonlySet<string>>): void {
    const known = this.#announced.members;
    let isChanged = false;
    for (const name of known.keys()) if (!members.includes(name)) isChanged = known.delete(name);
    for (const name of members) {
      const now = connected.get(name);
      const before = this.ofMember(name);
      if (now === undefined || (now.size === before.length && before.every((feature) => now.has(feature)))) continue;
      known.set(name, [...now]);
      isChanged = true;
    }
    if (isChanged) this.#save();
  }

  noteRegion(other: RegionId, featureCount: number): void {
    if (this.ofRegion(other) === featureCount) return;
    this.#announced.regions.set(other, featureCount);
    this.#save();
  }

  #save(): void {
    this.#store.put(featuresKey, encoded(layout, this.#announced));
  }
}
