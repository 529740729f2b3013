import type { RegionId } from '@skerry/base';
import type { StateHeader } from '../state/header.ts';
import type { HistoryMeta } from '../state/history/meta.ts';
import type { RegionRecord } from '../state/regions/region-record.ts';
import type { NodeContext } from '../node/node-context.ts';
import { DiskDoubts, type DoubtedReplica } from './integrity/disk-doubts.ts';
import { HashExchange, type HashedReplica } from './integrity/hash-exchange.ts';
import { RegionTime, type TimedReplica } from './region-time.ts';
import type { MemberRelease } from '../messages/announcement.ts';

/** The state of the whole region, as this node has applied it. Partition 0 records it, and the other partitions follow. */
export class RegionState {
  readonly time: RegionTime;
  readonly hashes: HashExchange;
  readonly doubts: DiskDoubts;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly TimedReplica[];

  /** `partitions` is the node's own list, which changes as they are opened, split and replaced. */
  constructor(nodeContext: NodeContext, replicas: readonly (TimedReplica & HashedReplica & DoubtedReplica)[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.hashes = new HashExchange(nodeContext, replicas);
    this.doubts = new DiskDoubts(nodeContext, replicas);
    this.time = new RegionTime(nodeContext, replicas, this.hashes);
  }

  /** The header of partition 0. */
  get header(): Readonly<StateHeader> {
    return (this.#replicas[0] as TimedReplica).state.header;
  }

  /** The other regions. */
  get regions(): ReadonlyMap<RegionId, RegionRecord> {
    return this.header.regions;
  }

  /** The other regions that the settings name. A removal overrides the settings for good, because they have the old addresses. */
  configuredRegions(): NodeContext['options']['regions'] {
    const { region: own, regions } = this.#nodeContext.options;
    return regions.filter(({ region }) => region !== own && this.header.removals?.has(region) !== true);
  }

  /** A region's addresses from `region add` and from the settings, which may have changed since the region was recorded. */
  urlsOf(region: RegionId): readonly string[] {
    const configured = this.configuredRegions().find((one) => one.region === region)?.urls ?? [];
    return [...new Set([...(this.regions.get(region)?.urls ?? []), ...configured])];
  }

  /** The names of the other regions, including those that are configured and not recorded yet. */
  otherRegions({ withEvicted }: { readonly withEvicted: boolean }): RegionId[] {
    const all = new Set([...this.regions.keys(), ...this.configuredRegions().map(({ region }) => region)]);
    return [...all].filter((region) => withEvicted || this.regions.get(region)?.evicted !== true);
  }

  /** The region's members with their releases. A new region has only its voters, until it has recorded them. */
  memberReleases(): MemberRelease[] {
    const { state } = this.#replicas[0] as TimedReplica;
    const { options, versions } = this.#nodeContext;
    const names = new Set([...state.members.all().map(({ node }) => node), ...state.header.config.voters]);
    return Array.from(names, (node) => {
      const isReachable = node === options.node || this.#nodeContext.canReach(node);
      return { node, release: isReachable ? versions.releaseOf(node) : null };
    });
  }

  get history(): Readonly<Pick<HistoryMeta, 'generation' | 'isEnabled'>> {
    return this.header.history;
  }

  /** True if history is enabled, or the leaders of this new region are about to enable it. */
  get wantsHistory(): boolean {
    const { generation, isEnabled } = this.history;
    return generation > 0 ? isEnabled : this.#nodeContext.historyDefault.wantsHistory;
  }
}
