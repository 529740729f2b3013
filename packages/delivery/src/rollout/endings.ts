import { transactionOf } from '../change-set.ts';
import { applyRecordKey, decodeRecord } from '../record.ts';
import { findObstacle, holdsValue, type Obstacle } from './evidence.ts';
import { decodeValue, type AbortRecord, type StartRecord } from './formats.ts';
import type { RolloutRecords } from './records.ts';
import { RolloutRefusal, type RolloutStore } from './store.ts';

/* The two writes that end a rollout. Within one region they exclude each other. */

export type AbortCause = Omit<AbortRecord, 'author' | 'timeMs'>;

export const supersededReason = 'another rollout of this prefix was started concurrently, and won';

/** Returns false if the rollout had ended already. */
export function writeAbort(store: RolloutStore, id: string, cause: AbortCause): Promise<boolean> {
  const value = JSON.stringify({ ...cause, ...store.attribution() });
  return store.write({ if: store.notEnded(id), then: [{ set: store.keys.abort(id), value }] });
}

export function obstacleReason({ kind, key }: Obstacle): string {
  const what = key.startsWith('\0') ? 'the apply record' : key;
  return kind === 'hotfix'
    ? `${what} was changed during the rollout, and the promotion would erase that change`
    : `this region does not have the version of ${what} that the rollout replaces`;
}

/** Why the rollout can never be promoted, because one of its keys was written meanwhile; null if none was. */
export async function readHotfix(store: RolloutStore, records: RolloutRecords): Promise<string | null> {
  const { open } = records;
  const obstacle = open && findObstacle(records, open, await store.readKeys(open.changes.map(({ key }) => key)));
  return obstacle?.kind === 'hotfix' ? obstacleReason(obstacle) : null;
}

/** Applies the candidate atomically. `changed` means that a condition failed, and that the caller must look again. */
export async function writePromotion(
  store: RolloutStore,
  records: RolloutRecords,
  start: StartRecord,
): Promise<Obstacle | 'promoted' | 'changed'> {
  const { id, changes, recordVersion, message } = start;
  const stored = await store.readKeys(changes.map(({ key }) => key));
  // A token that may write this prefix could store a start that names other keys, for a controller with more rights to write.
  if (changes.some(({ key }) => !key.startsWith(store.prefix)))
    throw new RolloutRefusal(`the rollout changes keys outside of ${store.prefix}; abort it`);
  const obstacle = findObstacle(records, start, stored);
  if (obstacle !== null) return obstacle;
  const key = applyRecordKey(store.prefix);
  const bytes = records.value(store.keys.applyRecord(id));
  const record = bytes && decodeRecord(bytes);
  const version = (await store.get(key))?.version ?? null;
  if (record === null) return { kind: 'lag', key };
  if (version !== recordVersion)
    return { kind: stored.region === start.region || (version ?? '') > (recordVersion ?? '') ? 'hotfix' : 'lag', key };
  const all = changes.map((change) => {
    const [current, value] = [stored.values.get(change.key), decodeValue(change)];
    return { ...change, value, version: current?.version ?? null, isStored: holdsValue(current, value) };
  });
  const written = all.filter(({ isStored }) => !isStored);
  const txn = transactionOf({ prefix: store.prefix, changes: written, record, recordVersion });
  const kept = all.filter(({ isStored }) => isStored).map((change) => ({ key: change.key, version: change.version }));
  const promotion = { set: store.keys.promotion(id), value: JSON.stringify(store.attribution()) };
  const isWritten = await store.write(
    { if: [...store.stillOpen(id), ...kept, ...(txn.if ?? [])], then: [promotion, ...(txn.then ?? [])] },
    { skipSchema: store.options.skipSchema === true, ...(message !== null && { message }) },
  );
  return isWritten ? 'promoted' : 'changed';
}
