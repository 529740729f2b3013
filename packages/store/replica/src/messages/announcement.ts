import type { NodeId, RegionId } from '@skerry/base';
import {
  clusterVersionLayout,
  releaseText,
  currentRelease,
  type ClusterVersion,
  type Release,
} from '../state/upgrades/cluster-version.ts';
import { lineageFields, lineageOf, type EncodedLineage } from '../state/legacy/lineage.ts';
import { count, list, node, oneOf, optional, record, region, type Field } from '../state/encoding/record.ts';
import { flag, tagged } from '../state/encoding/tagged.ts';

export interface MemberRelease {
  readonly node: NodeId;
  /** Null if the member is unreachable. */
  readonly release: Release | null;
}

/**
 * The version information that a node sends to its peers, and a leader to other regions.
 */
export interface Announcement {
  readonly clusterVersion?: ClusterVersion | undefined;
  /** See `Versions.lineage`. Absent while it is unknown. */
  readonly lineage?: Release | undefined;
  /** A leader always sets this for other regions. A region of 0.8 does not let a region rejoin without it. */
  readonly hasCausalMerge?: true | undefined;
  /** Only the leader of partition 0 sends this field and the next. */
  readonly members?: readonly MemberRelease[] | undefined;
  /** The other regions that are not evicted. */
  readonly regions?: readonly RegionId[] | undefined;
}

/** The tags from 12 on belong to the notices in `peer-frame.ts`. */
const encodedLayout = tagged<Omit<Announcement, 'lineage'> & EncodedLineage>({
  clusterVersion: [1, clusterVersionLayout],
  lineage: [2, oneOf<'new' | 'upgraded'>('lineage', ['new', 'upgraded'])],
  hasCausalMerge: [3, flag],
  members: [4, list(record<MemberRelease>({ node, release: optional(count) }))],
  regions: [5, list(region)],
  laterLineage: [6, count],
});

export const announcementLayout: Field<Announcement> = {
  write: (writer, { lineage, ...rest }) => encodedLayout.write(writer, { ...rest, ...lineageFields(lineage) }),
  read(reader) {
    const { lineage, laterLineage, ...rest } = encodedLayout.read(reader);
    return lineage === undefined ? rest : { ...rest, lineage: lineageOf({ lineage, laterLineage }) };
  },
};

/** A handshake lists feature names, and fields of the form `name=value`. Every release skips those that it does not know. */
export const releaseField: string = `release=${releaseText(currentRelease)}`;

/** The features and fields that every node of this release announces in a handshake. */
export const handshakeFeatures: readonly string[] = [releaseField];

export function clusterVersionField(release: Release): string {
  return `cluster-version=${releaseText(release)}`;
}

/** The release that a peer's handshake names in this field, or 0 if it has no such field. */
export function releaseOf(words: ReadonlySet<string>, field: 'release' | 'cluster-version' = 'release'): Release {
  for (const word of words) {
    const [, name, minor] = /^([a-z-]+)=0\.(\d{1,4})$/.exec(word) ?? [];
    if (name === field) return Number(minor);
  }
  return 0;
}
