import type { TxnAction, TxnCompare } from '@skerry/client';
import { schemaKeys } from '@skerry/delivery-records';
import { isCiphertextOnly } from '../../encrypted/change.ts';
import { applyRecordKey, decodeRecord, encodeRecord, fitRecord, hashOf, type ApplyRecord } from '../../record.ts';
import { bypassOptionOf, callOptionsOf, limitsOf } from '../../store.ts';
import { readUndo, type UndoEntry } from '../records/formats.ts';
import { RolloutRefusal } from '../records/reasons.ts';
import type { RolloutRecords, Stored } from '../records/records.ts';
import { undoSteps, type SchemaSteps } from '../ending/schemas.ts';
import { changesOf, summaryOf, type ChangeStatus, type RolloutSummary } from '../status/status.ts';
import { RolloutStore, type RolloutClient, type RolloutOptions } from '../records/store.ts';
import { laterApplyText, passesSchemas } from './undo-alternatives.ts';

export interface UndoOptions extends RolloutOptions {
  /** The promoted rollout. The default is the last one, but only if no apply has followed it. */
  readonly id?: string | undefined;
  /** Explains the undo in the history. */
  readonly message?: string | undefined;
}

/** What an undo would do. */
export interface UndoPlan {
  readonly prefix: string;
  readonly id: string;
  readonly summary: RolloutSummary;
  /** From the stored values to the restored ones. */
  readonly changes: readonly ChangeStatus[];
  /** These regions may have later changes that this region does not know. */
  readonly unreachable: readonly string[];
  /** Another apply has followed the promotion. The undo leaves its changes in place. */
  readonly hasLaterApply: boolean;
  /** The undo also restores the schemas of the prefix, which needs the action `schema`. */
  readonly changesSchemas: boolean;
}

export interface UndoResult {
  readonly prefix: string;
  readonly id: string;
  readonly keys: readonly string[];
}

interface Restoration extends UndoEntry {
  readonly stored: Stored | undefined;
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
}

interface Undo {
  readonly records: RolloutRecords;
  readonly summary: RolloutSummary;
  readonly restorations: readonly Restoration[];
  readonly schemas: SchemaSteps | null;
  readonly applied: (ApplyRecord & { readonly version: string }) | null;
  readonly hasLaterApply: boolean;
}

/** How much later than its apply record a rollout's summary may be dated. In the records of 0.4, their times differ. */
const startMsMax = 60_000;
/** No value has this hash, so a key that is recorded with it is drift. */
const prunedHash = 'pruned';

/** Reads what {@link undoRollout} would restore, and rejects as it would. Secret values are hidden unless `showSecrets` is set. */
export async function planUndo(
  db: RolloutClient,
  prefix: string,
  options: UndoOptions & { readonly showSecrets?: boolean } = {},
): Promise<UndoPlan> {
  const store = new RolloutStore(db, prefix, options);
  const [{ records, summary, restorations, schemas, hasLaterApply }, regions] = await Promise.all([
    readUndoOf(store, options.id),
    store.regions(),
  ]);
  const secrets =
    options.showSecrets === true
      ? new Set()
      : await secretKeys(
          store,
          changesOf(records, summary.id, false),
          restorations.map(({ key }) => key),
        );
  const changes = restorations.map(({ key, stored, value }): ChangeStatus => {
    const hidden = secrets.has(key) && !isCiphertextOnly({ key, from: stored?.value ?? null, to: value });
    const action = value === null ? 'delete' : stored === undefined ? 'create' : 'update';
    return {
      key,
      action,
      from: hidden ? null : (stored?.value ?? null),
      to: hidden ? null : value,
      hidden,
      omitted: false,
    };
  });
  const unreachable = (regions ?? []).filter(({ state }) => state === 'down').map(({ region }) => region);
  return { prefix, id: summary.id, summary, changes, unreachable, hasLaterApply, changesSchemas: schemas !== null };
}

/** Restores what a promotion replaced. The restored keys count as drift, so that the next pipeline run does not erase them. */
export async function undoRollout(db: RolloutClient, prefix: string, options: UndoOptions = {}): Promise<UndoResult> {
  const store = new RolloutStore(db, prefix, options);
  const undo = await readUndoOf(store, options.id);
  const { restorations, schemas, records } = undo;
  const { id } = undo.summary;
  const undone = store.keys.undone(id);
  const conditions: TxnCompare[] = [{ key: undone, version: null }, ...(schemas?.if ?? [])];
  const writes: TxnAction[] = [{ set: undone, value: JSON.stringify(store.attribution()) }, ...(schemas?.then ?? [])];
  for (const { key, stored, value, flags } of restorations) {
    conditions.push({ key, version: stored?.version ?? null });
    writes.push(value === null ? { delete: key } : { set: key, value, ...(flags !== undefined && { flags }) });
  }
  const record = withPrunedKeys(undo, records.prefix);
  if (record !== null) {
    conditions.push({ key: applyRecordKey(prefix), version: undo.applied?.version ?? null });
    writes.push({ set: applyRecordKey(prefix), value: encodeRecord(fitRecord(record, limitsOf(db).valueBytesMax)) });
  }
  const call = { message: options.message ?? `undo of the rollout ${id}`, skipSchema: options.skipSchema === true };
  if (!(await store.write({ if: conditions, then: writes }, { ...call, ...bypassOptionOf(options) })))
    throw new RolloutRefusal('changed', 'a key changed during the undo, so nothing was undone');
  return { prefix, id, keys: restorations.map(({ key }) => key) };
}

