import type { RegionId, ReplicaId } from '@skerry/base';
import { recordFeature, safeEvictionFeature } from '../upgrades/features.ts';
import { enableCausalMerge } from '../legacy/reseeding.ts';
import type { ChangeDefinitions } from '../machine.ts';
import { bool, bytes, count, list, optional, record, region, replica, stamp, text } from '../encoding/record.ts';
import type { LogSegment, NextLog, RegionChange, Reports, StablePositions } from './region-changes.ts';
import { positionListLayout, type OriginPosition } from './region-log.ts';
import { nodesLayout, positionsLayout, reportLayout } from './region-record.ts';
import type { Removal, RemovedLives } from './departure-records.ts';
import { removalLayout } from './removals.ts';
import { mergeRemovedLives, removedLivesLayout } from './removed-lives.ts';
import { confirmRestarts, endMerge, recordRestart } from './restarts.ts';
import { mergeRoles, regionRolesLayout, type RegionRoles } from './region-roles.ts';
import { voterRecordLayout, type VoterRecord } from './voter-record.ts';

/** The commands of cross-region replication. `Regions` applies most of them. */
export type RegionCommand =
  /** Applies entries of another region's log, but only those that directly follow this partition's position. */
  | ({ readonly kind: 'remote' } & LogSegment)
  | ({ readonly kind: 'regionSet' } & RegionChange)
  | ({ readonly kind: 'retain' } & Reports)
  | ({ readonly kind: 'stable' } & StablePositions)
  /** `removal` is null for an operator's command, and otherwise a record to adopt. */
  | { readonly kind: 'regionRemove'; readonly region: RegionId; readonly removal: Removal | null }
  /** Merges this record into that of partition 0. */
  | { readonly kind: 'removedLives'; readonly region: RegionId; readonly lives: RemovedLives }
  /** A log is skipped if its position has changed, or a region has not reported it. */
  | { readonly kind: 'retireLogs'; readonly logs: readonly OriginPosition[] }
  | { readonly kind: 'enableCausalMerge' }
  | { readonly kind: 'safeEviction' }
  /** Discards the held-back transactions of this log, because their missing parts will never arrive. */
  | { readonly kind: 'discardHeld'; readonly origin: ReplicaId }
  /** Stores this region's voter record. Only partition 0 has one. */
  | { readonly kind: 'voterRecord'; readonly record: VoterRecord }
  /** Merges these roles into those of partition 0. */
  | { readonly kind: 'regionRoles'; readonly roles: RegionRoles }
  | ({ readonly kind: 'nextLog' } & NextLog)
  /** Like `nextLog`, but the leases continue. */
  | ({ readonly kind: 'nextLogKeepingLeases' } & NextLog)
  /** This command and the following ones exist from cluster version 0.9 (`restarts.ts`). */
  | { readonly kind: 'restarted'; readonly restart: ReplicaId; readonly isCopy: boolean }
  /** Without `isByAll`, only the regions that are not evicted have confirmed the log. */
  | { readonly kind: 'restartsConfirmed'; readonly restart: ReplicaId; readonly isByAll: boolean }
  /** Like `nextLog`, but the leases and the shares of bounded counters continue. */
  | ({ readonly kind: 'forked' } & Omit<NextLog, 'keptDots'>)
  /** Marks as done the anti-entropy with `region` that a fork requested at the Raft index `index`. */
  | { readonly kind: 'forkMerged'; readonly region: RegionId; readonly index: number };

export const crossRegionCommands: ChangeDefinitions<RegionCommand> = {
  remote: {
    code: 15,
    fields: { region, origin: replica, first: count, entries: list(bytes) },
    apply({ regions: replication, outcome }, segment) {
      for (const settled of replication.applyRemote(segment)) outcome.settled.push(settled);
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
    apply({ regions: replication, outcome }, change) {
      if (replication.set(change)) outcome.regionsChanged = true;
    },
  },
  retain: {
    code: 17,
    fields: {
      reports: list(record<Reports['reports'][number]>({ region, report: reportLayout })),
      cuts: list(record<Reports['cuts'][number]>({ origin: replica, until: count })),
    },
    apply: ({ regions: replication }, reports) => replication.recordReports(reports),
  },
  stable: {
    code: 126,
    fields: { logs: list(replica), positions: positionsLayout },
    apply: ({ regions: replication }, stable) => replication.raiseStable(stable),
  },
  regionRemove: {
    code: 101,
    fields: { region, removal: optional(removalLayout) },
    apply({ regions: replication, outcome }, command) {
      if (replication.remove(command.region, command.removal)) outcome.regionsChanged = true;
    },
  },
  removedLives: {
    code: 103,
    fields: { region, lives: removedLivesLayout },
    apply({ header, outcome }, command) {
      if (mergeRemovedLives(header, command.region, command.lives)) outcome.regionsChanged = true;
    },
  },
  retireLogs: {
    code: 102,
    fields: { logs: positionListLayout },
    apply: ({ regions: replication }, { logs }) => replication.retire(logs),
  },
  enableCausalMerge: {
    code: 46,
    fields: {},
    apply(machine) {
      enableCausalMerge(machine);
      machine.outcome.regionsChanged = true;
    },
  },
  safeEviction: { code: 70, fields: {}, apply: ({ header }) => recordFeature(safeEvictionFeature, header) },
  discardHeld: {
    code: 71,
    fields: { origin: replica },
    apply: ({ regions: replication }, { origin }) => replication.discardHeld(origin),
  },
  voterRecord: {
    code: 121,
    fields: { record: voterRecordLayout },
    apply({ header }, command) {
      header.voters = command.record;
    },
  },
  regionRoles: {
    code: 113,
    fields: { roles: regionRolesLayout },
    apply: ({ header }, { roles }) => mergeRoles(header, roles),
  },
  nextLog: {
    code: 49,
    fields: { ended: replica, at: stamp, keptDots: count },
    apply({ regions: replication, leases, header }, log) {
      // All regions delete the keys that are attached to leases of an ended log, so the clients must learn that these
      // leases have expired.
      if (log.ended === header.origin) leases.expireAll(header.clusterMs);
      replication.beginLog(log);
    },
  },
  nextLogKeepingLeases: {
    code: 125,
    fields: { ended: replica, at: stamp, keptDots: count },
    apply: ({ regions: replication }, log) => replication.beginLog(log),
  },
  restarted: {
    code: 104,
    fields: { restart: replica, isCopy: bool },
    apply: ({ header, values }, { restart: id, isCopy }) =>
      recordRestart(header, { id, isCopy, position: values.own.nextPosition().sequence - 1 }),
  },
  restartsConfirmed: {
    code: 105,
    fields: { restart: replica, isByAll: bool },
    apply: ({ header }, { restart: id, isByAll }) => confirmRestarts(header, { id, isByAll }),
  },
  forked: {
    code: 106,
    fields: { ended: replica, at: stamp },
    apply: ({ regions: replication }, log) => replication.beginLog({ ...log, keptDots: null }),
  },
  forkMerged: {
    code: 107,
    fields: { region, index: count },
    apply: ({ header }, merge) => endMerge(header, merge.region, merge.index),
  },
};
