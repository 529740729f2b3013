import { hasTypedSteps, type ClientRequest } from '@skerry/api';
import { isAtLeast } from '../state/cluster-version.ts';
import type { Versions } from '../versions/versions.ts';
import { hasDeadlines } from './deadlines.ts';
import type { Refusal } from './refusals.ts';

type Operation = ClientRequest['operation'];

/** The part of the operation that needs cluster version 0.7, as a phrase; null if there is none. */
export function featureOfVersion7(operation: Operation): string | null {
  if (operation.kind === 'restore') return 'restoring a value in one step';
  if (operation.kind === 'update' && operation.change.type === 'map') return 'a map';
  if (operation.kind === 'txn' && hasTypedSteps(operation))
    return 'a transaction with steps other than get, set and delete';
  return hasDeadlines(operation) ? 'a deadline' : null;
}

export function refusalOfVersion(operation: Operation, versions: Versions): Refusal | null {
  const feature = isAtLeast(versions.cluster, 7) ? null : featureOfVersion7(operation);
  if (feature === null) return null;
  const remedy = versions.mayReach(7)
    ? 'a new cluster reaches it once all of its regions have connected; see skerry upgrade status'
    : 'run: skerry upgrade finalize';
  return { code: 'UPGRADE_FIRST', detail: `${feature} needs cluster version 0.7; ${remedy}` };
}
