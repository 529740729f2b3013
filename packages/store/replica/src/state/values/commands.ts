import { equalBytes } from '@skerry/base';
import {
  deadlineOf,
  decodeRequest,
  encodeRequest,
  registerValue,
  valueType,
  type UpdateRequest,
  type Value,
} from '@skerry/crdt';
import { refusalOfEdit, withCompactionRules } from './document-writes.ts';
import { clearingFields, mustSpareHidden, sparedHidden, type ClearingFields } from '../expiry/hidden-values.ts';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { deleteKey, valueAt, registerAt, type Machine, type WriteDefinitions } from '../machine.ts';
import { bytes, optional, text, deadline, uint48, list } from '../encoding/record.ts';
import { flag, tagged } from '../encoding/tagged.ts';
import type { CommandResult, Rejection } from '../result.ts';
import type { WriteResult } from './values.ts';
import { leaseOriginOf } from '../leases/lease-owner.ts';
import { missOf } from '../regions/missed-removals.ts';
import { sameRegister } from './value-comparison.ts';
import { hasGlobalConditions, scopeRequired } from '../global/scope.ts';

/**
 * Consistent writes of one key. If `lease` is not null, the key is attached to that lease and is deleted when it ends.
 */
export type WriteCommand =
  | {
      readonly kind: 'set';
      readonly id: CommandId;
      readonly key: string;
      readonly value: Uint8Array;
      readonly expiresAtMs?: number | undefined;
      readonly lease: string | null;
      readonly added?: ClearingFields;
    }
  | { readonly kind: 'delete'; readonly id: CommandId; readonly key: string }
  /** Compare-and-swap. A null `oldValue` requires that the key does not exist, and a null `newValue` deletes it. */
  | {
      readonly kind: 'swap';
      readonly id: CommandId;
      readonly key: string;
      readonly newValue: Uint8Array | null;
      readonly oldValue: Uint8Array | null;
      readonly expiresAtMs?: number | undefined;
      readonly lease: string | null;
      readonly added?: SwapFields;
    }
  | {
      readonly kind: 'update';
      readonly id: CommandId;
      readonly key: string;
      readonly expiresAtMs?: number | undefined;
      readonly request: UpdateRequest;
      readonly added?: ClearingFields;
    }
  /** Changes only the deadline. */
  | { readonly kind: 'setDeadline'; readonly id: CommandId; readonly key: string; readonly expiresAtMs: number }
  /** Deletes those of the keys whose value has expired, ahead of a range delete. */
  | { readonly kind: 'deleteHidden'; readonly id: CommandId; readonly keys: readonly string[] }
  /** Ensures that the write `id` is never applied, unless it already was. */
  | { readonly kind: 'fence'; readonly id: CommandId };

interface SwapFields {
  /** The new value gets the deadline of the old one. It needs cluster version 0.9. */
  readonly keepsDeadline?: true;
  /** The caller has named no scope, so the swap is refused once the partition knows another region (I38). */
  readonly needsOneWinner?: true;
}

