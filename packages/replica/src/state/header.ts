import {
  ByteReader,
  ByteWriter,
  DecodeError,
  replicaId,
  type NodeId,
  type PartitionId,
  type RegionId,
  type ReplicaId,
} from '@skerry/base';
import { CausalContext, stampZero, type Stamp } from '@skerry/crdt';
import { decodeConfigState, encodeConfigState, type ConfigState } from '@skerry/raft';
import {
  bool,
  context,
  count,
  list,
  map,
  node,
  oneOf,
  optional,
  record,
  region,
  replica,
  stamp,
  text,
  wide,
} from './record.ts';
import {
  legacyTombstoneFactsLayout,
  reseedingLayout,
  type LegacyTombstoneFacts,
  type Reseeding,
} from './legacy/records.ts';
import type { OriginState } from './regions/region-log.ts';
import { positionsLayout, regionLayout, type Positions, type RegionRecord } from './regions/region-record.ts';
import { TakenAway, takenAwayLayout } from './values/taken-away.ts';
import { revisionsFeature } from './features.ts';
import { historyFactsLayout, laterFactsLayout, noHistory, type HistoryFacts } from './history/facts.ts';
import { hasKey } from './slice.ts';
import {
  clusterVersionLayout,
  currentRelease,
  initialVersion,
  isFinalized,
  releaseText,
  type ClusterVersion,
} from './cluster-version.ts';
import { voterRecordLayout, type VoterRecord } from './regions/voter-record.ts';
import { tagged } from './tagged.ts';

/** The facts of a partition's applied state that are not under a key of their own; one record, written with the data. */
export interface StateHeader {
  /** Index and term of the last entry that the state contains. */
  applied: number;
  term: number;
  /** The group's members as of `applied`. */
  config: ConfigState;
  /** Largest cluster time seen in an entry. */
  clusterMs: number;
  /** Above every stamp in the state. */
  clock: Stamp;
  /** Dots that were promoted; each takes effect once. */
  context: CausalContext;
  /** Last stamp that was clamped, by replica: keeps a node's own writes in order. */
  clampFloors: Map<ReplicaId, Stamp>;
  /** Sessions born before this and not known were forgotten: nobody knows what they did. */
  sessionHorizonMs: number;
  sessionQuorumlessHorizonMs: number;
  /** Receipts and conflicts are numbered from `first` to `next - 1`. */
  receipts: { first: number; next: number };
  conflicts: { first: number; next: number };
  /** The feed has all changes of entries from here on. */
  feedFirst: number;
  /** The incarnation under which each node was taken into this group. */
  admitted: Map<NodeId, ReplicaId>;
  /** Names this region's log of this partition; drawn from the first entry. 0: nothing was written yet. */
  origin: ReplicaId;
  /** Consistent writes take their dots from `origin`: the last one. */
  lastDot: number;
  /** The logs of all origins, the own one included. */
  origins: Map<ReplicaId, OriginState>;
  /** The other regions. */
  regions: Map<RegionId, RegionRecord>;
  /** In which region a replica or origin writes, as far as is known. */
  replicaRegions: Map<ReplicaId, RegionId>;
  /** The highest stamp of a tombstone that was dropped. */
  collected: Stamp;
  /** A re-seeding that 0.1 began and did not finish (see `legacy/`), or null. */
  reseeding: Reseeding | null;
  /** The last eviction after which it was re-seeded. */
  reseededFor: Stamp;
  /** What writes that are applied have taken away, and `context` does not hold. */
  takenAway: TakenAway;
  /** Counts the tombstones that came by state exchange. */
  exchangedTombstones: number;
  /** See `legacy/tombstones.ts`. */
  legacyTombstones: LegacyTombstoneFacts;
  /** Those in use here (see `features.ts`). */
  features: ReadonlySet<string>;
  split: SplitFacts;
  readonly history: HistoryFacts;
  clusterVersion: ClusterVersion;
  /** Only in partition 0 of a finalized cluster. */
  voters?: VoterRecord | undefined;
  /** The last revision before `history.restoredRevision`. Absent: it is `restoreGap` lower. */
  revisionBeforeRestore?: number | undefined;
  /** Only in a finalized partition, as is the next field. */
  ahead?: MergedAhead | undefined;
  /** The regions that this state must be compared with, each with the Raft index of the request (`regions/uncompared.ts`). */
  uncompared?: ReadonlyMap<RegionId, number> | undefined;
  /** The Raft term that `lastDot` belongs to (`regions/skipped-dots.ts`). Only in a finalized partition that knows other regions. */
  dotTerm?: number | undefined;
}

