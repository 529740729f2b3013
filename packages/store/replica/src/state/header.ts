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
  uint48,
} from './encoding/record.ts';
import {
  legacyTombstoneFactsLayout,
  reseedingLayout,
  type LegacyTombstoneFacts,
  type Reseeding,
} from './legacy/records.ts';
import { originsLayout, type OriginState } from './regions/region-log.ts';
import type { Removals, RemovedLivesByName, RetiredLogs } from './regions/departure-records.ts';
import { positionsLayout, regionLayout, type Positions, type RegionRecord } from './regions/region-record.ts';
import { restartsLayout, unmergedLayout, type Restarts, type Unmerged } from './regions/restart-record.ts';
import { UnseenRemovals, unseenRemovalsLayout } from './values/unseen-removals.ts';
import { revisionsFeature } from './upgrades/features.ts';
import { historyMetaLayout, extendedMetaLayout, emptyHistoryMeta, type HistoryMeta } from './history/meta.ts';
import { hasKey } from './splits/slice.ts';
import {
  clusterVersionLayout,
  currentRelease,
  initialVersion,
  releaseText,
  type ClusterVersion,
} from './upgrades/cluster-version.ts';
import { hasRule } from './legacy/replay-rules.ts';
import type { RegionRoles } from './regions/region-roles.ts';
import { voterRecordLayout, type VoterRecord } from './regions/voter-record.ts';
import { tagged } from './encoding/tagged.ts';

/** The metadata of a partition's applied state. It is stored atomically with the data (`stored-header.ts`). */
export interface StateHeader {
  /** Index and term of the last entry that the state contains. */
  applied: number;
  term: number;
  /** The group's members as of `applied`. */
  config: ConfigState;
  /** The highest cluster time of any applied entry. */
  clusterMs: number;
  /** An upper bound of all timestamps in the state. */
  clock: Stamp;
  /** The dots (write IDs) of the writes that have been committed here, so that each takes effect once. */
  context: CausalContext;
  /** The last clamped timestamp of each writer, which keeps that writer's writes in order (see `clampStamp`). */
  clampFloors: Map<ReplicaId, Stamp>;
  /**
   * The retry record of a client ID from before this cluster time may have expired, so its writes cannot be
   * deduplicated.
   */
  retryHorizonMs: number;
  /** The same for quorum-less writes, whose retry records are kept longer. */
  quorumlessRetryHorizonMs: number;
  /** Receipts and conflicts are numbered from `first` to `next - 1`. */
  receipts: { first: number; next: number };
  conflicts: { first: number; next: number };
  /** The change feed is complete from this Raft index on. */
  feedFirst: number;
  /** The incarnation with which each node was admitted to this group. */
  admitted: Map<NodeId, ReplicaId>;
  /** The ID of this region's log for this partition, derived from the first entry; 0 until the first write. */
  origin: ReplicaId;
  /** The sequence of the last dot issued to a consistent write. Such dots have `writer` as their writer ID. */
  lastDot: number;
  /** The state of each region log, including this region's own. */
  origins: Map<ReplicaId, OriginState>;
  /** The other regions. */
  regions: Map<RegionId, RegionRecord>;
  /** The region of each known writer ID or origin. */
  replicaRegions: Map<ReplicaId, RegionId>;
  /** The highest timestamp of a collected tombstone. */
  collected: Stamp;
  /** A re-seeding that 0.1 began and did not finish (see `legacy/`), or null. */
  reseeding: Reseeding | null;
  /** The time of the last eviction after which the partition was re-seeded. */
  reseededFor: Stamp;
  /** The writes that applied operations have removed, but that have not arrived here and so are not in `context`. */
  takenAway: UnseenRemovals;
  /** The number of tombstones received through anti-entropy. */
  exchangedTombstones: number;
  /** See `legacy/tombstones.ts`. */
  legacyTombstones: LegacyTombstoneFacts;
  /** The features that this state uses (see `state/upgrades/features.ts`). */
  features: ReadonlySet<string>;
  split: SplitState;
  readonly history: HistoryMeta;
  clusterVersion: ClusterVersion;
  /** Only in partition 0 from cluster version 0.4. */
  voters?: VoterRecord | undefined;
  /** Only from cluster version 0.5, and used only in partition 0. It is stored in the directory. */
  roles?: RegionRoles | undefined;
  /** The last revision before `history.restoredRevision`. Absent: it is `restoreGap` lower. */
  revisionBeforeRestore?: number | undefined;
  /** Only from cluster version 0.4, as is the next field. */
  ahead?: MergedAhead | undefined;
  /** The regions that this state must be compared with, each with the Raft index of the request (`regions/uncompared.ts`). */
  uncompared?: ReadonlyMap<RegionId, number> | undefined;
  /** The Raft term that `lastDot` belongs to (`state/regions/own-log.ts`). Only from cluster version 0.4, in a partition that knows other regions. */
  dotTerm?: number | undefined;
  /**
   * The position in each log that every active region has reported under its current log. Only from cluster version 0.5,
   * where the reports in `regions` cover only this region's own log.
   */
  stable?: Positions | undefined;
  /** For each lost log, its first entry that went to the conflict ledger instead of being applied. Only from cluster version 0.6. */
  discardedFrom?: Positions | undefined;
  /** Only from cluster version 0.9, as are the next four fields (`regions/restarts.ts`). */
  blindTombstones?: BlindTombstones | undefined;
  /** The writer ID of `lastDot`. Absent: it is `origin`. */
  writer?: ReplicaId | undefined;
  restarts?: Restarts | undefined;
  unmerged?: Unmerged | undefined;
  /** The wall time at which this region last learned that it had started from older disks. */
  setBackAtMs?: number | undefined;
  /** From an eviction until its records are dropped (`values/retained-deletes.ts`). Only from cluster version 0.9. */
  retainedDeletes?: DeleteRetention | undefined;
  /** Absent until the partition stores its first deadline. */
  expiry?: ExpiryState | undefined;
  /** The region names that were ever removed. Only from cluster version 0.5, as is the next field. The directory record stores both. */
  removals?: Removals | undefined;
  retired?: RetiredLogs | undefined;
  /** Only in partition 0 from cluster version 0.6. It is stored in the directory. */
  removedLives?: RemovedLivesByName | undefined;
}