export const writeCommands: WriteDefinitions<WriteCommand> = {
  set: {
    code: 1,
    fields: { id: commandId, key: text, value: bytes, expiresAtMs: deadline, lease: optional(text) },
    read: (r) => ({
      kind: 'set',
      id: commandId.read(r),
      key: r.text(),
      value: r.bytes(),
      expiresAtMs: deadline.read(r),
      lease: r.bool() ? r.text() : null,
    }),
    added: clearingFields,
    answer: (machine, command) => (mustSpareHidden(machine, command) ? sparedHidden : setKey(machine, command)),
  },

  delete: {
    code: 2,
    fields: { id: commandId, key: text },
    answer(machine, { key }) {
      const miss = missOf(machine, key, { type: 'delete' });
      deleteKey(machine, key);
      return { kind: 'applied', stamp: null, ...miss };
    },
  },

  swap: {
    code: 3,
    fields: {
      id: commandId,
      key: text,
      newValue: optional(bytes),
      oldValue: optional(bytes),
      expiresAtMs: deadline,
      lease: optional(text),
    },
    added: tagged<SwapFields>({ keepsDeadline: [1, flag], needsOneWinner: [2, flag] }),
    answer(machine, { key, newValue, oldValue, lease, expiresAtMs: givenMs, added }) {
      if (added?.needsOneWinner === true && hasGlobalConditions(machine)) return scopeRequired;
      const current = valueAt(machine, key);
      const type = valueType(current);
      if (type !== null && type !== 'register') return { kind: 'error', code: 'WRONG_TYPE' };
      if (!sameValue(registerValue(current), oldValue)) return { kind: 'refused', ...registerAt(machine, key) };
      const expiresAtMs = added?.keepsDeadline === true ? deadlineOf(current) : givenMs;
      if (newValue !== null) return setKey(machine, { key, value: newValue, lease, expiresAtMs });
      if (lease !== null && machine.leases.find(lease) === null) return { kind: 'error', code: 'LEASE_NOT_FOUND' };
      deleteKey(machine, key);
      return { kind: 'applied', stamp: null };
    },
  },

  update: {
    code: 20,
    fields: { id: commandId, key: text, expiresAtMs: deadline, request: { write: encodeRequest, read: decodeRequest } },
    added: clearingFields,
    answer(machine, command) {
      if (mustSpareHidden(machine, command)) return sparedHidden;
      const { key, request, expiresAtMs } = command;
      if (request.type === 'document' && request.action === 'change') {
        const value = machine.values.read(key)?.value ?? null;
        const refusal = refusalOfEdit(machine.header, request.bytes, { value, timeMs: machine.values.expiry.timeMs });
        if (refusal !== null) return refusal;
      }
      const miss = missOf(machine, key, request);
      const isDeclined = machine.values.declines(key, request);
      const resolved = machine.duplicates.resolveContext(withCompactionRules(machine.header, request));
      const written = machine.values.write(
        key,
        expiresAtMs === undefined ? resolved : { ...resolved, expiresAtMs },
        null,
      );
      if ('error' in written) return toCommandResult(written);
      if (isDeclined) {
        const value = valueAt(machine, key);
        return { kind: 'declined', stamp: value === null ? null : written.stamp, value };
      }
      // A set, a map or a document may be large, so the result omits it. A client that needs the value reads it.
      const isLarge = request.type === 'set' || request.type === 'map' || request.type === 'document';
      return { ...written, kind: 'updated', value: isLarge ? null : valueAt(machine, key), ...miss };
    },
  },

  setDeadline: {
    code: 50,
    fields: { id: commandId, key: text, expiresAtMs: uint48 },
    answer(machine, { key, expiresAtMs }) {
      return (
        refusalOfDeadline(machine, key, valueAt(machine, key)) ??
        toCommandResult(machine.values.write(key, { type: 'deadline', expiresAtMs }, null))
      );
    },
  },

  deleteHidden: {
    code: 54,
    fields: { id: commandId, keys: list(text) },
    answer(machine, { keys }) {
      for (const key of keys) if (valueType(valueAt(machine, key)) === null) deleteKey(machine, key);
      return { kind: 'applied', stamp: null };
    },
  },

  fence: { code: 9, fields: { id: commandId }, answer: () => ({ kind: 'notApplied' }) },
};

function setKey(
  { leases, values }: Machine,
  { key, value, lease, expiresAtMs }: Omit<Extract<WriteCommand, { kind: 'set' }>, 'kind' | 'id'>,
): CommandResult {
  if (lease !== null && leases.find(lease) === null) return { kind: 'error', code: 'LEASE_NOT_FOUND' };
  return toCommandResult(values.write(key, { type: 'register', value, expiresAtMs }, lease));
}

/** Why `value`, which the caller sees under the key, cannot have a deadline; null if it can. */
export function refusalOfDeadline({ values }: Machine, key: string, value: Value | null): CommandResult | null {
  if (valueType(value) === null) return { kind: 'refused', value: null, stamp: null };
  if (valueType(value) === 'boundedCounter') return reject('a bounded counter cannot have a deadline');
  const record = values.read(key);
  if (record === null || !sameRegister(value, record.value) || (record.lease ?? leaseOriginOf(key, record)) === null)
    return null;
  return reject('the key is attached to a lease, so it cannot have a deadline; set it again, without the lease');
}

function reject(detail: string): Rejection {
  return { kind: 'rejected', code: 'BAD_REQUEST', detail };
}

function toCommandResult(written: WriteResult): CommandResult {
  return 'error' in written ? { kind: 'error', code: written.error } : written;
}

export function sameValue(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : equalBytes(a, b);
}
