import { restoreLimits, type RestoreOperation, type ValueChange } from '@skerry/api';
import type { NodeLimits } from '../node/core-api.ts';
import { badRequest, refusalOfKey, type Refusal } from '../node/refusals.ts';

/** `refusalOfChange` validates one change, as for an update. */
export function refusalOfRestore(
  { key, changes, mode, upload, limited }: RestoreOperation,
  limits: NodeLimits,
  refusalOfChange: (change: ValueChange, limits: NodeLimits) => Refusal | null,
): Refusal | null {
  if (mode === 'stage' && upload === undefined) return badRequest('a staged part needs an upload');
  if (upload !== undefined && upload.part >= restoreLimits.partsMax)
    return { code: 'LIMIT_EXCEEDED', detail: `a restore can have at most ${restoreLimits.partsMax} parts` };
  // The command checks the size of the whole value, and names the right that lifts its limit.
  const anySize = { ...limits, valueBytesMax: Number.POSITIVE_INFINITY };
  // A set within the limit has at most this many elements, and a restore may remove as many.
  const changesMax = limited === true ? Math.max(restoreLimits.changesMax, limits.valueBytesMax / 8) : Infinity;
  if (changes.length > changesMax) {
    const detail = `the restore has ${changes.length} changes; more than ${changesMax} need a role that allows "operate"`;
    return { code: 'LIMIT_EXCEEDED', detail };
  }
  for (const change of changes) {
    if (change.type === 'boundedCounter' && change.action === 'gather') return badRequest('a restore cannot gather');
    const refusal = refusalOfChange(change, anySize);
    if (refusal !== null) return refusal;
  }
  return refusalOfKey(key, limits);
}
