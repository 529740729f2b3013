import { pendingKeysMax } from '@skerry/api';
import type { NodeLimits } from '../node/core-api.ts';
import { badRequest, refusalOfKey, type Refusal } from '../node/refusals.ts';

export function refusalOfPendingKeys(keys: readonly string[], limits: NodeLimits): Refusal | null {
  if (keys.length > pendingKeysMax)
    return badRequest(`a watch lists at most ${pendingKeysMax} pending keys; request the current state instead`);
  return keys.reduce<Refusal | null>((refusal, key) => refusal ?? refusalOfKey(key, limits), null);
}
