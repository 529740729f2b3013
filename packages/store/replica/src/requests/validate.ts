import { isWellFormed, utf8Length } from '@skerry/base';
import { addressFields, addressProblem } from '../members/addresses.ts';
import { refusalOfIntervalOperation, usesSelectFields } from '../reads/validation.ts';
import { grantProblem, leasesProblem } from '../leases/validation.ts';
import {
  badRequest,
  refusalOfKey,
  refusalOfLease,
  refusalOfTxnSize,
  refusalOfValue,
  type Refusal,
} from '../node/refusals.ts';
import type { NodeLimits } from '../node/core-api.ts';
import { refusalOfUpdateSteps } from '../transactions/step-validation.ts';
import { refusalOfProgram } from '../transactions/program-validation.ts';
import { refusalOfRestore } from '../backups/validation.ts';
import { needsQuorum } from '@skerry/crdt';
import {
  bytesIn,
  changeFields,
  fieldsProblem,
  namesProblem,
  isFlags,
  leasesPerRequestMax,
  messageBytesMax,
  noKey,
  parseGlobalTicket,
  type ControlOperation,
  type FieldKinds,
  type Operation,
  type TxnOperation,
  type ValueChange,
  wholePrefixesMax,
  pendingKeysMax,
} from '@skerry/api';
import { isVersion } from '../state/transactions/txn-layout.ts';

/** Validates an operation's fields against the limits. Returns the error, or null if the operation is valid. */
export function refusalOf(operation: Operation | ControlOperation, limits: NodeLimits): Refusal | null {
  return (
    ('message' in operation ? refusalOfMessage(operation.message) : null) ??
    refusalOfQuorumless(operation) ??
    refusalOfFields(operation, limits)
  );
}

function refusalOfQuorumless(operation: Operation | ControlOperation): Refusal | null {
  if (operation.kind === 'set' && !operation.consistent && operation.lease !== undefined)
    return badRequest('a lease requires a consistent write');
  if (operation.kind === 'delete' && !operation.consistent && operation.remoteOnly === true)
    return badRequest('remoteOnly requires a consistent delete');
  if (operation.kind === 'update' && !operation.consistent && needsQuorum(operation.change.type))
    return badRequest(`a ${operation.change.type} requires a consistent write`);
  return null;
}

function refusalOfFields(operation: Operation | ControlOperation, limits: NodeLimits): Refusal | null {
  switch (operation.kind) {
    case 'get':
    case 'purge':
    case 'read':
    case 'delete':
    case 'expire':
      return refusalOfKey(operation.key, limits);
    case 'update':
      return refusalOfKey(operation.key, limits) ?? refusalOfChange(operation.change, limits);
    case 'restore':
      return refusalOfRestore(operation, limits, refusalOfChange);
    case 'set':
      return (
        refusalOfKey(operation.key, limits) ??
        refusalOfValue(operation.value, limits) ??
        refusalOfLease(operation.lease)
      );
    case 'swap':
      return (
        refusalOfKey(operation.key, limits) ??
        refusalOfValue(operation.newValue, limits) ??
        refusalOfLease(operation.lease)
      );
    case 'leaseGrant':
      return badRequest(grantProblem(operation)) ?? refusalOfLeaseUse(operation, limits);
    case 'leases':
      return badRequest(leasesProblem(operation, limits));
    case 'leaseKeepAlive':
    case 'leaseRevoke':
      return refusalOfLeaseUse(operation, limits);
    case 'renewLeases':
      return refusalOfRenewals(operation, limits);
    case 'txn':
      return refusalOfTxn(operation, limits);
    case 'program':
      return refusalOfProgram(operation, limits);
    case 'list':
      return refusalOfList(operation, limits);
    case 'history':
    case 'range':
    case 'changes':
      return refusalOfHistory(operation, limits);
    case 'watch':
      return refusalOfWatch(operation, limits);
    case 'resolve':
      return refusalOfTicket(operation.ticket, limits);
    case 'setLockRegion':
      return operation.prefix === '' ? null : refusalOfKey(operation.prefix, limits);
    case 'changeMembers':
      return badRequest(membersProblem(operation));
    case 'addNonVoter':
    case 'addRegion':
      return badRequest(regionProblem(operation));
    default:
      return null;
  }
}

/** The fence of a global write is stored under the key that its ticket names. */
function refusalOfTicket(ticket: string, limits: NodeLimits): Refusal | null {
  const key = parseGlobalTicket(ticket)?.key;
  return key === undefined ? null : refusalOfKey(key, limits);
}