/** Counts the tombstones for absent keys since all regions last had every one of them (`regions/remove-remote.ts`). */
interface BlindTombstones {
  readonly count: number;
  /** The log entry of the last one. */
  readonly origin: ReplicaId;
  readonly sequence: number;
}

interface DeleteRetention {
  /** The timestamp of the latest eviction. */
  readonly evictedAt: Stamp;
  /** The partition's clock when it learned of that eviction. */
  readonly writtenUpTo: Stamp;
  /** The cluster time and the log positions since which no region is evicted, or null while one is. */
  readonly until: { readonly clusterMs: number; readonly positions: Positions } | null;
}

const deleteRetentionLayout = record<DeleteRetention>({
  evictedAt: stamp,
  writtenUpTo: stamp,
  until: optional(record<NonNullable<DeleteRetention['until']>>({ clusterMs: uint48, positions: positionsLayout })),
});

interface ExpiryState {
  /** The time that decides which values have expired: the highest wall time of any entry since the last correction. */
  readonly timeMs: number;
  /** After a correction, the place in the index of hidden values at which the search for returning ones continues. */
  readonly returnFrom: string | null;
}

/** Anti-entropy has merged values that the state's own log positions may not cover yet (I13). */
interface MergedAhead {
  /** The positions of the states that the values came from. */
  readonly positions: Positions;
  /** The Raft index of the last such merge. */
  readonly index: number;
}

/**
 * The stages of a partition split:
 * - `copies`: each replica copies the departing half.
 * - `closes`: no new cross-partition transactions are prepared, and the prepared ones must finish.
 * - `due`: the entry at `applied` splits the partition. No later entry is applied until the halves are separated.
 */
const splitStages = ['none', 'copies', 'closes', 'due'] as const;

/** The log entry at which the partition with this modulus split. */
interface SplitPoint {
  readonly modulus: number;
  readonly index: number;
  readonly term: number;
}

/** The partition's past splits, and the progress of the current one. */
export interface SplitState {
  /** The modulus of the partition's hash range (see `state/splits/slice.ts`); 0 if it has never begun to split. */
  readonly modulus: number;
  readonly stage: (typeof splitStages)[number];
  /** Only in partition 0: the requested number of partitions for the region; 0 if no split was requested. */
  readonly wanted: number;
  /** The splits that produced this hash range, oldest first. */
  readonly cuts: readonly SplitPoint[];
  /** Only in an initial partition: counts lease grants and revocations, so that its descendants can order them. */
  readonly leaseOrder: number;
}

const neverSplit: SplitState = { modulus: 0, stage: 'none', wanted: 0, cuts: [], leaseOrder: 0 };
const splitLayout = record<SplitState>({
  modulus: count,
  stage: oneOf('stage of a split', splitStages),
  wanted: count,
  cuts: list(record<SplitPoint>({ modulus: count, index: count, term: count })),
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
    retryHorizonMs: 0,
    quorumlessRetryHorizonMs: 0,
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
    takenAway: UnseenRemovals.empty(),
    exchangedTombstones: 0,
    legacyTombstones: { count: 0, floor: stampZero },
    features: new Set(),
    split: neverSplit,
    history: emptyHistoryMeta(),
    clusterVersion: initialVersion,
  };
}

