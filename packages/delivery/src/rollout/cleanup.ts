import { supersededReason, writeAbort } from './endings.ts';
import type { RolloutRecords } from './records.ts';
import type { RolloutStore } from './store.ts';

export const summariesMax = 20;

/**
 * Deletes the records of ended rollouts. It does nothing unless all regions respond, and a later call then makes up for it.
 *
 * Regions receive deletions in any order. The abort and the promotion therefore stay for as long as the summary does: without them, a
 * start would look open again, or an instance would return to the old values.
 */
export async function cleanUp(store: RolloutStore): Promise<void> {
  if ((await store.regions())?.some(({ state }) => state === 'down') === true) return;
  const before = await store.read();
  // After these steps, every region has all of each ending in `before`, and this region has any ending that was concurrent with one.
  if (!(await store.catchUp('all')) || !(await store.spread()) || !(await store.catchUp('all'))) return;
  const after = await store.read();
  // The controller of a start that lost may have died before it could abort.
  for (const id of before.startedIds)
    if (id !== after.currentId && !after.hasEnded(id)) await writeAbort(store, id, { reason: supersededReason });
  const starts = finishedIds(before, after).map((id) => store.keys.start(id));
  await remove(store, after, starts);
  if (starts.length > 0 && !(await store.spread())) return;
  for (const key of starts) after.take(key, null);
  await remove(store, after, obsoleteKeys(before, after));
}

/** An instance that still runs the last promoted candidate is waiting for its keys, and needs the start until they arrive. */
export function finishedIds(before: RolloutRecords, after: RolloutRecords): string[] {
  const running = new Set([...after.reports.values()].map(({ rollout }) => rollout));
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
  const isObsolete = (key: string): boolean => {
    const id = before.rolloutOf(key);
    if (id === null || after.start(id) !== null) return false;
    if ([keys.summary(id), keys.abort(id), keys.promotion(id), keys.undone(id)].includes(key))
      return !summarized.has(id);
    const isForUndo = key === keys.undo(id) || key.startsWith(keys.controller(`replaced/${id}/`));
    return !isForUndo || id !== lastPromotedId;
  };
  // The selection of a live instance stays, because its deletion could win over the selection of a concurrent rollout.
  const selections = [...before.selections]
    .filter(([process, { id }]) => after.start(id) === null && !after.reports.has(process))
    .map(([process]) => keys.selection(process));
  return [...[...before.stored.keys()].filter(isObsolete), ...selections];
}

async function remove(store: RolloutStore, records: RolloutRecords, keys: readonly string[]): Promise<void> {
  const present = keys.filter((key) => records.stored.has(key));
  for (const chunk of store.batchesOf(present)) await store.write({ then: chunk.map((key) => ({ delete: key })) });
}
