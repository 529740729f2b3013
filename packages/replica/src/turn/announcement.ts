import type { NodeId, RegionId } from '@skerry/base';
import {
  clusterVersionLayout,
  previousRelease,
  releaseText,
  currentRelease,
  type ClusterVersion,
  type Release,
} from '../state/cluster-version.ts';
import { features } from '../state/features.ts';
import { count, list, node, oneOf, optional, record, region, type Field } from '../state/record.ts';
import { flag, tagged } from '../state/tagged.ts';

/** Whether this release created a region (`new`), or the region belongs to a cluster that has run an earlier release (`upgraded`). */
export type Lineage = 'new' | 'upgraded';

export interface MemberRelease {
  readonly node: NodeId;
  /** Null if the member is unreachable. */
  readonly release: Release | null;
}

/**
 * The version information that a node sends to its peers, and a leader to other regions. Only nodes of 0.4 or later
 * receive it.
 */
export interface Announcement {
  readonly clusterVersion?: ClusterVersion | undefined;
  /** Absent while it is unknown. */
  readonly lineage?: Lineage | undefined;
  readonly hasCausalMerge?: true | undefined;
  /** Only the leader of partition 0 sends this field and the next. */
  readonly members?: readonly MemberRelease[] | undefined;
  /** The other regions that are not evicted. */
  readonly regions?: readonly RegionId[] | undefined;
  /**
   * Sent by a node to the leader of partition 0. Names an unknown region that remembers an earlier incarnation of their
   * region.
   */
  readonly rememberedBy?: RegionId | undefined;
}

export const announcementLayout: Field<Announcement> = tagged<Announcement>({
  clusterVersion: [1, clusterVersionLayout],
  lineage: [2, oneOf<Lineage>('lineage', ['new', 'upgraded'])],
  hasCausalMerge: [3, flag],
  members: [4, list(record<MemberRelease>({ node, release: optional(count) }))],
  regions: [5, list(region)],
  rememberedBy: [12, region],
});

/** A handshake lists feature names, and fields of the form `name=value`. Every release skips those that it does not know. */
export const releaseField: string = `release=${releaseText(currentRelease)}`;

/** The features and fields that every node of this release announces in a handshake. */
export const handshakeFeatures: readonly string[] = [...features, releaseField];

/** Derives a peer's release from its handshake. */
export function releaseOf(words: ReadonlySet<string>): Release {
  for (const word of words) {
    const minor = /^release=0\.(\d{1,4})$/.exec(word)?.[1];
    if (minor !== undefined) return Number(minor);
  }
  return features.every((name) => words.has(name)) ? previousRelease : previousRelease - 1;
}