function refusalOfWatch(operation: Extract<ControlOperation, { kind: 'watch' }>, limits: NodeLimits): Refusal | null {
  if (operation.whole !== undefined && !arePartsOf(operation, operation.whole.prefixes))
    return { code: 'BAD_REQUEST', detail: `a watch takes at most ${wholePrefixesMax} prefixes, all under its own` };
  if (operation.prefix)
    return isWellFormed(operation.key)
      ? refusalOfPendingKeys(operation.pendingKeys ?? [], limits)
      : { code: 'KEY_NOT_UTF8', detail: 'prefix contains a lone surrogate' };
  return refusalOfKey(operation.key, limits) ?? refusalOfPendingKeys(operation.pendingKeys ?? [], limits);
}

function refusalOfRenewals(
  operation: Extract<ControlOperation, { kind: 'renewLeases' }>,
  limits: NodeLimits,
): Refusal | null {
  if (operation.leases.length > leasesPerRequestMax)
    return {
      code: 'LIMIT_EXCEEDED',
      detail: `one request can renew at most ${leasesPerRequestMax} leases, not ${operation.leases.length}`,
    };
  return (
    refusalOfLeaseKey(operation.key, limits) ?? operation.leases.map(refusalOfLease).find((one) => one !== null) ?? null
  );
}

function refusalOfLeaseUse({ key, lease }: { key: string; lease: string }, limits: NodeLimits): Refusal | null {
  return refusalOfLeaseKey(key, limits) ?? refusalOfLease(lease);
}

function refusalOfLeaseKey(key: string, limits: NodeLimits): Refusal | null {
  return key === noKey ? null : refusalOfKey(key, limits);
}

function refusalOfMessage(message = ''): Refusal | null {
  if (!isWellFormed(message)) return badRequest('the message contains a lone surrogate');
  const bytes = utf8Length(message);
  return badRequest(bytes > messageBytesMax ? `the message has ${bytes} bytes, the limit is ${messageBytesMax}` : null);
}

/** The latest time that a `Date` can hold. */
const timeMsMax = 8.64e15;

function refusalOfHistory(
  operation: Extract<Operation | ControlOperation, { kind: 'history' | 'range' | 'changes' }>,
  limits: NodeLimits,
): Refusal | null {
  if (operation.kind === 'changes' || (operation.kind === 'range' && operation.select !== undefined)) {
    const isKey = operation.end === undefined && !('prefix' in operation && operation.prefix);
    return (isKey ? refusalOfKey(operation.key, limits) : null) ?? refusalOfIntervalOperation(operation);
  }
  if (operation.kind === 'range' && usesSelectFields(operation))
    return badRequest('end, orStale, lastChange, filtered and within need select');
  const { key, prefix, limit } = operation;
  const isRange = operation.kind === 'range';
  if (isRange && (operation.revision === undefined) === (operation.timeMs === undefined))
    return badRequest('give either a revision or a time');
  const numbers = isRange ? [operation.revision, operation.timeMs] : [operation.sinceMs];
  if (!numbers.every((value = 0) => Number.isInteger(value) && value >= 0 && value <= timeMsMax))
    return badRequest(`a revision or time must be an integer between 0 and ${timeMsMax}`);
  const after = isRange ? operation.after : '';
  const keys = [...(prefix && key === '' ? [] : [key]), ...(after === '' ? [] : [after])];
  return (
    keys.map((one) => refusalOfKey(one, limits)).find((one) => one !== null) ??
    refusalOfList({ prefix: key, after, limit }, limits)
  );
}

function refusalOfList(
  operation: { readonly prefix: string; readonly after: string; readonly limit: number },
  limits: NodeLimits,
): Refusal | null {
  if (!isWellFormed(operation.prefix) || !isWellFormed(operation.after))
    return { code: 'KEY_NOT_UTF8', detail: 'prefix or after contains a lone surrogate' };
  if (!Number.isInteger(operation.limit) || operation.limit < 1 || operation.limit > limits.listLimitMax)
    return { code: 'BAD_REQUEST', detail: `limit must be between 1 and ${limits.listLimitMax}` };
  return null;
}

/** The most nodes or addresses in one request, as in the admin API. */
const listedMax = 64;

