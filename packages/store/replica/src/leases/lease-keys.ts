import { utf8Decode, utf8Encode } from '@skerry/base';
import { registerValue } from '@skerry/crdt';
import { leasesPerRequestMax, noKey, type Answer, type ClientRequest } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { WaitingRead } from '../group/reads.ts';
import type { StateMachine } from '../state/state-machine.ts';
import type { Responder } from '../node/responder.ts';
import { ProxyWaiter } from '../writes/proxy-waiter.ts';
import { tell, type WriteWaiter, type WriteOutcome } from '../writes/waiting-writes.ts';
import type { Writes } from '../writes/writes.ts';
import { refusalOfLease } from '../node/refusals.ts';

/*
 * The lease information that the server's access rules need.
 * The key that a lease was granted with is stored in a system key that is attached to the lease. That record is
 * deleted with the lease.
 */

const recordPrefix = '\u0000skerry/lease/';

/** One partition's information about an existing lease. */
export interface LeaseKeys {
  readonly lease: string;
  /** The key that the lease was granted with. Null if this partition has no record of it. */
  readonly grantKey: string | null;
  /** If `grantKey` is null: an attached key that is under none of the query's prefixes, if there is one. */
  readonly outsideKey: string | null;
  /** Present if a token granted the lease without a key. */
  readonly owned?: { readonly owner: string; readonly isEmpty: boolean };
}

/** A caller whose read or write access is limited to some keys. */
export interface LeaseUser {
  /** The name of its token, if it has one. */
  readonly name: string | null;
  /** The prefixes to which it has the required access, sorted. No prefix contains another. */
  readonly prefixes: readonly string[];
}

/**
 * True if the caller may not use the lease. The caller needs access to the key of the grant or, if none is recorded, to
 * every attached key. The owner of a keyless lease needs neither, and is the only caller that may use it while no key
 * is attached.
 */
export function isForeignLease({ grantKey, outsideKey, owned }: LeaseKeys, { name, prefixes }: LeaseUser): boolean {
  if (grantKey !== null) return !prefixes.some((prefix) => grantKey.startsWith(prefix));
  if (owned === undefined) return outsideKey !== null;
  return owned.owner !== name && (owned.isEmpty || outsideKey !== null);
}

interface LeaseQuery {
  readonly leases: readonly string[];
  readonly prefixes: readonly string[];
}

/** Only a server sets these fields; the client protocol has no encoding for them. */
type LeaseRequest = ClientRequest & {
  readonly leaseQuery?: LeaseQuery;
  readonly recordsGrantKey?: true;
  readonly leaseViewer?: LeaseUser;
};
type LeaseAnswer = Answer & { readonly leaseKeys?: readonly LeaseKeys[] };

interface LeasingReplica extends ReplicaContext {
  readonly writes: Writes;
  linearize(read: WaitingRead): void;
}

/**
 * A linearizable read of the leases of `key`'s partition. It is sent as a renewal of zero leases, which reaches every
 * partition that may have them.
 */
export function leaseQueryRequest(key: string, leaseQuery: LeaseQuery, timeoutMs: number | null): LeaseRequest {
  return { operation: { kind: 'renewLeases', leases: [], key }, timeoutMs, leaseQuery };
}

export function leaseKeysIn({ leaseKeys = [] }: LeaseAnswer): readonly LeaseKeys[] {
  return leaseKeys;
}

export function withLeaseKeys(answer: Answer, leaseKeys: readonly LeaseKeys[]): LeaseAnswer {
  return leaseKeys.length === 0 ? answer : { ...answer, leaseKeys };
}

/** Makes a lease grant record its key. */
export function withGrantRecord(request: ClientRequest): LeaseRequest {
  return { ...request, recordsGrantKey: true };
}

/** Restricts a `leases` operation to the leases and keys that the caller may read. */
export function withLeaseViewer(request: ClientRequest, leaseViewer: LeaseUser): LeaseRequest {
  return { ...request, leaseViewer };
}

export function leaseViewerOf({ leaseViewer }: LeaseRequest): LeaseUser | null {
  return leaseViewer ?? null;
}

