import { hasTypedSteps, type ClientRequest } from '@skerry/api';
import { isAtLeast, releaseText, type Release } from '../state/cluster-version.ts';
import type { Versions } from '../versions/versions.ts';
import { hasDeadlines } from './deadlines.ts';
import type { Refusal } from './refusals.ts';

/** The part of a request that needs a cluster version, as a phrase, and that version. */
interface Feature {
  readonly name: string;
  readonly release: Release;
}

function featureOfVersion7(operation: ClientRequest['operation']): string | null {
  if (operation.kind === 'restore') return 'restoring a value in one step';
  if (operation.kind === 'update' && operation.change.type === 'map') return 'a map';
  if (operation.kind === 'txn' && hasTypedSteps(operation))
    return 'a transaction with steps other than get, set and delete';
  return hasDeadlines(operation) ? 'a deadline' : null;
}

/** The feature of the request that the cluster version lacks, or null if there is none. */
export function missingFeatureOf({ operation, regions }: ClientRequest, { cluster }: Versions): Feature | null {
  if (regions === 'global' && !isAtLeast(cluster, 8)) return { name: "regions: 'global'", release: 8 };
  const name = isAtLeast(cluster, 7) ? null : featureOfVersion7(operation);
  return name === null ? null : { name, release: 7 };
}

export function refusalOfVersion(request: ClientRequest, versions: Versions): Refusal | null {
  const feature = missingFeatureOf(request, versions);
  if (feature === null) return null;
  const remedy = versions.mayReach(feature.release)
    ? 'a new cluster reaches it once all of its regions have connected; see skerry upgrade status'
    : 'run: skerry upgrade finalize';
  return {
    code: 'UPGRADE_FIRST',
    detail: `${feature.name} needs cluster version ${releaseText(feature.release)}; ${remedy}`,
  };
}
