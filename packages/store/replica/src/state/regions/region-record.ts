import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import type { Stamp } from '@skerry/crdt';
import type { RegionDirectoryEntry } from '../../ports/link.ts';
import {
  bool,
  count,
  list,
  map,
  node,
  optional,
  record,
  region,
  replica,
  stamp,
  text,
  type Field,
} from '../encoding/record.ts';

/** A position in each origin's log. */
export type Positions = ReadonlyMap<ReplicaId, number>;

/** True if `positions` has reached `others` in every log. */
export function covers(positions: Positions, others: Positions): boolean {
  return Array.from(others).every(([origin, sequence]) => (positions.get(origin) ?? 0) >= sequence);
}

/**
 * A region's latest report of its progress. It is recorded only once this region has applied everything that the
 * reporting region had written by then.
 */
export interface RegionReport {
  /** The reporting region's own log, and the number of its last entry. */
  readonly origin: ReplicaId;
  readonly head: number;
  /**
   * The reporting region's applied position in each log, including its own. From cluster version 0.5, a recorded report has
   * only the position in this region's log.
   */
  readonly positions: Positions;
}

/** This partition's record of another region. */
export interface RegionRecord {
  readonly region: RegionId;
  /** Peer addresses from configuration or from the operator. */
  readonly urls: readonly string[];
  /** The region's nodes. Only partition 0 stores them. */
  readonly nodes: RegionDirectoryEntry['nodes'];
  readonly evicted: boolean;
  /** The timestamp of the latest addition, readmission or eviction, whichever region made it. */
  readonly changedAt: Stamp;
  /**
   * The timestamp of the region's eviction from this partition, or null if it is not evicted. Log trimming and
   * tombstone collection do not wait for an evicted region.
   */
  readonly outSince: Stamp | null;
  /** Null until the region has reported. */
  readonly report: RegionReport | null;
}

/** A region that was evicted and has not been readmitted. */
export interface EvictedRegion {
  readonly region: RegionId;
  readonly outSince: Stamp;
}

/** A placeholder that is not the ID of any log. */
export const unknownOrigin: ReplicaId = replicaId(0);

/** Keeps only the log ID of a report, and resets its positions. */
export function withoutPositions(report: RegionReport | null): RegionReport | null {
  return report === null ? null : { ...report, head: 0, positions: new Map() };
}

/** Keeps only the position in one log. */
export function withPositionIn(report: RegionReport, log: ReplicaId): RegionReport {
  const position = report.positions.get(log) ?? 0;
  return { ...report, positions: new Map(position === 0 ? [] : [[log, position]]) };
}

/** Sorted by origin, so that equal positions have the same encoding. */
export const positionsLayout: Field<Positions> = map(replica, count, (a, b) => a - b);

export const outLayout: Field<readonly EvictedRegion[]> = list(record<EvictedRegion>({ region, outSince: stamp }));

export const nodesLayout: Field<RegionDirectoryEntry['nodes']> = list(
  record<RegionDirectoryEntry['nodes'][number]>({ node, peerUrl: text, clientUrl: text, adminUrl: text }),
);

export const reportLayout: Field<RegionReport> = record<RegionReport>({
  origin: replica,
  head: count,
  positions: positionsLayout,
});

export const regionLayout: Field<RegionRecord> = record<RegionRecord>({
  region,
  urls: list(text),
  nodes: nodesLayout,
  evicted: bool,
  changedAt: stamp,
  outSince: optional(stamp),
  report: optional(reportLayout),
});
