import { utf8Encode } from '@skerry/base';
import { archiveOf } from '@skerry/delivery-records';
import { superseded, writeAbort } from './endings.ts';
import { readArchive } from '../records/formats.ts';
import { verdictCodes } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import type { RolloutStore } from '../records/store.ts';

export const summariesMax = 20;
/** Every controller reads all records, so older rollouts keep their values only up to this total. */
const archivesBytesMax = 512 * 1_024;

/**
 * Deletes the records of ended rollouts. It does nothing unless all regions respond, and a later call then makes up for it.
 *
 * Regions receive deletions in any order. The abort and the promotion therefore stay for as long as the summary does: without them, a
 * start would look open again, or an instance would return to the old values.
 */
export async function cleanUp(store: RolloutStore): Promise<void> {
  if ((await store.regions())?.some(({ state }) => state === 'down') === true) return;
  const before = await store.read({ withReports: false });
  // After these steps, every region has all records of each abort and promotion in `before`. This region also has any
  // abort or promotion that was concurrent with one of them.
  if (!(await store.catchUp('all')) || !(await store.spread()) || !(await store.catchUp('all'))) return;
  const after = await store.read();
  // Of two concurrent rollouts, one is superseded. Its controller may have died before it could write the abort.
  for (const id of before.startedIds)
    if (id !== after.currentId && !after.hasEnded(id)) await writeAbort(store, id, superseded);
  const finished = finishedIds(before, after);
  for (const id of finished) await archive(store, after, id);
  if (finished.length > 0 && !(await store.spread())) return;
  await remove(store, after, obsoleteKeys(before, after));
}

/** Deletes the values that ended rollouts keep for display and for an undo, when their prefix is removed. Their summaries stay. */
export async function dropValues(store: RolloutStore): Promise<void> {
  if ((await store.get(store.keys.current)) === null) return;
  await cleanUp(store);
  const records = await store.read({ withReports: false });
  const kinds = ['archive/', 'replaced/', 'undo/'].map((name) => store.keys.controller(name));
  const hasEnded = (key: string): boolean => records.hasEnded(records.rolloutOf(key) ?? '');
  await remove(
    store,
    records,
    [...records.stored.keys()].filter((key) => kinds.some((under) => key.startsWith(under)) && hasEnded(key)),
  );
}

/** Replaces a start by the archive of its changes. The condition keeps a value that is purged meanwhile out of the archive. */
async function archive(store: RolloutStore, records: RolloutRecords, id: string): Promise<void> {
  const [start, key] = [records.start(id), store.keys.start(id)];
  if (start === null) return;
  const value = utf8Encode(JSON.stringify(archiveOf(start.changes)));
  const then = [{ set: store.keys.archive(id), value }, { delete: key }];
  if (!(await store.write({ if: [{ key, version: records.version(key) }], then }))) return;
  records.take(key, null);
  records.take(store.keys.archive(id), { value, version: '' });
}

/**
 * Returns the ended rollouts whose start record can be archived. The last promoted rollout does not qualify while an
 * instance still runs its candidate: that instance needs the start record until the promoted keys reach it.
 */
export function finishedIds(before: RolloutRecords, after: RolloutRecords): string[] {
  const running = new Set(after.instances.map(({ rollout }) => rollout));
  const last = after.lastPromotedId;
  const isNeeded = (id: string): boolean => id === last && running.has(id) && !after.stored.has(after.keys.undone(id));
  const hasSpread = (id: string): boolean =>
    before.hasEnded(id) && before.version(before.keys.promotion(id)) === after.version(after.keys.promotion(id));
  return before.startedIds.filter((id) => hasSpread(id) && !isNeeded(id));
}

/** Only keys in `before` qualify, because the start of a later rollout may still be on its way. */
export function obsoleteKeys(before: RolloutRecords, after: RolloutRecords): string[] {
  const { keys, lastPromotedId } = after;
  const summarized = new Set([...after.summaryIds.slice(0, summariesMax), lastPromotedId]);
  const kept = keptValues(after);
  const isObsolete = (key: string): boolean => {
    const id = before.rolloutOf(key);
    if (id === null || after.start(id) !== null) return false;
    const verdicts = verdictCodes.map((code) => keys.verdict(id, code));
    if ([keys.summary(id), keys.abort(id), keys.promotion(id), keys.undone(id), ...verdicts].includes(key))
      return !summarized.has(id);
    return !kept.has(key);
  };
  // The selection of a live instance stays, because its deletion could win over the selection of a concurrent rollout.
  const selections = [...before.selections]
    .filter(([process, { id }]) => after.start(id) === null && !after.reports.has(process))
    .map(([process]) => keys.selection(process));
  return [...[...before.stored.keys()].filter(isObsolete), ...selections];
}

/**
 * Returns the keys of the records that are kept to show or undo ended rollouts. The last promotion and the last rollout
 * always keep their records. Older rollouts keep theirs up to a total of `archivesBytesMax`.
 */
function keptValues(records: RolloutRecords): Set<string> {
  const { keys, lastPromotedId } = records;
  const kept = new Set<string>();
  const keysOf = (id: string): string[] => {
    const under = keys.controller(`replaced/${id}/`);
    const replaced = [...records.stored.keys()].filter((key) => key.startsWith(under));
    const { changes = [] } = readArchive(records.value(keys.archive(id))) ?? {};
    // An earlier secret is worth keeping only to undo the last promotion.
    const isKept = (key: string): boolean =>
      id === lastPromotedId || changes[Number(key.slice(under.length))]?.secret !== true;
    return [keys.archive(id), ...(records.promotion(id) === null ? [] : [keys.undo(id)]), ...replaced.filter(isKept)];
  };
  let bytes = 0;
  for (const [index, id] of records.summaryIds.entries()) {
    const isAlways = index === 0 || id === lastPromotedId;
    if (!isAlways && (index >= summariesMax || !records.stored.has(keys.archive(id)))) continue;
    const own = keysOf(id);
    if (!isAlways) bytes += own.reduce((sum, key) => sum + (records.value(key)?.length ?? 0), 0);
    if (isAlways || bytes <= archivesBytesMax) for (const key of own) kept.add(key);
  }
  return kept;
}

async function remove(store: RolloutStore, records: RolloutRecords, keys: readonly string[]): Promise<void> {
  const present = keys.filter((key) => records.stored.has(key));
  for (const chunk of store.batchesOf(present)) await store.write({ then: chunk.map((key) => ({ delete: key })) });
}
