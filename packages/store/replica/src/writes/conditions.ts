/*
 * What a conditional write keeps and guards. From cluster version 0.9, the commit decides both. Until then a command cannot
 * ask for that, so the serving node decides by its own state, which may lack the latest writes.
 */
import {
  bareVersionOf,
  plainOnly,
  type ClientRequest,
  type Compare,
  type TxnOperation,
  type WriteOperation,
} from '@skerry/api';
import { deadlineOf } from '@skerry/crdt';
import type { ReplicaContext } from '../group/replica-context.ts';
import { valueAt, type Machine } from '../state/machine.ts';
import { compareHolds } from '../state/transactions/program/conditions.ts';
import { isAtLeast } from '../state/upgrades/cluster-version.ts';
import type { Command } from '../state/command.ts';

type Txn = Extract<WriteOperation, { kind: 'txn' }>;

export function commitDecides({ header }: Machine): boolean {
  return isAtLeast(header.clusterVersion, 9);
}

/** True if the request replaces a value, and names neither a deadline nor a lease. */
export function keepsDeadline({ operation, keepsDeadline: isWanted }: ClientRequest): boolean {
  if (isWanted !== true) return false;
  const write = operation.kind === 'txn' ? operation.then[0] : operation;
  const isReplaced = write?.kind === 'swap' && write.newValue !== null && write.oldValue !== null;
  return (isReplaced || write?.kind === 'set') && write.expiry === undefined && write.lease === undefined;
}

/** Adds what only the commit can decide. It needs cluster version 0.9. */
export function withConditionFields<C extends Extract<Command, { kind: 'swap' | 'txn' }>>(
  command: C,
  request: ClientRequest,
): C {
  const { operation } = request;
  const [keeps, needsOneWinner] = [keepsDeadline(request), 'oneWinner' in operation];
  if (!keeps && !needsOneWinner) return command;
  return {
    ...command,
    added: { ...command.added, ...(keeps && { keepsDeadline: true }), ...(needsOneWinner && { needsOneWinner }) },
  };
}

/** Below cluster version 0.9, a write that {@link keepsDeadline} names the one of the value that meets its conditions here. */
export function withKnownDeadline({ state, nodeContext }: ReplicaContext, request: ClientRequest): WriteOperation {
  const operation = request.operation as WriteOperation;
  if (!keepsDeadline(request) || commitDecides(state)) return operation;
  const compares = comparesOf(request);
  const [first] = compares;
  const ms = first && compares.every((one) => compareHolds(state, one)) ? deadlineOf(valueAt(state, first.key)) : 0;
  if (ms === undefined || ms <= nodeContext.clocks.wallMs()) return operation;
  const expiry = { kind: 'at', ms } as const;
  if (operation.kind === 'txn') return { ...operation, then: operation.then.map((step) => ({ ...step, expiry })) };
  return { ...operation, expiry } as WriteOperation;
}

export function comparesOf({ operation, precondition }: ClientRequest): readonly Compare[] {
  if (operation.kind === 'txn') return operation.compares;
  if (operation.kind === 'swap') return [{ kind: 'value', key: operation.key, equals: operation.oldValue }];
  return operation.kind === 'set' && precondition ? [{ kind: 'version', key: operation.key, ...precondition }] : [];
}

/** Marks each version without a digest that guards the removal of its key's whole content. */
export function withGuardedRemovals(txn: Txn): Txn {
  if (!txn.then.some(removesAll)) return txn;
  const removed = new Set(txn.then.filter(removesAll).map(({ key }) => key));
  return mapVersions(txn, (version, { key, relation }) =>
    removed.has(key) && relation !== '>' && version === bareVersionOf(version) ? `${version}-${plainOnly}` : version,
  );
}

/** The form that release 0.8 can read. */
export function withBareVersions(txn: Txn): Txn {
  return mapVersions(txn, bareVersionOf);
}

/** Every other removal names what it removes. */
function removesAll(step: TxnOperation): boolean {
  return (
    step.kind === 'delete' || (step.kind === 'update' && 'action' in step.change && step.change.action === 'reset')
  );
}

function mapVersions(txn: Txn, map: (version: string, compare: Extract<Compare, { kind: 'version' }>) => string): Txn {
  const compares = txn.compares.map((one) =>
    one.kind === 'version' && one.version !== null ? { ...one, version: map(one.version, one) } : one,
  );
  return { ...txn, compares };
}
