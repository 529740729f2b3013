import { transactionOf } from '../../change-set.ts';
import { applyRecordKey, decodeRecord } from '../../record.ts';
import { bypassOptionOf } from '../../store.ts';
import { decodeValue, type AbortRecord, type PromotionRecord, type StartRecord } from '../records/formats.ts';
import { findObstacle, holdsValue, type Obstacle } from '../decisions/obstacles.ts';
import { RolloutRefusal, verdictCodes, type AbortReason } from '../records/reasons.ts';
import type { RolloutRecords } from '../records/records.ts';
import { promotionSteps } from './schemas.ts';
import type { RolloutStore } from '../records/store.ts';

/* The two writes that end a rollout. Within one region they exclude each other. */

export type AbortCause = Omit<AbortRecord, 'author' | 'timeMs'> & { readonly code: AbortReason };

export const superseded: AbortCause = {
  code: 'superseded',
  reason: 'another rollout of this prefix was started concurrently, and won',
};

const replacedReason = 'another region aborted it concurrently, which replaced the reason';

/** Ends a controller's work with an abort, unless the rollout has ended already. */
export class Stop extends Error {
  readonly abort: AbortCause;

  constructor(abort: AbortCause) {
    super(abort.reason);
    this.abort = abort;
  }
}

/** Returns false if the rollout had ended already. */
export function writeAbort(store: RolloutStore, id: string, cause: AbortCause): Promise<boolean> {
  const { code, commit } = cause;
  const attribution = store.attribution();
  const then = [
    { set: store.keys.abort(id), value: JSON.stringify({ ...cause, ...attribution, region: store.region }) },
  ];
  const verdict: AbortRecord = { code, reason: replacedReason, ...(commit && { commit }), ...attribution };
  if (verdictCodes.includes(code)) then.push({ set: store.keys.verdict(id, code), value: JSON.stringify(verdict) });
  return store.write({ if: store.notEnded(id), then });
}

/** Applies the candidate atomically. `changed` means that a condition failed, and that the caller must look again. */
export async function writePromotion(
  store: RolloutStore,
  { records, start }: { readonly records: RolloutRecords; readonly start: StartRecord },
  remarks: Pick<PromotionRecord, 'forced' | 'untested'>,
): Promise<Obstacle | 'promoted' | 'changed'> {
  const { id, changes, recordVersion, message } = start;
  const stored = await store.readKeys(changes.map(({ key }) => key));
  // A token that may write this prefix could store a start that names other keys, for a controller with more rights to write.
  if (changes.some(({ key }) => !key.startsWith(store.prefix)))
    throw new RolloutRefusal('invalid', `the rollout changes keys outside of ${store.prefix}; abort it`);
  const obstacle = findObstacle(records, start, stored);
  if (obstacle !== null) return obstacle;
  const key = applyRecordKey(store.prefix);
  const bytes = records.value(start.schemas ? store.keys.applyRecordWithSchemas(id) : store.keys.applyRecord(id));
  const record = bytes && decodeRecord(bytes);
  const version = (await store.get(key))?.version ?? null;
  if (record === null) return { kind: 'lag', key };
  if (version !== recordVersion)
    return { kind: stored.region === start.region || (version ?? '') > (recordVersion ?? '') ? 'hotfix' : 'lag', key };
  const schemas = await promotionSteps(store, start);
  if ('kind' in schemas) return schemas;
  const all = changes.map((change) => {
    const [current, value] = [stored.values.get(change.key), decodeValue(change)];
    // An equal value is still written to remove its deadline, and a missing key is deleted in case it is only hidden.
    const isStored = current !== undefined && current.expiresAtMs === undefined && holdsValue(current, value);
    return { ...change, value, version: current?.version ?? null, isStored };
  });
  const written = all.filter(({ isStored }) => !isStored);
  const txn = transactionOf({ prefix: store.prefix, changes: written, record, recordVersion });
  const kept = all.filter(({ isStored }) => isStored).map((change) => ({ key: change.key, version: change.version }));
  const promotion = {
    set: store.keys.promotion(id),
    value: JSON.stringify({ ...store.attribution(), region: stored.region ?? store.region, forced: false, ...remarks }),
  };
  const isWritten = await store.write(
    {
      if: [...store.stillOpen(id), ...kept, ...schemas.if, ...(txn.if ?? [])],
      then: [promotion, ...schemas.then, ...(txn.then ?? [])],
    },
    {
      skipSchema: store.options.skipSchema === true,
      ...bypassOptionOf(store.options),
      ...(message !== null && { message }),
    },
  );
  return isWritten ? 'promoted' : 'changed';
}
