import { withoutNested } from '@skerry/base';
import { recordsUnder } from '@skerry/delivery-records';
import { allSteps, leasesPerRequestMax, noKey, type ProgramStep } from '@skerry/protocol';
import {
  isForeignLease,
  leaseKeysIn,
  leaseQueryRequest,
  withLeaseViewer,
  type Answer,
  type ClientRequest,
  type LeaseKeys,
  type NodeAnswer,
} from '@skerry/replica';
import type { Decision } from './decide.ts';
import { rightsOver } from '../delivery/checks/record-access/delivery-records.ts';
import { allowsLease } from '../delivery/checks/record-access/emergency-writes.ts';
import type { Rights } from '../callers/rights.ts';

type Operation = ClientRequest['operation'];

interface LeaseCaller {
  /** The owner of the leases that the caller grants. */
  readonly name: string | null;
  readonly rights: Rights;
  /** True if the action `bypass` has allowed the request in place of `write`. */
  readonly isEmergency?: boolean;
}

/**
 * Adds to a `leases` operation which leases and keys its caller may see. `name` is the owner name of the caller's
 * leases.
 */
export function withViewer(request: ClientRequest, name: string | null, rights: Rights): ClientRequest {
  if (request.operation.kind !== 'leases' || rights.may('read', '')) return request;
  return withLeaseViewer(request, { name, prefixes: rights.allowedPrefixes('read', '') });
}

/**
 * The queries whose responses {@link decideLeases} needs. Null if the request uses no lease, or the caller may write
 * every key. Lease names are unique only within a partition, so there is one query for each key that a lease is used
 * with.
 */
export function leaseQueries({ operation, timeoutMs }: ClientRequest, rights: Rights): readonly ClientRequest[] | null {
  if (rights.may('write', '')) return null;
  const uses = leaseUsesOf(operation);
  if (uses.length === 0) return null;
  const reports = rights.withRecords.allowedPrefixes('write', recordsUnder('report', ''));
  const prefixes = withoutNested([...rights.allowedPrefixes('write', ''), ...reports]);
  return uses.map(({ key, leases }) => leaseQueryRequest(key, { leases, prefixes }, timeoutMs));
}

/**
 * Attaching, renewing and revoking need write access to the key that the lease was granted with. A lease without a record of that key
 * needs write access to all of its keys, unless the caller's token granted it without a key.
 * A lease that does not exist is left for the core to report.
 */
export function decideLeases(request: ClientRequest, answers: readonly Answer[], user: LeaseCaller): Decision {
  const failure = answers.find((answer) => answer.kind !== 'renewed' || answer.timeout);
  if (failure !== undefined) return { kind: 'answer', answer: failure.kind === 'error' ? failure : noQuorum };
  const foreign = new Set(answers.flatMap((answer) => foreignLeases(leaseKeysIn(answer), user)));
  const [first] = foreign;
  if (first === undefined) return { kind: 'pass', request, responseFilter: null };
  const { operation } = request;
  if (operation.kind !== 'renewLeases' || operation.leases.every((lease) => foreign.has(lease)))
    return {
      kind: 'refuse',
      why: `lease ${first} belongs to a key that this caller may not write; use a lease with another ID`,
    };
  // Renew the allowed leases: one expired lease whose name another caller has reused must not make the client lose the
  // others.
  const leases = operation.leases.filter((lease) => !foreign.has(lease));
  const responseFilter = (answer: NodeAnswer): NodeAnswer =>
    answer.kind === 'renewed' ? { ...answer, ended: [...answer.ended, ...foreign] } : answer;
  return { kind: 'pass', request: { ...request, operation: { ...operation, leases } }, responseFilter };
}

export function mayUseLeases(reports: readonly LeaseKeys[], user: LeaseCaller): boolean {
  return foreignLeases(reports, user).length === 0;
}

const noQuorum: Answer = {
  kind: 'error',
  code: 'NO_LEADER',
  detail:
    'access to the lease could not be checked in time, so nothing was changed; retry when the region has a quorum',
};

/**
 * The leases that the caller may not use. After a split, several partitions report on one lease, and only one of them
 * has its record.
 */
function foreignLeases(reports: readonly LeaseKeys[], { name, rights, isEmergency }: LeaseCaller): readonly string[] {
  const recorded = new Set(reports.filter(({ grantKey }) => grantKey !== null).map(({ lease }) => lease));
  const isForeign = (report: LeaseKeys): boolean =>
    (report.grantKey !== null || !recorded.has(report.lease)) &&
    !(isEmergency === true && allowsLease(report.grantKey ?? '', rights)) &&
    isForeignLease(report, { name, prefixes: rightsOver(report.grantKey ?? '', rights).allowedPrefixes('write', '') });
  return reports.filter(isForeign).map(({ lease }) => lease);
}

function leaseUsesOf(operation: Operation): readonly { readonly key: string; readonly leases: readonly string[] }[] {
  if (operation.kind === 'renewLeases') return [operation];
  if (operation.kind === 'program') return usesOfProgram(operation.steps);
  if (operation.kind === 'txn') return [...operation.then, ...operation.otherwise].flatMap(leaseUseOf);
  return operation.kind === 'leaseGrant' || !('lease' in operation) ? [] : leaseUseOf(operation);
}

/** A program runs in a region with one partition, so its leases share queries. To release a key, write access to it is enough. */
function usesOfProgram(steps: readonly ProgramStep[]): ReturnType<typeof leaseUsesOf> {
  const named = new Set<string>();
  for (const step of allSteps(steps)) {
    if (step.kind === 'put' && step.lease !== undefined) named.add(step.lease);
    else if (step.kind === 'lock' && step.action === 'acquire') named.add(step.session);
  }
  const leases = [...named];
  return Array.from({ length: Math.ceil(leases.length / leasesPerRequestMax) }, (_, at) => ({
    key: noKey,
    leases: leases.slice(at * leasesPerRequestMax, (at + 1) * leasesPerRequestMax),
  }));
}

function leaseUseOf({ key, lease }: { readonly key: string; readonly lease?: string }): ReturnType<typeof leaseUsesOf> {
  return lease === undefined ? [] : [{ key, leases: [lease] }];
}
