import type { NodeId, RegionId } from '@skerry/base';
import {
  clusterVersionLayout,
  releaseText,
  currentRelease,
  unversionedRelease,
  type ClusterVersion,
  type Release,
} from '../state/cluster-version.ts';
import { features } from '../state/features.ts';
import { count, list, node, oneOf, optional, record, region, type Field } from '../state/record.ts';
import { flag, tagged } from '../state/tagged.ts';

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
  /** A leader always sets this for other regions. Releases up to 0.7 do not let a region rejoin without it. */
  readonly hasCausalMerge?: true | undefined;
  /** Only the leader of partition 0 sends this field and the next. */
  readonly members?: readonly MemberRelease[] | undefined;
  /** The other regions that are not evicted. */
  readonly regions?: readonly RegionId[] | undefined;
}

/** The encoding dates from 0.4, which had two lineages: `upgraded` is 0.3, and `new` is 0.4 unless `laterLineage` names a later release. */
interface EncodedAnnouncement extends Omit<Announcement, 'lineage'> {
  readonly lineage?: 'new' | 'upgraded' | undefined;
  readonly laterLineage?: Release | undefined;
}

/** The tags from 12 on belong to the notices in `peer-frame.ts`. */
const encodedLayout = tagged<EncodedAnnouncement>({
  clusterVersion: [1, clusterVersionLayout],
  lineage: [2, oneOf<'new' | 'upgraded'>('lineage', ['new', 'upgraded'])],
  hasCausalMerge: [3, flag],
  members: [4, list(record<MemberRelease>({ node, release: optional(count) }))],
  regions: [5, list(region)],
  laterLineage: [6, count],
});

export const announcementLayout: Field<Announcement> = {
  write(writer, { lineage, ...rest }) {
    if (lineage === undefined) return encodedLayout.write(writer, rest);
    const laterLineage = lineage > 4 ? lineage : undefined;
    return encodedLayout.write(writer, { ...rest, lineage: lineage < 4 ? 'upgraded' : 'new', laterLineage });
  },
  read(reader) {
    const { lineage, laterLineage = 4, ...rest } = encodedLayout.read(reader);
    return lineage === undefined ? rest : { ...rest, lineage: lineage === 'new' ? laterLineage : unversionedRelease };
  },
};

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
  return features.every((name) => words.has(name)) ? unversionedRelease : 2;
}
