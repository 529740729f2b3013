import { createHash } from 'node:crypto';
import { jsonOrNull, utf8Encode } from '@skerry/base';
import {
  archiveOf,
  candidateLimits,
  erasedHash,
  prefixesAbove,
  prefixProblem,
  readArchivedChanges,
  readInstanceFailure,
  readRolloutAbort,
  rolloutKeys,
  valueHash,
  type ArchivedChange,
  type RolloutAbort,
  type RolloutKeys,
} from '@skerry/delivery-records';
import type { Compare, TxnOperation } from '@skerry/protocol';
import { z } from 'zod';
import { bytesOfChange } from '../checks/schemas/candidate-values.ts';
import type { RecordStore, Stored } from './record-store.ts';

/* Erases the purged values of one key from the rollout records that this region has. Repeating it changes nothing. */

/** The values that a purge covers. */
export interface Coverage {
  readonly key: string;
  readonly author: string | null;
  /** The time of the erasure, for the record of a rollout that it aborts. */
  readonly timeMs: number;
  /** The hashes of the values that stay: the key's value at the purge, and its current one. */
  readonly kept: readonly string[];
  /**
   * Null covers all records. A later pass must spare later writes, so it covers only the candidates of rollouts that
   * started before the version `startedBefore`, and the replaced values with a version below `below`.
   */
  readonly bounds: { readonly startedBefore: string; readonly below: string } | null;
}

/** The records of one rollout that name its keys, or that decide whether it is open. */
type Records = Readonly<Record<'start' | 'archive' | 'undo' | 'summary' | 'abort' | 'promotion', Stored | null>>;

interface Rollout {
  readonly keys: RolloutKeys;
  readonly id: string;
}

const hashesSchema = z.array(z.looseObject({ key: z.string(), hash: z.string().nullable() }));
type Hashes = z.infer<typeof hashesSchema>;
/** `firstVersion` is the version that the summary had before a purge rewrote it. Controllers order rollouts by it. */
const summarySchema = z.looseObject({ hashes: hashesSchema.optional(), firstVersion: z.string().optional() });
const erasedReason = 'the reason was erased by a purge';
/** How often a rollout is read again because a controller changed its records meanwhile. */
const attemptsMax = 10;

export function hashOf(value: Uint8Array): string {
  return valueHash(value, (bytes) => createHash('sha256').update(bytes).digest());
}

/** Returns true if it found anything to erase. */
export async function eraseFromRecords(store: RecordStore, coverage: Coverage): Promise<boolean> {
  let hasErased = false;
  // The apply record may be forgotten, so every prefix of the key can have rollouts. That includes a key that ends with "/".
  for (const prefix of prefixesAbove(`${coverage.key}.`).filter((one) => prefixProblem(one) === null)) {
    const keys = rolloutKeys(prefix);
    const ids = new Set<string>();
    // The cleanup turns a start into an archive, so this order cannot miss both.
    for (const under of [keys.events('').slice(0, -1), keys.undo(''), keys.archive(''), keys.summary('')])
      for (const key of await store.keys(under)) ids.add(key.slice(under.length).split('/', 1)[0] ?? '');
    for (const id of ids) if (await eraseFromRollout(store, { keys, id }, coverage)) hasErased = true;
  }
  return hasErased;
}

async function eraseFromRollout(store: RecordStore, rollout: Rollout, coverage: Coverage): Promise<boolean> {
  const { keys, id } = rollout;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const read = (name: keyof Records): Promise<Stored | null> => store.get(keys[name](id));
    const records: Records = {
      start: await read('start'),
      archive: await read('archive'),
      undo: await read('undo'),
      summary: await read('summary'),
      abort: await read('abort'),
      promotion: await read('promotion'),
    };
    const writes = candidateErasure(rollout, records, coverage);
    // The failures go first, because nothing shows later that the candidate was purged.
    if (writes.length > 0 || mayQuote(records, coverage)) {
      await eraseFailures(store, rollout);
      writes.push(...abortErasure(keys.abort(id), records.abort));
    }
    writes.push(...(await replacedErasure(store, { ...rollout, records }, coverage)));
    if (writes.length === 0) return false;
    const names = Object.keys(records) as (keyof Records)[];
    if (
      await store.write(
        writes,
        names.map((name) => unchanged(keys[name](id), records[name])),
      )
    )
      return true;
  }
  throw new Error(`the records of the rollout ${id} changed during each of ${attemptsMax} attempts`);
}