/** Anti-entropy has merged values that the state's own log positions may not cover yet (I13). */
interface MergedAhead {
  /** The positions of the states that the values came from. */
  readonly positions: Positions;
  /** The Raft index of the last such merge. */
  readonly index: number;
}

/**
 * - copies: each holder copies the half that is to go.
 * - closes: no transaction over several partitions is prepared any more; those that are have to end.
 * - due: the entry at `applied` has split it. No further one is applied before the halves are apart.
 */
const splitStages = ['none', 'copies', 'closes', 'due'] as const;

interface Cut {
  readonly modulus: number;
  readonly index: number;
  readonly term: number;
}

export interface SplitFacts {
  /** Of the partition's slice (see `slice.ts`); 0: it never began to split. */
  readonly modulus: number;
  readonly stage: (typeof splitStages)[number];
  /** Of partition 0: the region is to have so many partitions; 0: nobody has asked for more. */
  readonly wanted: number;
  /** The entries at which slices split that this one comes of. */
  readonly cuts: readonly Cut[];
  /** Of a root: counts the leases that were granted and revoked, for the rest of its family. */
  readonly leaseOrder: number;
}

const neverSplit: SplitFacts = { modulus: 0, stage: 'none', wanted: 0, cuts: [], leaseOrder: 0 };
const splitLayout = record<SplitFacts>({
  modulus: count,
  stage: oneOf('stage of a split', splitStages),
  wanted: count,
  cuts: list(record<Cut>({ modulus: count, index: count, term: count })),
  leaseOrder: count,
});

export function emptyHeader(config: ConfigState, applied: number, term: number): StateHeader {
  return {
    applied,
    term,
    config,
    clusterMs: 0,
    clock: stampZero,
    context: CausalContext.empty(),
    clampFloors: new Map(),
    sessionHorizonMs: 0,
    sessionQuorumlessHorizonMs: 0,
    receipts: { first: 0, next: 0 },
    conflicts: { first: 0, next: 0 },
    feedFirst: applied + 1,
    admitted: new Map(),
    origin: replicaId(0),
    lastDot: 0,
    origins: new Map(),
    regions: new Map(),
    replicaRegions: new Map(),
    collected: stampZero,
    reseeding: null,
    reseededFor: stampZero,
    takenAway: TakenAway.empty(),
    exchangedTombstones: 0,
    legacyTombstones: { count: 0, floor: stampZero },
    features: new Set(),
    split: neverSplit,
    history: noHistory(),
    clusterVersion: initialVersion,
  };
}

type TaggedFields = Pick<
  StateHeader,
  'clusterVersion' | 'voters' | 'revisionBeforeRestore' | 'ahead' | 'uncompared' | 'dotTerm'
>;

const taggedFields = tagged<TaggedFields>({
  clusterVersion: [1, clusterVersionLayout],
  voters: [2, voterRecordLayout],
  ahead: [8, record<MergedAhead>({ positions: positionsLayout, index: count })],
  uncompared: [9, map(region, count)],
  revisionBeforeRestore: [6, count],
  dotTerm: [10, count],
});

const range = record<{ first: number; next: number }>({ first: count, next: count });