function membersProblem({ add, remove }: Extract<ControlOperation, { kind: 'changeMembers' }>): string | null {
  if (add.length > listedMax) return `one change can add at most ${listedMax} nodes, not ${add.length}`;
  const named = new Set(remove);
  for (const member of add) {
    if (named.has(member.node)) return `${member.node} is named more than once: add or remove each node once`;
    named.add(member.node);
    for (const field of addressFields) {
      // A node announces the addresses that were left empty.
      const problem = member[field] === '' ? null : addressProblem(field, member[field], member.node);
      if (problem !== null) return problem;
    }
  }
  return null;
}

function regionProblem({
  region,
  urls,
}: Extract<ControlOperation, { kind: 'addRegion' | 'addNonVoter' }>): string | null {
  if (urls.length > listedMax) return `a region can have at most ${listedMax} addresses, not ${urls.length}`;
  return urls.map((url) => addressProblem('peerUrl', url, `region ${region}`)).find((one) => one !== null) ?? null;
}

function refusalOfTxn(operation: Extract<Operation, { kind: 'txn' }>, limits: NodeLimits): Refusal | null {
  const all: (TxnOperation | (typeof operation.compares)[number])[] = [
    ...operation.compares,
    ...operation.then,
    ...operation.otherwise,
  ];
  const tooLarge = refusalOfTxnSize(all.length, limits);
  if (tooLarge !== null) return tooLarge;
  if (all.length === 0) return { code: 'BAD_REQUEST', detail: 'the transaction is empty' };
  for (const one of all) {
    const value = one.kind === 'set' ? one.value : one.kind === 'value' ? one.equals : null;
    const refusal =
      refusalOfKey(one.key, limits) ??
      refusalOfValue(value, limits) ??
      (one.kind === 'set' ? refusalOfLease(one.lease) : null);
    if (refusal !== null) return refusal;
    if (one.kind === 'set' && one.flags !== undefined && !isFlags(one.flags))
      return { code: 'BAD_REQUEST', detail: 'flags must be an unsigned 64-bit integer in decimal' };
    if (one.kind === 'version' && one.version !== null && !isVersion(one.version))
      return { code: 'BAD_REQUEST', detail: 'invalid version' };
  }
  return refusalOfUpdateSteps(operation, (change) => refusalOfChange(change, limits));
}

function refusalOfChange(change: ValueChange, limits: NodeLimits): Refusal | null {
  for (const [name, kind] of fieldsOf(change)) {
    const value: unknown = (change as unknown as Readonly<Record<string, unknown>>)[name];
    const min = minimums[kind];
    if (min !== undefined && (!Number.isSafeInteger(value) || (value as number) < min))
      return { code: 'BAD_REQUEST', detail: `${name} must be an integer${min < 0 ? '' : ` of at least ${min}`}` };
  }
  // Merges can make a document larger than a value, and a compaction holds all of it.
  if (change.type === 'document' && change.action === 'compact') return null;
  // A restore, or a region with a higher limit, may have added a larger element.
  if (change.type === 'set' && change.action === 'remove') return null;
  const tooLarge = bytesIn(change).reduce<Refusal | null>(
    (found, bytes) => found ?? refusalOfValue(bytes, limits),
    null,
  );
  if (tooLarge !== null || change.type !== 'map') return tooLarge;
  return badRequest(change.action === 'update' ? fieldsProblem(change.fields) : namesProblem(change.names));
}

/** The minimum value for each numeric kind of field. */
const minimums: Partial<Record<keyof FieldKinds, number>> = { integer: Number.NEGATIVE_INFINITY, count: 0, amount: 1 };

function fieldsOf(change: ValueChange): readonly (readonly [string, keyof FieldKinds])[] {
  const wanted = 'action' in change ? `${change.type}.${change.action}` : change.type;
  const found = changeFields.find(([name]) => name === wanted);
  return Object.entries(found?.[1] ?? {});
}

function arePartsOf(
  { key, prefix }: { readonly key: string; readonly prefix: boolean },
  parts: readonly string[],
): boolean {
  return (
    parts.length <= wholePrefixesMax && parts.every((part) => prefix && part.startsWith(key) && isWellFormed(part))
  );
}

function refusalOfPendingKeys(keys: readonly string[], limits: NodeLimits): Refusal | null {
  if (keys.length > pendingKeysMax)
    return badRequest(`a watch lists at most ${pendingKeysMax} pending keys; request the current state instead`);
  return keys.reduce<Refusal | null>((refusal, key) => refusal ?? refusalOfKey(key, limits), null);
}
