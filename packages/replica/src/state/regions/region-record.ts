import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import type { Stamp } from '@skerry/crdt';
import type { RegionDirectoryEntry } from '../../ports/link.ts';
import { bool, count, list, map, node, optional, record, region, replica, stamp, text, type Field } from '../record.ts';

/** A position in each origin's log. */
export type Positions = ReadonlyMap<ReplicaId, number>;

/** True if `positions` are nowhere below `others`. */
export function covers(positions: Positions, others: Positions): boolean {
  return Array.from(others).every(([origin, sequence]) => (positions.get(origin) ?? 0) >= sequence);
}

/** What a region last said of itself, once this region has applied all that it had written by then. */
export interface RegionReport {
  /** Its own log, and how long it was. */
  readonly origin: ReplicaId;
  readonly head: number;
  /** Entries of all origins that it had applied, its own included. */
  readonly positions: Positions;
}

/** Another region as this partition knows it. */
export interface RegionRecord {
  readonly region: RegionId;
  /** Peer addresses from configuration or from the operator. */
  readonly urls: readonly string[];
  /** Partition 0 alone keeps these. */
  readonly nodes: RegionDirectoryEntry['nodes'];
  readonly evicted: boolean;
  /** When it was added or evicted last, in whichever region. */
  readonly changedAt: Stamp;
  /** When it was evicted from this partition: nothing is kept for it, and nothing waits for it. null: it is on the list. */
  readonly outSince: Stamp | null;
  /** null: it has not told yet. */
  readonly report: RegionReport | null;
}

/** A region that was evicted, and does not count again yet. */
export interface RegionOut {
  readonly region: RegionId;
  readonly outSince: Stamp;
}

/** No log has this name. */
export const unknownOrigin: ReplicaId = replicaId(0);

/** Which log it was, and nothing of how far it or the others had come. */
export function withoutPositions(report: RegionReport | null): RegionReport | null {
  return report === null ? null : { ...report, head: 0, positions: new Map() };
}

/** One encoding for equal positions. */
export const positionsLayout: Field<Positions> = map(replica, count, (a, b) => a - b);

export const outLayout: Field<readonly RegionOut[]> = list(record<RegionOut>({ region, outSince: stamp }));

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
