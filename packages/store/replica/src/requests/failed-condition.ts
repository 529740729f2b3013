import type { WriteId } from '@skerry/api';
import { isAtLeast, type ClusterVersion } from '../state/cluster-version.ts';

/**
 * Adapts a write's ID to the cluster version. Version 0.3 cannot record a failed condition under an idempotency key, so
 * below cluster version 0.4 the write only looks for an earlier attempt.
 */
export function idAtVersion(id: WriteId, version: ClusterVersion): WriteId {
  if (id.idempotency?.mode !== 'fail' || isAtLeast(version, 4)) return id;
  const { failure: _, ...rest } = id.idempotency;
  return { ...id, idempotency: { ...rest, mode: 'lookup' } };
}
