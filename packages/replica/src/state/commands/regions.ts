import type { ReplicaId } from '@skerry/base';
import { noteFeature, safeEvictionFeature } from '../features.ts';
import type { Changes } from '../machine.ts';
import { bool, bytes, count, list, optional, record, region, replica, stamp, text } from '../record.ts';
import type { LogSegment, NextLog, RegionChange, Reports } from '../regions/region-changes.ts';
import { nodesLayout, reportLayout } from '../regions/region-record.ts';
import { voterRecordLayout, type VoterRecord } from '../regions/voter-record.ts';

/** The commands of cross-region replication. `Regions` applies most of them. */
export type RegionCommand =
  /** Applies entries of another region's log, but only those that directly follow this partition's position. */
  | ({ readonly kind: 'remote' } & LogSegment)
  | ({ readonly kind: 'regionSet' } & RegionChange)
  | ({ readonly kind: 'retain' } & Reports)
  | { readonly kind: 'enableCausalMerge' }
  | { readonly kind: 'safeEviction' }
  /** Discards the held-back transactions of this log, because their missing parts will never arrive. */
  | { readonly kind: 'discardHeld'; readonly origin: ReplicaId }
  /** Stores this region's voter record. Only partition 0 has one. */
  | { readonly kind: 'voterRecord'; readonly record: VoterRecord }
  | ({ readonly kind: 'nextLog' } & NextLog)
  /** Like `nextLog`, but the leases continue. It needs a finalized cluster. */
  | ({ readonly kind: 'nextLogKeepingLeases' } & NextLog);

export const regions: Changes<RegionCommand> = {
  remote: {
    code: 15,
    fields: { region, origin: replica, first: count, entries: list(bytes) },
    apply({ regions: all, outcome }, piece) {
      for (const settled of all.applyRemote(piece)) outcome.settled.push(settled);
    },
  },
  regionSet: {
    code: 16,
    fields: {
      region,
      urls: list(text),
      nodes: optional(nodesLayout),
      evicted: bool,
      changedAt: optional(stamp),
    },
    apply({ regions: all, outcome }, change) {
      if (all.set(change)) outcome.regionsChanged = true;
    },
  },
  retain: {
    code: 17,
    fields: {
      reports: list(record<Reports['reports'][number]>({ region, report: reportLayout })),
      cuts: list(record<Reports['cuts'][number]>({ origin: replica, until: count })),
    },
    apply: ({ regions: all }, reports) => all.retain(reports),
  },
  enableCausalMerge: {
    code: 46,
    fields: {},
    apply({ regions: all, outcome }) {
      all.enableCausalMerge();
      outcome.regionsChanged = true;
    },
  },
  safeEviction: { code: 70, fields: {}, apply: ({ header }) => noteFeature(safeEvictionFeature, header) },
  discardHeld: {
    code: 71,
    fields: { origin: replica },
    apply: ({ regions: all }, { origin }) => all.arrivals.discard(origin),
  },
  voterRecord: {
    code: 121,
    fields: { record: voterRecordLayout },
    apply({ header }, command) {
      header.voters = command.record;
    },
  },
  nextLog: {
    code: 49,
    fields: { ended: replica, at: stamp, keptDots: count },
    apply({ regions: all, leases, header }, log) {
      // All regions delete the keys that are attached to leases of an ended log, so the clients must learn that these
      // leases have expired.
      if (log.ended === header.origin) leases.endAll(header.clusterMs);
      all.beginLog(log);
    },
  },
  nextLogKeepingLeases: {
    code: 125,
    fields: { ended: replica, at: stamp, keptDots: count },
    apply: ({ regions: all }, log) => all.beginLog(log),
  },
};