/** Serves a request built by {@link leaseQueryRequest}. Returns false for any other request. */
export function serveLeaseQuery(
  replica: LeasingReplica,
  { leaseQuery, timeoutMs }: LeaseRequest,
  responder: Responder,
): boolean {
  if (leaseQuery === undefined) return false;
  const { nodeContext } = replica;
  // A lease that is omitted here makes the original request invalid, so that request is rejected anyway.
  const leases = leaseQuery.leases.slice(0, leasesPerRequestMax).filter((lease) => refusalOfLease(lease) === null);
  const serve = (): void => {
    const { state } = replica;
    const existing = leases.filter((lease) => state.leases.find(lease) !== null);
    const found = existing.map((lease) => leaseKeysOf(state, lease, leaseQuery.prefixes));
    responder.answer(withLeaseKeys({ kind: 'renewed', ended: [], timeout: false }, found));
  };
  replica.linearize({ isOpen: responder.isOpen, serve });
  if (timeoutMs !== null)
    nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
      responder.answer({ kind: 'renewed', ended: [], timeout: true }),
    );
  return true;
}

/** Wraps the caller of a write, so that a grant that must record its key responds only after the record is written. */
export function afterGrantRecord(replica: LeasingReplica, request: LeaseRequest, waiter: WriteWaiter): WriteWaiter {
  const { operation, recordsGrantKey, timeoutMs } = request;
  if (recordsGrantKey !== true || operation.kind !== 'leaseGrant' || operation.key === noKey) return waiter;
  const { lease } = operation;
  const { nodeContext, writes } = replica;
  const startMs = nodeContext.now.monoMs;
  const isWanted = (): boolean => waiter.open;
  const record = (granted: WriteOutcome): void => {
    const { state } = replica;
    if (grantKeyOf(state, lease) !== null) return tell(waiter, granted);
    const key = recordKey(replica, lease);
    // Use a swap, because a retry of an old grant must not replace the record of a later lease of the same name.
    const values = { oldValue: registerValue(state.read(key)?.value ?? null), newValue: utf8Encode(operation.key) };
    writes.submit({
      command: { kind: 'swap', id: writes.ownIds.next(), key, lease, ...values },
      keys: [],
      retry: true,
      timeoutMs: timeoutMs === null ? null : Math.max(0, startMs + timeoutMs - nodeContext.now.monoMs),
      waiter: new ProxyWaiter(isWanted, (outcome) => (needsNewId(outcome) ? record(granted) : tell(waiter, granted))),
    });
  };
  return new ProxyWaiter(isWanted, (outcome) =>
    outcome.kind === 'lease' || outcome.kind === 'leaseOrder' ? record(outcome) : tell(waiter, outcome),
  );
}

/**
 * True if a later command of the same internal client reached the log first (see `InternalCommandIds`), or the command
 * waited until that client's retry record expired.
 */
function needsNewId(outcome: WriteOutcome): boolean {
  return outcome.kind === 'error' && (outcome.code === 'SEQUENCE_ANSWERED' || outcome.code === 'SESSION_EXPIRED');
}

export function leaseKeysOf(state: StateMachine, lease: string, prefixes: readonly string[]): LeaseKeys {
  const grantKey = grantKeyOf(state, lease);
  if (grantKey !== null) return { lease, grantKey, outsideKey: null };
  const { leases } = state;
  const report = { lease, grantKey, outsideKey: leases.keyOutside(lease, prefixes) };
  const owner = leases.find(lease)?.keyless?.owner ?? null;
  return owner === null ? report : { ...report, owned: { owner, isEmpty: leases.keysOf(lease, 1).length === 0 } };
}

export function grantKeyOf(state: StateMachine, lease: string): string | null {
  const [key] = state.leases.keysOf(lease, 1, recordPrefix);
  const value = key === undefined ? null : registerValue(state.read(key)?.value ?? null);
  return value === null ? null : utf8Decode(value);
}

/**
 * The system key for the grant record. It must hash to the lease's partition, because a lease holds only keys of that
 * partition. It includes the region, because every region has its own leases.
 */
function recordKey({ state, nodeContext }: LeasingReplica, lease: string): string {
  const { slices, options } = nodeContext;
  for (let number = 0; ; number++) {
    const key = `${recordPrefix}${options.region}/${lease}/${number}`;
    if (state.owns(key) && slices.partitionOf(key) % slices.roots === state.partition % slices.roots) return key;
  }
}