/** Records the restored keys that the promotion had pruned, because `pruned` has a size limit and may lack them. Null if there are none. */
function withPrunedKeys({ applied, restorations }: Undo, prefix: string): ApplyRecord | null {
  const paths = restorations.filter(({ hash }) => hash === null).map(({ key }) => key.slice(prefix.length));
  if (applied === null || paths.length === 0) return null;
  return { ...applied, hashes: new Map([...applied.hashes, ...paths.map((path) => [path, prunedHash] as const)]) };
}

async function readUndoOf(store: RolloutStore, named: string | undefined): Promise<Undo> {
  const { prefix } = store;
  const records = await store.read({ withReports: false });
  const summary = requirePromoted(records, named);
  const stored = await store.get(applyRecordKey(prefix));
  const record = stored?.value ? decodeRecord(stored.value) : null;
  const applied = stored && record && { ...record, version: stored.version };
  const promotedVersion = records.version(store.keys.promotion(summary.id)) ?? '';
  const hasLaterApply = applied !== null && applied.version > promotedVersion && !isRecordOf(applied, summary);
  if (hasLaterApply && named === undefined)
    throw new RolloutRefusal(
      'later-apply',
      await laterApplyText(store, {
        id: summary.id,
        applied,
        promotedVersion,
        undoKeys: await undoableKeys(store, records, summary.id),
      }),
    );
  return { records, summary, applied, hasLaterApply, ...(await readRestorations(store, records, summary.id)) };
}

function requirePromoted(records: RolloutRecords, named: string | undefined): RolloutSummary {
  const { prefix } = records;
  const id = named ?? records.lastPromotedId;
  if (id === null)
    throw new RolloutRefusal('not-open', `no rollout of ${prefix} was promoted, so there is nothing to undo`);
  const summary = summaryOf(records, id);
  if (summary === null)
    throw new RolloutRefusal('invalid', `${prefix} has no rollout ${id}; see skerry rollout status`);
  if (summary.state === 'promoted') return summary;
  const what = named === undefined ? `the last promotion of ${prefix}` : `the rollout ${id}`;
  const problem =
    summary.state === 'undone' ? 'was undone already' : `is ${summary.state}, so there is nothing to undo`;
  throw new RolloutRefusal('not-open', `${what} ${problem}`);
}

function isRecordOf({ author, message, timeMs }: ApplyRecord, summary: RolloutSummary): boolean {
  const leadMs = summary.timeMs - timeMs;
  return author === summary.author && message === summary.message && leadMs >= 0 && leadMs <= startMsMax;
}

async function undoableKeys(store: RolloutStore, records: RolloutRecords, id: string): Promise<string[] | null> {
  try {
    const { restorations, schemas } = await readRestorations(store, records, id);
    // An undo that restores the schemas too is validated against those, which its values have passed before.
    const isValid = schemas !== null || (await passesSchemas(store, restorations));
    return isValid ? restorations.map(({ key }) => key) : null;
  } catch (error) {
    if (error instanceof RolloutRefusal) return null;
    throw error;
  }
}

async function readRestorations(
  store: RolloutStore,
  records: RolloutRecords,
  id: string,
): Promise<Pick<Undo, 'restorations' | 'schemas'>> {
  const listed = readUndo(records.value(store.keys.undo(id)));
  const last = listed?.at(-1);
  const schemaEntry = last?.key === schemaKeys(store.prefix).current ? last : null;
  const entries = listed && (schemaEntry === null ? listed : listed.slice(0, -1));
  const notKept = (what: string): RolloutRefusal =>
    new RolloutRefusal(
      'not-kept',
      `${what} that the rollout ${id} replaced was purged, is no longer kept, or has not reached this region, so nothing was undone; apply the value that you want`,
    );
  if (entries === null || entries.some(({ key }) => !key.startsWith(store.prefix))) throw notKept('a value');
  const { values } = await store.readKeys(entries.map(({ key }) => key));
  const restorations = entries.map((entry, index): Restoration => {
    const [stored, value] = [values.get(entry.key), records.value(store.keys.replaced(id, index))];
    if (entry.existed && value === null) throw notKept(`the value of ${entry.key}`);
    if ((stored === undefined ? null : stored.value === null ? '' : hashOf(stored.value)) === entry.hash)
      return { ...entry, stored, value };
    throw new RolloutRefusal(
      'changed',
      `${entry.key} has changed since the promotion, so nothing was undone; see skerry kv history`,
    );
  });
  return { restorations, schemas: schemaEntry && (await undoSteps(store, id, schemaEntry)) };
}

/** The keys that were secret during the rollout, or are now. */
async function secretKeys(
  store: RolloutStore,
  changes: readonly ChangeStatus[] | null,
  keys: readonly string[],
): Promise<Set<string>> {
  const verdicts = await store.db.validate?.(
    keys.map((key) => ({ key, value: null })),
    callOptionsOf(store.options),
  );
  const earlier = (changes ?? []).filter(({ hidden }) => hidden).map(({ key }) => key);
  return new Set([...earlier, ...keys.filter((_, index) => verdicts?.[index]?.secret ?? changes === null)]);
}
