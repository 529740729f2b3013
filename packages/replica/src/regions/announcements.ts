import type { RegionId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { isAtLeast } from '../state/cluster-version.ts';
import { usesCausalMerge } from '../state/features.ts';
import { featuresPull, readsAnnouncements } from '../state/legacy/features-log.ts';
import type { Announcement } from '../turn/announcement.ts';
import type { LinkMessage } from './link-message.ts';

const announceEveryMs = 1_000;
/** A change is announced immediately, but at most once in this interval. */
const checkEveryMs = 20;

export type AnnouncementMessage = Extract<LinkMessage, { kind: 'announcement' | 'pull' }>;

/**
 * Runs on a partition's leader. It announces this region's versions to the other regions, and passes theirs on to all
 * nodes of this region.
 */
export class Announcements {
  readonly #partition: PartitionCore;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  /** Regions that have announced that they use causal-context merge. */
  readonly #causalMergeRegions: Set<RegionId> = new Set();
  /** By region: the state of what this leader last announced there, and when. */
  readonly #sent: Map<RegionId, { readonly state: string; readonly atMs: number }> = new Map();

  constructor(partition: PartitionCore, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#send = send;
  }

  usesCausalMerge(region: RegionId): boolean {
    return this.#causalMergeRegions.has(region);
  }

  receive(from: RegionId, message: AnnouncementMessage): void {
    const { regionVersions, now } = this.#partition.turn;
    // Version 0.3 has no `announcement`, and encodes its features in a special `pull`, where `again` means
    // causal-context merge.
    if (message.kind === 'announcement') regionVersions.recordAnnouncement(from, message.fields, now.monoMs);
    else regionVersions.recordFeatures(from, { isCurrent: readsAnnouncements(message.from), atMs: now.monoMs });
    if (message.kind === 'announcement' ? message.fields.hasCausalMerge : message.again)
      this.#causalMergeRegions.add(from);
  }

  tick(): void {
    const { turn, state } = this.#partition;
    for (const region of state.header.regions.keys()) {
      const sent = this.#sent.get(region);
      const elapsedMs = turn.now.monoMs - (sent?.atMs ?? -Infinity);
      if (elapsedMs >= announceEveryMs || (elapsedMs >= checkEveryMs && sent?.state !== this.#fingerprintFor(region)))
        this.announce(region);
    }
  }

  /** The other region holds back this region's traffic until the first announcement, so one precedes the first heartbeat. */
  announce(region: RegionId): void {
    const { turn, state, regionState } = this.#partition;
    this.#sent.set(region, { state: this.#fingerprintFor(region), atMs: turn.now.monoMs });
    const other = turn.regionVersions.of(region);
    const isFinal = isAtLeast(regionState.header.clusterVersion, 4);
    const isCurrent = other?.roster?.members.every(({ release }) => (release ?? 0) >= 4) === true;
    if (isFinal || other?.readsAnnouncements === true)
      this.#send(region, { kind: 'announcement', fields: this.#ownAnnouncement() });
    if (!isFinal && !isCurrent) this.#send(region, featuresPull(usesCausalMerge(state.header)));
  }

  #ownAnnouncement(): Announcement {
    const { id, turn, state, regionState } = this.#partition;
    const { clusterVersion, config } = regionState.header;
    const lineage = turn.versions.lineageOfRegion(config.voters);
    const common = { clusterVersion, lineage, hasCausalMerge: usesCausalMerge(state.header) || undefined };
    if (id !== 0) return common;
    return {
      ...common,
      members: regionState.memberReleases(),
      regions: regionState.otherRegions({ withEvicted: false }),
    };
  }

  /** Changes when the other region should not have to wait for the next regular announcement. */
  #fingerprintFor(region: RegionId): string {
    const { turn, regionState } = this.#partition;
    const { clusterVersion, config } = regionState.header;
    const other = turn.regionVersions.of(region);
    const lineage = turn.versions.lineageOfRegion(config.voters);
    return `${clusterVersion.release} ${clusterVersion.isOrdered} ${lineage} ${other?.readsAnnouncements}`;
  }
}
