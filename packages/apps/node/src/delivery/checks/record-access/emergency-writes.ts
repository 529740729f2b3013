import { equalBytes } from '@skerry/base';
import {
  decodeSchemaRecord,
  encodeSchemaRecord,
  isLeasedReport,
  parseRecordKey,
  recordKey,
  rolloutKeys,
  schemaKeys,
} from '@skerry/delivery-records';
import { isReadStep, isSystemKey, type TxnOperation } from '@skerry/protocol';
import type { Answer, ClientRequest } from '@skerry/replica';
import type { Rights } from '../../../callers/rights.ts';
import { isOperatorAbort } from './aborts.ts';
import { branchesOf, changesIn, placeOf } from './schema-changes.ts';

/*
 * What the action `bypass` allows without `write` or `schema`: the writes of the emergency commands. Each one
 * needs a reason, which is audited, except for an abort and for the lease of a controller, which are audited without one.
 */

type Operation = ClientRequest['operation'];

export interface EmergencyWrite {
  /** The keys that the caller may write only because of `bypass`. */
  readonly keys: readonly string[];
  /** The request is allowed only once it has the reason of a bypass. */
  readonly lacksReason: boolean;
  /** Set if the request is allowed only if it restores the schemas that a rollout has replaced. */
  readonly undo: SchemaUndo | null;
}

export interface SchemaUndo {
  readonly prefix: string;
  readonly rollout: string;
  /** The schema record that the request puts in force. Null deletes it. */
  readonly value: Uint8Array | null;
}

/** Returns null if the action `bypass` adds nothing to the caller's other rights for this operation. */
export function emergencyWriteOf(operation: Operation, rights: Rights): EmergencyWrite | null {
  const all = rights.withRecords;
  const undo = schemaUndoOf(operation);
  const keys = emergencyKeys(operation, undo).filter((key) => all.may('bypass', key) && !all.may('write', key));
  if (keys.length === 0) return null;
  const lacksReason = !('bypass' in operation || usesLease(operation) || isOperatorAbort(operation));
  return { keys, lacksReason, undo: undo !== null && keys.includes(schemaKeys(undo.prefix).current) ? undo : null };
}

/** True if the action `bypass` allows the use of a lease that was granted with this key. */
export function allowsLease(grantKey: string, rights: Rights): boolean {
  return isHeartbeat(grantKey) && rights.withRecords.may('bypass', grantKey);
}

function usesLease({ kind }: Operation): boolean {
  return kind === 'leaseGrant' || kind === 'leaseKeepAlive' || kind === 'renewLeases' || kind === 'leaseRevoke';
}

/** The keys of an operation that an emergency command could write in the same way. */
function emergencyKeys(operation: Operation, undo: SchemaUndo | null): readonly string[] {
  switch (operation.kind) {
    case 'set':
    case 'delete':
    case 'txn': {
      const [allowed, other] = [new Set<string>(), new Set<string>()];
      for (const steps of branchesOf(operation)) {
        const deleted = new Set(steps.flatMap(({ kind, key }) => (kind === 'delete' ? key : [])));
        for (const step of steps)
          if (!isReadStep(step)) (isEmergencyStep(step, deleted, undo) ? allowed : other).add(step.key);
      }
      // A right to a key would cover its other steps too.
      return [...allowed].filter((key) => !other.has(key));
    }
    case 'swap':
    case 'update':
    case 'expire':
    case 'restore':
      return isSystemKey(operation.key) ? [] : [operation.key];
    default:
      return usesLease(operation) && 'key' in operation && isHeartbeat(operation.key) ? [operation.key] : [];
  }
}

/** `deleted` has the keys that the step's branch deletes. */
function isEmergencyStep(step: TxnOperation, deleted: ReadonlySet<string>, undo: SchemaUndo | null): boolean {
  const { kind, key } = step;
  if (!isSystemKey(key)) return true;
  const record = parseRecordKey(key);
  if (record === null) return false;
  switch (record.kind) {
    case 'apply':
    case 'rollout':
      return true;
    // A controller writes two reports of its own, and cleans up after instances. It never speaks for an instance.
    case 'report':
      if (kind === 'delete') return !isLeasedReport(key);
      return isHeartbeat(key) || key === rolloutKeys(record.prefix).seen;
    // A bypass does not skip schemas, so it must not choose them either. They only follow an undo or a removal.
    case 'schema':
      if (undo !== null) return key === schemaKeys(undo.prefix).current;
      return kind === 'delete' && deleted.has(recordKey('apply', record.prefix));
  }
}

function isHeartbeat(key: string): boolean {
  const record = parseRecordKey(key);
  return record?.kind === 'report' && record.name.startsWith('heartbeat/');
}

/** Recognizes the transaction of an undo that changes the schemas. It can mark its rollout as undone only once. */
function schemaUndoOf(operation: Operation): SchemaUndo | null {
  if (operation.kind !== 'txn' || operation.otherwise.length > 0) return null;
  const { compares, then } = operation;
  const [change, ...others] = changesIn(then);
  const place = change === undefined ? null : placeOf(change.key);
  if (change === undefined || others.length > 0 || place?.role !== 'current') return null;
  // The end of a lease, or a deadline, would remove the schemas or the mark later.
  if (then.some((step) => step.kind === 'set' && (step.lease !== undefined || step.expiry !== undefined))) return null;
  const under = rolloutKeys(place.prefix).controller('undone/');
  const mark = then.find(({ kind, key }) => kind === 'set' && key.startsWith(under))?.key;
  const isFirst = compares.some(
    (one) => one.kind === 'version' && one.key === mark && one.relation === '=' && one.version === null,
  );
  return mark !== undefined && isFirst
    ? { prefix: place.prefix, rollout: mark.slice(under.length), value: change.value }
    : null;
}

/** The read whose response {@link restoresSchemas} needs. */
export function replacedSchemasQuery({ prefix }: SchemaUndo, timeoutMs: ClientRequest['timeoutMs']): ClientRequest {
  return { operation: { kind: 'get', key: schemaKeys(prefix).replaced, consistent: true }, timeoutMs };
}

/** True if the undo puts exactly those schemas in force that its rollout has replaced. */
export function restoresSchemas({ rollout, value }: SchemaUndo, stored: Extract<Answer, { kind: 'key' }>): boolean {
  const replaced = stored.value === null ? null : decodeSchemaRecord(stored.value);
  if (replaced?.rollout !== rollout) return false;
  const { schemas } = replaced;
  return value === null ? schemas.length === 0 : equalBytes(value, encodeSchemaRecord({ schemas }));
}
