import { stampMax, stampZero, type Dot } from '@skerry/crdt';
import {
  decidedOutcomeLayout,
  horizonLayout,
  type DecidedOutcome,
  type EvaluatedCall,
  type GlobalMessage,
  type Horizon,
  type WriteRequest,
} from './messages.ts';
import type { ChangeDefinitions, Machine } from '../machine.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import { count, list, text } from '../encoding/record.ts';
import { decodeRegionEntry, encodeRegionEntry, type RegionEntry } from '../regions/region-entry.ts';
import { keyStateOf } from './key-state.ts';

/** The commands of global calls. */
export type GlobalCommand =
  /** Writes a {@link GlobalMessage} to this region's log. The entry is applied here exactly as in the other regions. */
  | { readonly kind: 'globalEntry'; readonly entry: RegionEntry }
  /** Stores outcomes that anti-entropy has fetched, and the horizon under which they were read. */
  | { readonly kind: 'adoptOutcomes'; readonly outcomes: readonly DecidedOutcome[]; readonly horizon: Horizon }
  /** Deletes up to `limit` outcomes that are behind the horizon. */
  | { readonly kind: 'dropOutcomes'; readonly limit: number }
  /** Ends an open request that will get no commit here. It needs cluster version 0.9. */
  | { readonly kind: 'closeRequest'; readonly key: string; readonly name: string };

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
      !('id' in request) ||
      request.id.idempotency === null ||
      idempotency.reserveForGlobal(request.id.name, request.id.idempotency.keepMs),
  );
}

/** The write that the command requests, if the partition orders it among its own writes, as it does from cluster version 0.9. */
export function requestedWriteOf({ header }: Machine, { fields }: RegionEntry): WriteRequest | null {
  const [request] = fields?.global?.kind === 'requests' ? fields.global.requests : [];
  return request?.kind === 'write' && isAtLeast(header.clusterVersion, 9) ? request : null;
}

/**
 * Gives a request its place among this region's writes of the key: after the base, and before all that get a later timestamp (I3).
 * Returns null if the request needs no decision, or belongs to the other half of a split.
 */
function openRequest({ header, values, owns }: Machine, given: WriteRequest): RegionEntry | null {
  const { key, id, added } = given;
  const { global } = values;
  if (!owns(key) || global.isCommitted(key, id.name) || global.outcomes.mayBeForgotten(id)) return null;
  global.open.add(given);
  header.clock = stampMax(header.clock, added?.stamp ?? stampZero);
  const stamp = (header.clock = values.nextStamp());
  const current = values.read(key);
  const request = { ...given, added: { ...added, stamp, ...(current && { base: keyStateOf(current.value) }) } };
  return messageCommand({ kind: 'requests', requests: [request] }).entry;
}

export const globalCommands: ChangeDefinitions<GlobalCommand> = {
  globalEntry: {
    code: 72,
    fields: {
      entry: { write: (w, entry) => w.bytes(encodeRegionEntry(entry)), read: (r) => decodeRegionEntry(r.bytes()) },
    },
    apply(machine, { entry: given }) {
      const { regions, values } = machine;
      if (!reserveIdempotencyKeys(machine, given.fields?.global)) return;
      const write = requestedWriteOf(machine, given);
      const entry = write === null ? given : openRequest(machine, write);
      if (entry === null) return;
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
  closeRequest: {
    code: 75,
    fields: { key: text, name: text },
    apply: ({ values }, { key, name }) => values.global.open.close(key, name),
  },
};
