import { jsonOrNull } from '@skerry/base';
import { parseRecordKey, rolloutKeys } from '@skerry/delivery-records';
import type { TxnOperation } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';

/* How a request aborts a rollout. Only a native set or transaction can name the record. */

type Operation = ClientRequest['operation'];

export interface Abort {
  readonly prefix: string;
  readonly rollout: string;
}

/** The rollouts that these steps abort. */
export function abortsIn(steps: readonly TxnOperation[]): Abort[] {
  return steps.flatMap((step) => {
    const record = isAbort(step) ? parseRecordKey(step.key) : null;
    const [, rollout] = /^events\/([^/]*)\/abort$/.exec(record?.name ?? '') ?? [];
    return record?.kind === 'rollout' && rollout !== undefined ? { prefix: record.prefix, rollout } : [];
  });
}

/** True if any branch may abort a rollout. It allocates nothing, because every request passes it. */
export function mayAbort(operation: Operation): boolean {
  if (operation.kind === 'txn') return operation.then.some(isAbort) || operation.otherwise.some(isAbort);
  return operation.kind === 'set' && isAbort(operation);
}

function isAbort({ kind, key }: TxnOperation): boolean {
  return key.charCodeAt(0) === 0 && kind === 'set' && key.endsWith('/abort');
}

/**
 * True if the operation does only what `skerry rollout abort` does. The conditions matter, because an abort of a promoted rollout would
 * contradict the stored values.
 */
export function isOperatorAbort(operation: Operation): boolean {
  if (operation.kind !== 'txn' || operation.otherwise.length > 0) return false;
  const [abort] = abortsIn(operation.then);
  if (abort === undefined) return false;
  const [keys, id] = [rolloutKeys(abort.prefix), abort.rollout];
  const compares = (key: string, relation: '=' | '>'): boolean =>
    operation.compares.some(
      (one) => one.kind === 'version' && one.key === key && one.relation === relation && one.version === null,
    );
  const records = [keys.abort(id), keys.controller(`verdict/${id}/operator`)];
  const isRecord = (step: TxnOperation): boolean =>
    step.kind === 'set' &&
    records.includes(step.key) &&
    step.lease === undefined &&
    step.expiry === undefined &&
    (jsonOrNull(step.value) as { readonly code?: unknown } | null)?.code === 'operator';
  return (
    compares(keys.start(id), '>') &&
    compares(keys.abort(id), '=') &&
    compares(keys.promotion(id), '=') &&
    operation.then.every(isRecord)
  );
}
