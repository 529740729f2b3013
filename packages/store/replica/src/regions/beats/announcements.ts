import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { Announcement } from '../../messages/announcement.ts';
import type { Beats } from './beats.ts';
import type { LinkMessage } from '../frames/link-message.ts';

const announceEveryMs = 1_000;
/** A change is announced immediately, but at most once in this interval. */
const checkEveryMs = 20;

/** What this leader last announced to a region, and whether that region had announced itself by then. */
interface SentAnnouncement {
  readonly fingerprint: string;
  readonly isKnown: boolean;
  readonly atMs: number;
}

/**
 * Runs on a partition's leader. It announces this region's versions to the other regions.
 * A change is announced at once. The regular repetition is left to the beats, where they arrive.
 */
export class Announcements {
  readonly #replica: ReplicaContext;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #sent: Map<RegionId, SentAnnouncement> = new Map();

  constructor(replica: ReplicaContext, send: (to: RegionId, message: LinkMessage) => void) {
    this.#replica = replica;
    this.#send = send;
  }

  tick(beats: Beats): void {
    const { nodeContext, state } = this.#replica;
    if (state.header.regions.size === 0) return;
    const fingerprint = this.#fingerprint();
    let fields: Announcement | undefined;
    for (const region of state.header.regions.keys()) {
      const sent = this.#sent.get(region);
      const elapsedMs = nodeContext.now.monoMs - (sent?.atMs ?? -Infinity);
      const isChanged =
        sent?.fingerprint !== fingerprint || sent.isKnown !== (nodeContext.regionVersions.of(region) !== null);
      const isDue = elapsedMs >= announceEveryMs && !beats.isAcknowledgedBy(region);
      if (isDue || (isChanged && elapsedMs >= checkEveryMs)) this.announce(region, (fields ??= this.own()));
    }
  }

  /** The other region holds back this region's traffic until the first announcement, so one precedes the first heartbeat. */
  announce(region: RegionId, fields: Announcement = this.own()): void {
    const { regionVersions, now } = this.#replica.nodeContext;
    const isKnown = regionVersions.of(region) !== null;
    this.#sent.set(region, { fingerprint: this.#fingerprint(), isKnown, atMs: now.monoMs });
    this.#send(region, { kind: 'announcement', fields });
  }

  own(): Announcement {
    const { id, nodeContext, regionState } = this.#replica;
    const { clusterVersion, config } = regionState.header;
    const lineage = nodeContext.versions.lineageOfRegion(config.voters);
    const common = { clusterVersion, lineage, hasCausalMerge: true } as const;
    if (id !== 0) return common;
    return {
      ...common,
      members: regionState.memberReleases(),
      regions: regionState.otherRegions({ withEvicted: false }),
    };
  }

  /** Changes when the other region should not have to wait for the next regular announcement. */
  #fingerprint(): string {
    const { nodeContext, regionState } = this.#replica;
    const { clusterVersion, config } = regionState.header;
    const lineage = nodeContext.versions.lineageOfRegion(config.voters);
    return `${clusterVersion.release} ${clusterVersion.isOrdered} ${lineage}`;
  }
}
