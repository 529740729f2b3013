import type { Dot } from '@skerry/crdt';
import {
  horizonLayout,
  type Horizon,
  decidedOutcomeLayout,
  type DecidedOutcome,
  type EvaluatedCall,
  type GlobalMessage,
} from './messages.ts';
import type { ChangeDefinitions, Machine } from '../machine.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { count, list } from '../encoding/record.ts';
import { decodeRegionEntry, encodeRegionEntry, type RegionEntry } from '../regions/region-entry.ts';

/** The commands of global calls. */
export type GlobalCommand =
  /** Writes a {@link GlobalMessage} to this region's log. The entry is applied here exactly as in the other regions. */
  | { readonly kind: 'globalEntry'; readonly entry: RegionEntry }
  /** Stores outcomes that anti-entropy has fetched, and the horizon under which they were read. */
  | { readonly kind: 'adoptOutcomes'; readonly outcomes: readonly DecidedOutcome[]; readonly horizon: Horizon }
  /** Deletes up to `limit` outcomes that are behind the horizon. */
  | { readonly kind: 'dropOutcomes'; readonly limit: number };

export type EntryCommand = Extract<GlobalCommand, { readonly kind: 'globalEntry' }>;

export function messageCommand(global: GlobalMessage): EntryCommand {
  return { kind: 'globalEntry', entry: { effects: [], settled: [], fields: { global } } };
}

export function commitCommand({ key, op, note, region, outcome }: EvaluatedCall, dot: Dot): EntryCommand {
  const fields = { global: { kind: 'commit', key, dot, region, outcome }, note: note ?? undefined } as const;
  const write = op === null ? { effects: [], settled: [dot] } : { effects: [{ key, op }], settled: [] };
  return { kind: 'globalEntry', entry: { ...write, fields } };
}

/**
 * The region's log orders a regional and a global attempt with one idempotency key, and only the first takes effect. Returns false
 * if that was the regional one. A node logs each request of a caller in an entry of its own.
 */
function reserveIdempotencyKeys({ header, idempotency }: Machine, message: GlobalMessage | undefined): boolean {
  if (message?.kind !== 'requests' || !isAtLeast(header.clusterVersion, 9)) return true;
  return message.requests.every(
    (request) =>
      request.kind === 'expire' ||
      request.id.idempotency === null ||
      idempotency.reserveForGlobal(request.id.name, request.id.idempotency.keepMs),
  );
}

export const globalCommands: ChangeDefinitions<GlobalCommand> = {
  globalEntry: {
    code: 72,
    fields: {
      entry: { write: (w, entry) => w.bytes(encodeRegionEntry(entry)), read: (r) => decodeRegionEntry(r.bytes()) },
    },
    apply(machine, { entry }) {
      const { regions, values } = machine;
      if (!reserveIdempotencyKeys(machine, entry.fields?.global)) return;
      regions.arrivals.applyOwn(entry);
      for (const { key, op } of entry.effects) values.own.add(key, op);
      for (const dot of entry.settled) values.own.settle(dot);
      if (entry.fields?.global !== undefined) values.own.attach(entry.fields.global);
      values.history.note = entry.fields?.note ?? null;
    },
  },
  adoptOutcomes: {
    code: 73,
    fields: { outcomes: list(decidedOutcomeLayout), horizon: horizonLayout },
    apply({ values, owns }, { outcomes, horizon }) {
      values.global.outcomes.raiseHorizon(horizon);
      for (const outcome of outcomes) if (owns(outcome.key)) values.global.outcomes.add(outcome);
    },
  },
  dropOutcomes: {
    code: 74,
    fields: { limit: count },
    apply: ({ values }, { limit }) => values.global.outcomes.drop(limit),
  },
};
