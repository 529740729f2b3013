/*
 * This directory exists so that data of every release can be opened and replayed.
 *
 * Version 0.1 brought an evicted region back by re-seeding: the region offered the writes that it had not replicated, and then replaced
 * its state with another region's. Since 0.2, such a region joins by causal context, and no leader proposes the commands below. Stored
 * Raft logs and snapshots can still hold these commands, legacy tombstones, or a re-seeding that was stopped halfway.
 *
 * Every version must derive the same state from the same log. Do not change the behavior or the bytes of this code, and do not build
 * new features on it.
 */

import { replicaId, type ReplicaId, type RegionId } from '@skerry/base';
import { mergeValues, withoutSeen } from '@skerry/crdt';
import type { ChangeDefinitions, Machine } from '../machine.ts';
import {
  bool,
  bytes,
  context,
  count,
  list,
  optional,
  record,
  region,
  replica,
  stamp,
  text,
  valuesLayout,
  type Field,
} from '../encoding/record.ts';
import type { LogSegment, NewLog } from '../regions/region-changes.ts';
import { positionsLayout, type Positions } from '../regions/region-record.ts';
import { replaceValues, type ReplacedValues } from './replace-values.ts';
import {
  reseed,
  readmitReseeded,
  recordSeedingRequest,
  acceptOffer,
  type OwnEviction,
  type ReseededRegion,
  type SeedingRegion,
} from './reseeding.ts';
import { decodeAttributedValue } from '../history/attributes.ts';
import { storeMerged } from '../values/exchanged.ts';

/** A page of another region's values. That region had applied `positions` when it read them. */
interface MergedValues {
  readonly region: RegionId;
  readonly positions: Positions;
  readonly values: readonly { readonly key: string; readonly value: Uint8Array }[];
}

export type LegacyCommand =
  | ({ readonly kind: 'mergeValues' } & MergedValues)
  | ({ readonly kind: 'reseed' } & OwnEviction)
  | ({ readonly kind: 'offer' } & LogSegment)
  | ({ readonly kind: 'reseeded' } & ReseededRegion)
  | ({ readonly kind: 'seeding' } & SeedingRegion)
  | ({ readonly kind: 'replaceValues' } & ReplacedValues)
  | ({ readonly kind: 'newLog' } & NewLog);

/** Encodes null as 0, which is not the ID of any log. */
const logOrNone: Field<ReplicaId | null> = {
  write: (w, value) => w.u48(value ?? 0),
  read: (r) => replicaId(r.u48()) || null,
};

export const legacy: ChangeDefinitions<LegacyCommand> = {
  mergeValues: {
    code: 18,
    fields: { region, positions: positionsLayout, values: valuesLayout },
    apply: mergePage,
  },
  reseed: {
    code: 21,
    fields: { from: region, ended: replica, yields: bool, outSince: stamp },
    apply: reseed,
  },
  offer: {
    code: 22,
    fields: { region, origin: replica, first: count, entries: list(bytes) },
    apply(machine, segment) {
      machine.outcome.settled.push(...acceptOffer(machine, segment));
    },
  },
  reseeded: {
    code: 24,
    fields: { region, outSince: stamp, origin: replica },
    apply(machine, reseededRegion) {
      if (readmitReseeded(machine, reseededRegion)) machine.outcome.regionsChanged = true;
    },
  },
  seeding: {
    code: 25,
    fields: { region, outSince: stamp, ended: logOrNone },
    apply: recordSeedingRequest,
  },
  replaceValues: {
    code: 23,
    fields: {
      positions: positionsLayout,
      context,
      values: list(record<ReplacedValues['values'][number]>({ key: text, value: optional(bytes) })),
      legacyTombstones: valuesLayout,
    },
    apply: replaceValues,
  },
  // The predecessor of `nextLog`.
  newLog: {
    code: 48,
    fields: { ended: replica, at: stamp },
    apply: ({ regions }, log) => regions.beginLog({ ...log, keptDots: 0 }),
  },
};

/** Applies one page of anti-entropy under the legacy merge rule. `commands.ts` explains why this directory exists. */
function mergePage(machine: Machine, page: MergedValues): void {
  const { header, values, regions, owns } = machine;
  // Ignore a page that was requested before this region learned of its eviction. Re-seeding compares the values
  // that it receives with the local ones.
  if (regions.isReplacing()) return;
  for (const { key, value: bytes } of page.values) {
    if (!owns(key)) continue;
    const current = values.read(key);
    const known = { mine: current?.value ?? null, seen: header.context, collected: header.collected };
    // A restored region may have made deletes that no other region will receive. It accepts those values again, because
    // the regions would otherwise never converge.
    const theirs = decodeAttributedValue(bytes);
    const incoming = header.reseeding === null ? withoutSeen(theirs.value, known) : theirs.value;
    const joined = current === null ? { state: incoming, discarded: [] } : mergeValues(current.value, incoming);
    storeMerged(machine, { key, current, theirs, joined }, page);
  }
}