const layout = record<Omit<StateHeader, 'features' | 'split' | 'history' | keyof TaggedFields>>({
  applied: count,
  term: count,
  config: { write: encodeConfigState, read: decodeConfigState },
  clusterMs: wide,
  clock: stamp,
  context,
  clampFloors: map(replica, stamp),
  sessionHorizonMs: wide,
  sessionQuorumlessHorizonMs: wide,
  receipts: range,
  conflicts: range,
  feedFirst: count,
  admitted: map(node, replica),
  origin: replica,
  lastDot: count,
  origins: map(
    replica,
    record<OriginState>({
      region,
      applied: count,
      first: count,
      bytes: count,
      offered: count,
      ended: bool,
      endedAt: optional(positionsLayout),
    }),
  ),
  regions: {
    write: (w, regions) => list(regionLayout).write(w, [...regions.values()]),
    read: (r) =>
      new Map(
        list(regionLayout)
          .read(r)
          .map((one) => [one.region, one] as const),
      ),
  },
  replicaRegions: map(replica, region),
  collected: stamp,
  exchangedTombstones: count,
  reseeding: optional(reseedingLayout),
  reseededFor: stamp,
  takenAway: takenAwayLayout,
  legacyTombstones: legacyTombstoneFactsLayout,
});

const version = 5;
/** The features in use follow the other fields. A header without features keeps the format of 0.1. */
const versionWithFeatures = 6;
/** Adds `laterFactsLayout`. Only a header with history has this version. */
const versionWithLaterFacts = 7;
/** Ends with tagged fields, so it needs no successor. Only a finalized partition has this version. */
const versionWithTags = 8;
const featureList = list(text);

function versionOf({ features, clusterVersion }: StateHeader): number {
  if (isFinalized(clusterVersion)) return versionWithTags;
  if (features.has(revisionsFeature)) return versionWithLaterFacts;
  return features.size === 0 ? version : versionWithFeatures;
}

export function encodeHeader(header: StateHeader): Uint8Array {
  const writer = new ByteWriter(256);
  const { features } = header;
  const format = versionOf(header);
  layout.write(writer.u8(format), header);
  if (format >= versionWithFeatures) featureList.write(writer, [...features]);
  if (features.has('split')) splitLayout.write(writer, header.split);
  if (features.has(revisionsFeature)) {
    historyFactsLayout.write(writer, header.history);
    laterFactsLayout.write(writer, header.history);
  }
  if (format === versionWithTags) taggedFields.write(writer, header);
  return writer.finish();
}

export function decodeHeader(bytes: Uint8Array): StateHeader {
  const reader = new ByteReader(bytes.slice());
  const found = reader.u8();
  if (found < version || found > versionWithTags) throw new DecodeError(`unsupported state header version ${found}`);
  const header = layout.read(reader);
  const features = new Set(found === version ? [] : featureList.read(reader));
  const split = features.has('split') ? splitLayout.read(reader) : neverSplit;
  const hasHistory = features.has(revisionsFeature);
  const history = hasHistory ? historyFactsLayout.read(reader) : {};
  const later = hasHistory && found >= versionWithLaterFacts ? laterFactsLayout.read(reader) : {};
  const { clusterVersion = initialVersion, ...fields } = found === versionWithTags ? taggedFields.read(reader) : {};
  reader.end();
  if (clusterVersion.release > currentRelease)
    throw new DecodeError(
      `the data has the cluster version ${releaseText(clusterVersion.release)}: start that release`,
    );
  return { ...header, ...fields, clusterVersion, features, split, history: { ...noHistory(), ...history, ...later } };
}

/** The keys of a partition in this state. */
export function ownerOf(partition: PartitionId, { split: { modulus } }: StateHeader): (key: string) => boolean {
  const slice = { id: partition, modulus };
  return modulus === 0 ? () => true : (key) => hasKey(slice, key);
}
