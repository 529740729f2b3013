import type { NodeId, RegionId } from '@skerry/base';
import {
  globalConditionsFeature,
  lifeField,
  nodeFeatures,
  pacingFeature,
  regionRemovedFeature,
  votersField,
  type FeaturesMessage,
  type Member,
  type MembersMessage,
  type RegionClients,
} from '@skerry/protocol';
import { releaseField, type DirectoryEntry, type NodeStatus, type RegionDirectoryEntry } from '@skerry/replica';

const fixedFeatures: readonly string[] = [...nodeFeatures.features, pacingFeature, releaseField];

/**
 * The cluster topology that is sent to clients: this region's members and partition leaders, and the client URLs of all
 * regions.
 */
export class MembersView {
  /** A new object whenever its content changes. */
  features: FeaturesMessage = { kind: 'features', features: fixedFeatures };
  isSynchronized = true;

  readonly #region: RegionId;
  #voters: readonly string[] = [];
  #life: readonly string[] = [];
  #isRegionRemoved = false;
  #hasGlobalConditions = false;
  #members: readonly Member[] = [];
  #leaders: readonly (NodeId | null)[];
  /** Null until the core has reported the regions. */
  #regions: readonly RegionClients[] | null = null;

  constructor(region: RegionId, partitionCount: number) {
    this.#region = region;
    this.#leaders = Array.from({ length: partitionCount }, () => null);
  }

  get message(): MembersMessage {
    const own = { region: this.#region, clientUrls: urlsOf(this.#members) };
    // Clients neither fail over nor return to a region without leaders.
    const leaders = this.#isRegionRemoved || !this.isSynchronized ? this.#leaders.map(() => null) : this.#leaders;
    return { kind: 'members', members: this.#members, leaders, regions: this.#regions ?? [own] };
  }

  setRegionRemoved(isRemoved: boolean): void {
    this.#isRegionRemoved = isRemoved;
    this.#updateFeatures();
  }

  setLife(life: number): void {
    this.#life = [lifeField(life)];
    this.#updateFeatures();
  }

  #updateFeatures(): void {
    const features = [
      ...fixedFeatures,
      ...this.#voters,
      ...this.#life,
      ...(this.#hasGlobalConditions ? [globalConditionsFeature] : []),
      ...(this.#isRegionRemoved ? [regionRemovedFeature] : []),
    ];
    if (features.join() !== this.features.features.join()) this.features = { kind: 'features', features };
  }

  set(entries: readonly DirectoryEntry[], { partitions }: NodeStatus): void {
    this.#members = entries.map(({ node, role, clientUrl, adminUrl }) => ({ node, role, clientUrl, adminUrl }));
    const leaders = [...this.#leaders];
    for (const { partition, leader } of partitions) leaders[partition] = leader;
    this.#leaders = leaders;
  }

  /** Omits evicted regions, so that clients do not fail over to them. */
  setRegions(entries: readonly RegionDirectoryEntry[]): void {
    const { voters, hasGlobalConditions = false } = entries.find(({ self }) => self) ?? {};
    this.#hasGlobalConditions = hasGlobalConditions;
    if (voters !== undefined) this.#voters = [votersField(voters)];
    this.#updateFeatures();
    this.#regions = entries
      .filter(({ evicted }) => !evicted)
      .map(({ region, nodes }) => ({ region, clientUrls: urlsOf(nodes) }));
  }
}

/** Omits the nodes that have not announced their URL yet. */
function urlsOf(nodes: readonly { readonly clientUrl: string }[]): string[] {
  return nodes.map(({ clientUrl }) => clientUrl).filter((url) => url !== '');
}
