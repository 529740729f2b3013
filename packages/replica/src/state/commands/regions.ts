import { replicaId, type ReplicaId } from '@skerry/base';
import type { Changes } from '../machine.ts';
import { bool, bytes, count, list, optional, record, region, replica, stamp, text, type Field } from '../record.ts';
import type {
  LogPiece,
  NewLog,
  NextLog,
  OwnEviction,
  RegionChange,
  Reports,
  ReseededRegion,
  SeedingRegion,
} from '../region-changes.ts';
import { nodesLayout, reportLayout } from '../region-record.ts';
import * as earlier from '../earlier-rule.ts';

export type RegionCommand =
  /** Taken from the position that the state has. */
  | ({ readonly kind: 'remote' } & LogPiece)
  | ({ readonly kind: 'regionSet' } & RegionChange)
  | ({ readonly kind: 'retain' } & Reports)
  | { readonly kind: 'goByNames' }
  | ({ readonly kind: 'newLog' } & NewLog)
  | ({ readonly kind: 'nextLog' } & NextLog)
  // The rest is for `earlier-rule.ts`.
  | ({ readonly kind: 'reseed' } & OwnEviction)
  | ({ readonly kind: 'offer' } & LogPiece)
  | ({ readonly kind: 'reseeded' } & ReseededRegion)
  | ({ readonly kind: 'seeding' } & SeedingRegion);

/** No log has the name 0. */
const logOrNone: Field<ReplicaId | null> = {
  write: (w, value) => w.u48(value ?? 0),
  read: (r) => replicaId(r.u48()) || null,
};
const logPiece = { region, origin: replica, first: count, entries: list(bytes) };

export const regions: Changes<RegionCommand> = {
  remote: {
    code: 15,
    fields: logPiece,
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
  goByNames: {
    code: 46,
    fields: {},
    apply({ regions: all, outcome }) {
      all.goByNames();
      outcome.regionsChanged = true;
    },
  },
  // No leader of this build asks for it; stored logs may have it.
  newLog: {
    code: 48,
    fields: { ended: replica, at: stamp },
    apply: ({ regions: all }, log) => all.beginLog({ ...log, keptDots: 0 }),
  },
  nextLog: {
    code: 49,
    fields: { ended: replica, at: stamp, keptDots: count },
    apply({ regions: all, leases, header }, log) {
      // All regions delete what hangs on leases of an ended log: their holders must hear that they are over.
      if (log.ended === header.origin) leases.endAll(header.clusterMs);
      all.beginLog(log);
    },
  },
  reseed: {
    code: 21,
    fields: { from: region, ended: replica, yields: bool, outSince: stamp },
    apply: earlier.reseed,
  },
  offer: {
    code: 22,
    fields: logPiece,
    apply(machine, piece) {
      machine.outcome.settled.push(...earlier.takeOffer(machine, piece));
    },
  },
  reseeded: {
    code: 24,
    fields: { region, outSince: stamp, origin: replica },
    apply(machine, one) {
      if (earlier.reseeded(machine, one)) machine.outcome.regionsChanged = true;
    },
  },
  seeding: {
    code: 25,
    fields: { region, outSince: stamp, ended: logOrNone },
    apply: earlier.seeding,
  },
};
