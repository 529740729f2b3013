import type { ClientRequest } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import { writtenMsOf, type Lease } from '../state/leases/leases.ts';
import { grantKeyOf, type LeaseKeys } from './lease-keys.ts';
import { sharedLeasesOf, type RenewalRequest } from './renewals.ts';

/** What this node's own state, which may be stale, says about the leases of a renewal. */
export interface LocalLeaseKeys {
  /** They show only the key or the owner of each grant, which never change. They may allow a renewal, but not refuse it. */
  readonly reports: readonly LeaseKeys[];
  /** The request to serve in place of the original. It does not renew a later lease of the same name. */
  readonly request: RenewalRequest;
}

/** By the lease's record, which is one object for as long as the lease is only renewed. */
const cachedReports = new WeakMap<Lease, LeaseKeys>();

/** Lets a server authorize a renewal without a consistent read. Returns null if it needs that read. */
export function localLeaseKeys(replica: ReplicaContext, request: ClientRequest): LocalLeaseKeys | null {
  const leases = sharedLeasesOf(request);
  if (leases === null) return null;
  const { state } = replica;
  const authorizedAtMs = state.header.clusterMs;
  const reports: LeaseKeys[] = [];
  for (const lease of leases) {
    const record = state.leases.recordOf(lease);
    if (record === null || writtenMsOf(record) >= authorizedAtMs) return null;
    const report = cachedReports.get(record) ?? reportOf(replica, lease, record);
    if (report === null) return null;
    cachedReports.set(record, report);
    reports.push(report);
  }
  return { reports, request: { authorizedAtMs, ...request } };
}

function reportOf({ state }: ReplicaContext, lease: string, { keyless }: Lease): LeaseKeys | null {
  const report = { lease, grantKey: grantKeyOf(state, lease), outsideKey: null };
  if (report.grantKey !== null) return report;
  // Attached keys can change, so the lease counts as empty, which leaves it to its owner.
  return keyless?.owner == null ? null : { ...report, owned: { owner: keyless.owner, isEmpty: true } };
}