type TaggedFields = Pick<
  StateHeader,
  | 'clusterVersion'
  | 'voters'
  | 'revisionBeforeRestore'
  | 'ahead'
  | 'uncompared'
  | 'dotTerm'
  | 'stable'
  | 'discardedFrom'
  | 'expiry'
  | 'blindTombstones'
  | 'writer'
  | 'restarts'
  | 'unmerged'
  | 'setBackAtMs'
  | 'retainedDeletes'
>;

const taggedFields = tagged<TaggedFields>({
  clusterVersion: [1, clusterVersionLayout],
  voters: [2, voterRecordLayout],
  ahead: [8, record<MergedAhead>({ positions: positionsLayout, index: count })],
  uncompared: [9, map(region, count)],
  revisionBeforeRestore: [6, count],
  dotTerm: [10, count],
  stable: [15, positionsLayout],
  discardedFrom: [16, positionsLayout],
  expiry: [17, record<ExpiryState>({ timeMs: uint48, returnFrom: optional(text) })],
  blindTombstones: [24, record<BlindTombstones>({ count, origin: replica, sequence: count })],
  writer: [60, replica],
  restarts: [61, restartsLayout],
  unmerged: [62, unmergedLayout],
  setBackAtMs: [63, uint48],
  retainedDeletes: [80, deleteRetentionLayout],
});

const range = record<{ first: number; next: number }>({ first: count, next: count });

const layout = record<
  Omit<
    StateHeader,
    'features' | 'split' | 'history' | 'removals' | 'removedLives' | 'retired' | 'roles' | keyof TaggedFields
  >
>({
  applied: count,
  term: count,
  config: { write: encodeConfigState, read: decodeConfigState },
  clusterMs: uint48,
  clock: stamp,
  context,
  clampFloors: map(replica, stamp),
  retryHorizonMs: uint48,
  quorumlessRetryHorizonMs: uint48,
  receipts: range,
  conflicts: range,
  feedFirst: count,
  admitted: map(node, replica),
  origin: replica,
  lastDot: count,
  origins: originsLayout,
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
  takenAway: unseenRemovalsLayout,
  legacyTombstones: legacyTombstoneFactsLayout,
});

const baseVersion = 5;
/** The features in use follow the other fields. A header without features keeps the format of 0.1. */
const versionWithFeatures = 6;
/** Adds `extendedMetaLayout`. Only a header with history has this version. */
const versionWithLaterFacts = 7;
/** Ends with tagged fields, so it needs no successor. Used from cluster version 0.4. */
const versionWithTags = 8;
const featureList = list(text);

function headerVersionOf({ features, clusterVersion, expiry }: StateHeader): number {
  // A new region can receive a deadline just before it commits the cluster's version.
  if (hasRule(clusterVersion, 'taggedRecords') || expiry !== undefined) return versionWithTags;
  if (features.has(revisionsFeature)) return versionWithLaterFacts;
  return features.size === 0 ? baseVersion : versionWithFeatures;
}

export function encodeHeader(header: StateHeader): Uint8Array {
  const writer = new ByteWriter(256);
  const { features } = header;
  const format = headerVersionOf(header);
  layout.write(writer.u8(format), header);
  if (format >= versionWithFeatures) featureList.write(writer, [...features]);
  if (features.has('split')) splitLayout.write(writer, header.split);
  if (features.has(revisionsFeature)) {
    historyMetaLayout.write(writer, header.history);
    extendedMetaLayout.write(writer, header.history);
  }
  if (format === versionWithTags) taggedFields.write(writer, header);
  return writer.finish();
}

export function decodeHeader(bytes: Uint8Array): StateHeader {
  const reader = new ByteReader(bytes.slice());
  const found = reader.u8();
  if (found < baseVersion || found > versionWithTags)
    throw new DecodeError(`unsupported state header version ${found}`);
  const header = layout.read(reader);
  const features = new Set(found === baseVersion ? [] : featureList.read(reader));
  const split = features.has('split') ? splitLayout.read(reader) : neverSplit;
  const hasHistory = features.has(revisionsFeature);
  const history = hasHistory ? historyMetaLayout.read(reader) : {};
  const later = hasHistory && found >= versionWithLaterFacts ? extendedMetaLayout.read(reader) : {};
  const { clusterVersion = initialVersion, ...fields } = found === versionWithTags ? taggedFields.read(reader) : {};
  reader.end();
  if (clusterVersion.release > currentRelease)
    throw new DecodeError(
      `the data has the cluster version ${releaseText(clusterVersion.release)}: start that release`,
    );
  return {
    ...header,
    ...fields,
    clusterVersion,
    features,
    split,
    history: { ...emptyHistoryMeta(), ...history, ...later },
  };
}

/** Returns a predicate that tests whether a key belongs to the partition with this header. */
export function keyFilterOf(partition: PartitionId, { split: { modulus } }: StateHeader): (key: string) => boolean {
  const slice = { id: partition, modulus };
  return modulus === 0 ? () => true : (key) => hasKey(slice, key);
}
