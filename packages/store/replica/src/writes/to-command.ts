import { noKey, type ClientRequest, type WriteId, type WriteOperation } from '@skerry/api';
import { commandIdOf } from '../state/retries/command-id.ts';
import type { Command, CommandId } from '../state/command.ts';
import { updateRequestOf, deadlineMsOf } from '../state/values/write-request.ts';

/** The distinct keys that a write touches. */
export function keysOf(operation: WriteOperation): string[] {
  if (operation.kind !== 'txn') return [operation.key];
  return [...new Set([...operation.compares, ...operation.then, ...operation.otherwise].map(({ key }) => key))];
}

/** Adds the request's author and message, if it has either and can change a register. */
export function withNote(id: WriteId, { operation, author }: ClientRequest): WriteId & CommandId {
  const message = 'message' in operation ? operation.message : undefined;
  if ((author === undefined && message === undefined) || !registerWriteKinds.has(operation.kind)) return id;
  return { ...id, note: { author: author ?? null, message: message ?? null } };
}

const registerWriteKinds: ReadonlySet<string> = new Set(['set', 'delete', 'swap', 'expire', 'txn', 'program']);

/** Converts a write operation to its log command. Returns null if an update carries an invalid causal context. */
export function toCommand(
  operation: WriteOperation,
  writeId: WriteId,
  leaseOwner: string | null = null,
): Extract<Command, { id: CommandId }> | null {
  const id = commandIdOf(writeId);
  switch (operation.kind) {
    case 'set':
      return {
        kind: 'set',
        id,
        key: operation.key,
        value: operation.value,
        expiresAtMs: deadlineMsOf(operation.expiry),
        lease: operation.lease ?? null,
      };
    case 'delete':
    case 'purge':
      return { kind: operation.kind, id, key: operation.key };
    case 'expire':
      return { kind: 'setDeadline', id, key: operation.key, expiresAtMs: deadlineMsOf(operation.expiry) };
    case 'compact':
      return { kind: 'compact', id, revision: operation.revision };
    case 'update': {
      const request = updateRequestOf(operation.change);
      return request === null
        ? null
        : { kind: 'update', id, key: operation.key, expiresAtMs: deadlineMsOf(operation.expiry), request };
    }
    case 'restore': {
      const { key, mode, upload = null, expiry, limited } = operation;
      const requests = operation.changes.map(updateRequestOf);
      if (!requests.every((request) => request !== null)) return null;
      const expiresAtMs = deadlineMsOf(expiry);
      return { kind: 'restore', id, key, expiresAtMs, upload, mode, isLimited: limited === true, requests };
    }
    case 'swap':
      return {
        kind: 'swap',
        id,
        key: operation.key,
        newValue: operation.newValue,
        oldValue: operation.oldValue,
        expiresAtMs: deadlineMsOf(operation.expiry),
        lease: operation.lease ?? null,
      };
    case 'txn':
      return { kind: 'txn', id, compares: operation.compares, then: operation.then, otherwise: operation.otherwise };
    case 'leaseGrant': {
      const { lease, ttlMs, session = null } = operation;
      if (operation.key !== noKey) return { kind: 'leaseGrant', id, lease, ttlMs };
      return { kind: 'leaseOpen', id, lease, ttlMs, owner: leaseOwner, session };
    }
    case 'leaseKeepAlive':
    case 'leaseRevoke':
      return { kind: operation.kind, id, lease: operation.lease };
  }
}