/** The writes that remove a purged value of the candidate, and its hash. */
function candidateErasure({ keys, id }: Rollout, records: Records, coverage: Coverage): TxnOperation[] {
  const { key, author, kept, bounds, timeMs } = coverage;
  if (bounds !== null && startVersion(records) >= bounds.startedBefore) return [];
  const isPurged = (change: ArchivedChange): boolean => {
    const bytes = change.key === key ? bytesOfChange(change) : null;
    return bytes !== null && !kept.includes(hashOf(bytes));
  };
  const writes: TxnOperation[] = [];
  const [started, archived] = [changesOf(records.start), changesOf(records.archive)];
  const endsStart = started.some(isPurged);
  if (endsStart) {
    // An instance would take a change without its value for a delete, so the start is archived, as the cleanup does it.
    for (const name of ['start', 'applyRecord', 'applyRecordWithSchemas'] as const)
      writes.push({ kind: 'delete', key: keys[name](id) });
    const reason = `the candidate's value of ${key} was purged`;
    const abort: RolloutAbort & { readonly code: string } = { code: 'purged', reason, author, timeMs };
    if (records.abort === null && records.promotion === null) writes.push(setJson(keys.abort(id), abort));
  }
  if (endsStart || archived.some(isPurged)) {
    const archive = setJson(keys.archive(id), archiveOf(endsStart ? started : archived, isPurged));
    // The marks of omitted values can make an archive larger than its start.
    writes.push(archive.value.length <= candidateLimits.bytesMax ? archive : { kind: 'delete', key: archive.key });
  }
  const undo = withoutPurgedHash(undoOf(records.undo), coverage);
  if (undo !== null) writes.push(setJson(keys.undo(id), undo));
  const summary = summaryOf(records.summary);
  const hashes = withoutPurgedHash(summary?.hashes ?? [], coverage);
  if (hashes !== null) writes.push(setJson(keys.summary(id), { ...summary, hashes }));
  return writes;
}

/** Returns null if the list has no hash to erase. */
function withoutPurgedHash(hashes: Hashes, { key, kept }: Coverage): Hashes | null {
  const isPurged = ({ key: changed, hash }: Hashes[number]): boolean =>
    changed === key && hash !== null && hash !== erasedHash && !kept.includes(hash);
  return hashes.some(isPurged)
    ? hashes.map((entry) => (isPurged(entry) ? { ...entry, hash: erasedHash } : entry))
    : null;
}

/** True if the records no longer tell which value of the key an aborted candidate had: it was secret, or its archive is gone. */
function mayQuote(records: Records, { key, bounds }: Coverage): boolean {
  if (records.abort === null || records.start !== null) return false;
  if (bounds !== null && startVersion(records) >= bounds.startedBefore) return false;
  return records.archive === null || changesOf(records.archive).some((one) => one.key === key && one.omitted === true);
}

/** The deletes of the replaced values that are purged. */
async function replacedErasure(
  store: RecordStore,
  { keys, id, records }: Rollout & { readonly records: Records },
  { key, kept, bounds }: Coverage,
): Promise<TxnOperation[]> {
  const changes = changesOf(records.start ?? records.archive);
  const indexes = [undoOf(records.undo), changes].map((list) => list.findIndex((entry) => entry.key === key));
  const writes: TxnOperation[] = [];
  for (const index of new Set(indexes.filter((one) => one >= 0))) {
    const value = (await store.get(keys.replaced(id, index)))?.value ?? null;
    if (value === null || kept.includes(hashOf(value))) continue;
    const version = changes[index]?.replaces ?? null;
    if (bounds === null || (version === null ? startVersion(records) < bounds.startedBefore : version < bounds.below))
      writes.push({ kind: 'delete', key: keys.replaced(id, index) });
  }
  return writes;
}

/** A failure has the output of an instance's check, which can quote the candidate. */
async function eraseFailures(store: RecordStore, { keys, id }: Rollout): Promise<void> {
  for (const key of await store.keys(keys.failure(id, ''))) {
    const stored = await store.get(key);
    const failure = readInstanceFailure(stored?.value ?? null);
    if (failure !== null && failure.reason !== erasedReason)
      await store.write([setJson(key, { ...failure, reason: erasedReason })], [unchanged(key, stored)]);
  }
}

/** An abort repeats the reason of the instance that failed. */
function abortErasure(key: string, stored: Stored | null): TxnOperation[] {
  const abort = readRolloutAbort(stored?.value ?? null);
  const instance = z.object({ instance: z.looseObject({ name: z.string() }) }).safeParse(abort).data?.instance;
  if (instance === undefined || instance['reason'] === erasedReason) return [];
  const reason = `${instance.name} failed: ${erasedReason}`;
  return [setJson(key, { ...abort, reason, instance: { ...instance, reason: erasedReason } })];
}

/** The undo list and the summary are written with the start, and outlast it. */
function startVersion({ start, undo, summary, abort, promotion, archive }: Records): string {
  const versions = [start, undo, abort, promotion, archive].map((record) => record?.version);
  return [...versions, summaryOf(summary)?.firstVersion].filter((version) => version !== undefined).toSorted()[0] ?? '';
}

function changesOf(stored: Stored | null): readonly ArchivedChange[] {
  return readArchivedChanges(stored?.value ?? null)?.changes ?? [];
}

function undoOf(stored: Stored | null): Hashes {
  return stored?.value == null ? [] : (hashesSchema.safeParse(jsonOrNull(stored.value)).data ?? []);
}

function summaryOf(stored: Stored | null): z.infer<typeof summarySchema> | undefined {
  if (stored?.value == null) return undefined;
  const summary = summarySchema.safeParse(jsonOrNull(stored.value)).data;
  return summary && { ...summary, firstVersion: summary.firstVersion ?? stored.version };
}

function setJson(key: string, record: object): Extract<TxnOperation, { kind: 'set' }> {
  return { kind: 'set', key, value: utf8Encode(JSON.stringify(record)) };
}

function unchanged(key: string, stored: Stored | null): Compare {
  return { kind: 'version', key, relation: '=', version: stored?.version ?? null };
}
