import type { RegionId, ReplicaId } from '@skerry/base';
import type { Digest, Stamp } from '@skerry/crdt';
import type { RegionDirectoryEntry } from '../../ports/link.ts';
import {
  bool,
  count,
  list,
  map,
  optional,
  record,
  region,
  replica,
  stamp,
  text,
  uint32,
  uint48,
  type Field,
  type Fields,
} from '../../state/encoding/record.ts';
import { positionListLayout, type OriginPosition } from '../../state/regions/region-log.ts';
import { nodesLayout } from '../../state/regions/region-record.ts';
import type { Removals, RemovedLivesByName } from '../../state/regions/departure-records.ts';
import { removalsLayout } from '../../state/regions/removals.ts';
import { removedLivesByNameLayout } from '../../state/regions/removed-lives.ts';
import { regionRolesLayout, type RegionRoles } from '../../state/regions/region-roles.ts';
import { restartsLayout, type Restarts } from '../../state/regions/restart-record.ts';
import { voterRecordLayout, type VoterRecord } from '../../state/regions/voter-record.ts';
import { tagged, type Tags } from '../../state/encoding/tagged.ts';
import { admittedLivesLayout, type AdmittedLife } from '../../messages/admitted-life.ts';
import { announcementLayout, type Announcement } from '../../messages/announcement.ts';
import type { SlowLinks } from '../../node/traffic/region-liveness.ts';

/** The sender's record of a region, as carried in its heartbeats. */
export interface ReportedRegion {
  readonly region: RegionId;
  readonly urls: readonly string[];
  readonly evicted: boolean;
  readonly changedAt: Stamp;
}

/** The sender's retired logs. Its positions omit them, except for those in `logs`. */
export interface RetiredReport {
  readonly checksum: number;
  readonly logs: readonly ReplicaId[];
}

/** The IDs of the other regions' unconfirmed restarts that the sender has checked against its own copies of their logs. */
export interface RestartVerdicts {
  readonly confirmed: readonly ReplicaId[];
  readonly forked: readonly ReplicaId[];
}

/** What a partition's leader reports to all regions, apart from its positions. An item is sent whole whenever it changes. */
export interface BeatItems {
  /** The sender's own log. */
  readonly origin?: ReplicaId | undefined;
  /** The digest of the sender's state at its positions. */
  readonly digest?: Digest | undefined;
  /** The hash of the bytes of that state's values. Absent until the sender has scrubbed them. */
  readonly payloads?: number | undefined;
  readonly announcement?: Announcement | undefined;
  readonly retired?: RetiredReport | undefined;
  /** The logs whose next entry is on its way to the sender in parts. Regions that pull them from the sender keep waiting. */
  readonly arriving?: readonly ReplicaId[] | undefined;
  readonly restarts?: Restarts | undefined;
  readonly verdicts?: RestartVerdicts | undefined;
  /** False while the sender's region has started empty, and may lack the cluster's data. */
  readonly isSynchronized?: boolean | undefined;
  /** Only partition 0 has this item and all that follow. */
  readonly nodes?: RegionDirectoryEntry['nodes'] | undefined;
  readonly regions?: readonly ReportedRegion[] | undefined;
  readonly removals?: Removals | undefined;
  readonly removedLives?: RemovedLivesByName | undefined;
  /** The lives that the sender admits and vouches for. */
  readonly lives?: readonly AdmittedLife[] | undefined;
  readonly voters?: VoterRecord | undefined;
  /** Absent until the sender has recorded the role from its own setting. */
  readonly roles?: RegionRoles | undefined;
  /** The regions whose beats the sender receives directly. */
  readonly neighbors?: readonly RegionId[] | undefined;
  /** The neighbors that do not receive the sender's beats. The sender cannot relay to them. */
  readonly oneWay?: readonly RegionId[] | undefined;
  /** The neighbors whose beats, and the beats that they relay, wait behind data that the sender is receiving. */
  readonly congested?: readonly RegionId[] | undefined;
  readonly slowLinks?: SlowLinks | undefined;
}

/** How much of the receiver's beats the sender has. */
export interface BeatAck {
  readonly series: ReplicaId;
  readonly version: number;
  /** The `sentMs` of the latest beat, plus the time since it arrived. The receiver derives a round trip from it. */
  readonly sentMs: number;
}

/**
 * A heartbeat that has only the positions and items that changed after `base`, the version that the
 * receiver has acknowledged. An idle beat therefore has a constant size, and a lost beat needs no repair.
 */
export interface Beat {
  /** A random ID. Each leader starts a new series, in which `sequence` counts its beats and `version` its changes. */
  readonly series: ReplicaId;
  readonly sequence: number;
  readonly version: number;
  /** 0 if the beat is complete. */
  readonly base: number;
  /** True if the beat travels through other regions, and so says nothing about the direct link. */
  readonly isRelayed: boolean;
  /** The sender's monotonic clock and wall clock. */
  readonly sentMs: number;
  readonly wallMs: number;
  readonly ack: BeatAck | null;
  /** The number of logs that the sender streams to the receiver, which repeats its pulls if that is too few. */
  readonly streamCount: number;
  readonly positions: readonly OriginPosition[];
  readonly items: BeatItems;
}

export const digestLayout: Field<Digest> = {
  write: (w, { high, low }) => w.u32(high).u32(low),
  read: (r) => ({ high: r.u32(), low: r.u32() }),
};

export const reportedRegionsLayout: Field<readonly ReportedRegion[]> = list(
  record<ReportedRegion>({ region, urls: list(text), evicted: bool, changedAt: stamp }),
);

export const beatItemTags: Tags<BeatItems> = {
  origin: [1, replica],
  digest: [2, digestLayout],
  announcement: [3, announcementLayout],
  nodes: [4, nodesLayout],
  regions: [5, reportedRegionsLayout],
  voters: [6, voterRecordLayout],
  neighbors: [7, list(region)],
  oneWay: [12, list(region)],
  removals: [25, removalsLayout],
  retired: [26, record<RetiredReport>({ checksum: count, logs: list(replica) })],
  roles: [20, regionRolesLayout],
  removedLives: [27, removedLivesByNameLayout],
  lives: [28, admittedLivesLayout],
  congested: [29, list(region)],
  arriving: [31, list(replica)],
  slowLinks: [30, map(region, count)],
  payloads: [40, uint32],
  restarts: [60, restartsLayout],
  verdicts: [61, record<RestartVerdicts>({ confirmed: list(replica), forked: list(replica) })],
  isSynchronized: [70, bool],
};

export const beatFields: Fields<Beat> = {
  series: replica,
  sequence: count,
  version: count,
  base: count,
  isRelayed: bool,
  sentMs: count,
  wallMs: uint48,
  ack: optional(record<BeatAck>({ series: replica, version: count, sentMs: count })),
  streamCount: count,
  positions: positionListLayout,
  items: tagged<BeatItems>(beatItemTags),
};
