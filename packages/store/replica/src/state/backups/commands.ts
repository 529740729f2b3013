import { restoredBytes, restoreLimits, type RestoreOperation, type Upload } from '@skerry/api';
import {
  deadlineOf,
  decodeRequest,
  documentValue,
  encodeRequest,
  isTombstone,
  liftedLimits,
  LimitError,
  prepareSequence,
  valueType,
  WrongTypeError,
  type UpdateRequest,
  type WriteRequest,
} from '@skerry/crdt';
import { compareText } from '@skerry/base';
import { hasRule } from '../legacy/replay-rules.ts';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { storedValueAt, valueAt, type Machine, type WriteDefinitions } from '../machine.ts';
import { bool, count, deadline, decoded, encoded, list, oneOf, optional, record, text } from '../encoding/record.ts';
import type { CommandResult, Rejection } from '../result.ts';
import { stagePart, takeParts } from './uploads.ts';
import { refusalOfEdit, withCompactionRules } from '../values/document-writes.ts';
import { clearingFields, mustSpareHidden, sparedHidden, type ClearingFields } from '../expiry/hidden-values.ts';
import { refusalOfDeadline } from '../values/commands.ts';

type RequestOf<Type extends UpdateRequest['type']> = Extract<UpdateRequest, { readonly type: Type }>;

/** See {@link RestoreOperation}. */
export interface RestoreCommand {
  readonly kind: 'restore';
  readonly id: CommandId;
  readonly key: string;
  readonly expiresAtMs?: number | undefined;
  readonly upload: Upload | null;
  readonly mode: RestoreOperation['mode'];
  readonly isLimited: boolean;
  readonly requests: readonly UpdateRequest[];
  readonly added?: ClearingFields;
}

const requestsLayout = list<UpdateRequest>({ write: encodeRequest, read: decodeRequest });

export const restoreCommands: WriteDefinitions<RestoreCommand> = {
  restore: {
    code: 57,
    fields: {
      id: commandId,
      key: text,
      expiresAtMs: deadline,
      upload: optional(record<Upload>({ id: count, part: count })),
      mode: oneOf('mode of a restore', ['stage', 'create', 'update', 'replace']),
      isLimited: bool,
      requests: requestsLayout,
    },
    added: clearingFields,
    answer(machine, command) {
      if (mustSpareHidden(machine, command)) return sparedHidden;
      const { id, key, upload, mode } = command;
      const data = encoded(requestsLayout, command.requests);
      const name = upload && { ...upload, client: id.client, key };
      if (name !== null && mode === 'stage') {
        stagePart(machine, name, data);
        return { kind: 'applied', stamp: null };
      }
      const staged = name === null ? [] : takeParts(machine, name);
      if (staged === null)
        return reject('NOT_FOUND', 'parts of the value are missing after a split or a new session; repeat the restore');
      const requests = joinedRequests([
        ...staged.flatMap((part) => decoded(requestsLayout, part)),
        ...command.requests,
      ]);
      const bytes = staged.reduce((sum, { length }) => sum + length, data.length);
      return refusalOfRequests(key, requests, bytes) ?? restore(machine, { ...command, requests });
    },
  },
};

function refusalOfRequests(key: string, requests: readonly UpdateRequest[], bytes: number): Rejection | null {
  const { bytesMax, changesMax } = restoreLimits;
  const type = requests[0]?.type;
  if (requests.some((request) => request.type !== type))
    return reject('BAD_REQUEST', 'the changes of a restore must have one type');
  if (type === 'document' && requests.length > 1)
    return reject('BAD_REQUEST', 'a restore cannot both change and compact a document');
  const size = restoredBytes(key, { count: requests.length, bytes });
  if (size > bytesMax) return reject('LIMIT_EXCEEDED', `the restore has ${size} bytes, the limit is ${bytesMax}`);
  if (type === 'set' || requests.length <= changesMax) return null;
  return reject(
    'LIMIT_EXCEEDED',
    `the restore of a ${type} has ${requests.length} changes, the limit is ${changesMax}`,
  );
}

function restore(machine: Machine, command: RestoreCommand): CommandResult {
  const { values } = machine;
  const { key, mode, isLimited } = command;
  const exists = valueType(valueAt(machine, key)) !== null;
  if (mode !== 'replace' && exists !== (mode === 'update')) return { kind: 'refused', value: null, stamp: null };
  const stored = storedValueAt(machine, key);
  const refusal = refusalOfDocument(machine, command) ?? refusalOfBareDeadline(machine, command);
  if (refusal !== null) return refusal;
  const writes = writesOf(machine, command);
  const identity = values.nextIdentity();
  const limits = isLimited ? identity.limits : liftedLimits(stored, writes.length);
  let operations: ReturnType<typeof prepareSequence>;
  try {
    operations = prepareSequence(stored, writes, { ...identity, limits });
  } catch (error) {
    if (error instanceof WrongTypeError) return { kind: 'error', code: 'WRONG_TYPE' };
    if (error instanceof RangeError) return { kind: 'error', code: 'LIMIT_EXCEEDED' };
    if (!(error instanceof LimitError)) throw error;
    return reject(
      'LIMIT_EXCEEDED',
      `${error.message}; restore ${JSON.stringify(key)} with a role that allows "operate"`,
    );
  }
  if (operations === null)
    return reject('LIMIT_EXCEEDED', `this region's share of ${JSON.stringify(key)} is too small; gather more first`);
  return values.writeTogether(key, operations);
}

/** A restore without changes gives its deadline to whatever the key holds, as `expire` does. */
function refusalOfBareDeadline(
  machine: Machine,
  { key, mode, requests, expiresAtMs }: RestoreCommand,
): CommandResult | null {
  const isBare = mode === 'update' && requests.length === 0 && expiresAtMs !== undefined;
  if (!isBare || !hasRule(machine.header.clusterVersion, 'checksRestoredDeadline')) return null;
  return refusalOfDeadline(machine, key, valueAt(machine, key));
}

function refusalOfDocument(
  machine: Machine,
  { key, mode, upload, isLimited, requests }: RestoreCommand,
): Rejection | null {
  const [request] = requests;
  if (request?.type !== 'document') return null;
  const value = mode === 'update' ? storedValueAt(machine, key) : null;
  if (request.action === 'change') {
    // An operator restores a saved document as it was, even if it has a change without its dependencies.
    if (value === null && !isLimited) return null;
    return refusalOfEdit(machine.header, request.bytes, { value, timeMs: machine.values.expiry.timeMs });
  }
  if (value === null) return reject('BAD_REQUEST', 'a compaction needs the mode "update"');
  // Any writer may compact in parts, but must not grow a document that way.
  const bytesMax = 2 * (documentValue(value)?.chunks ?? []).reduce((sum, { length }) => sum + length, 0);
  if (!isLimited || upload === null || request.bytes.length <= bytesMax) return null;
  return reject('LIMIT_EXCEEDED', `the compaction of ${JSON.stringify(key)} has over twice the size of the document`);
}

/** The deadline is set last. If it has passed, each later change would otherwise start from nothing. */
function writesOf(machine: Machine, { key, mode, requests, expiresAtMs }: RestoreCommand): WriteRequest[] {
  const stored = storedValueAt(machine, key);
  const deletes = mode !== 'update' && stored !== null && !isTombstone(stored);
  const keepsDeadline = expiresAtMs === undefined || (mode === 'update' && expiresAtMs === deadlineOf(stored));
  return [
    ...(deletes ? [{ type: 'delete' } as const] : []),
    ...requests.map((request) => withCompactionRules(machine.header, machine.duplicates.resolveContext(request))),
    ...(keepsDeadline ? [] : [{ type: 'deadline', expiresAtMs } as const]),
  ];
}

function reject(code: Rejection['code'], detail: string): Rejection {
  return { kind: 'rejected', code, detail };
}

/** Joins the pieces into which a client has divided the changes of a document or a map, so that each is one write again. */
function joinedRequests(requests: readonly UpdateRequest[]): readonly UpdateRequest[] {
  const runs: UpdateRequest[][] = [];
  for (const request of requests) {
    const run = runs.at(-1);
    if (run !== undefined && continues(run[0] as UpdateRequest, request)) run.push(request);
    else runs.push([request]);
  }
  return runs.map((run) => {
    const first = run[0] as UpdateRequest;
    if (run.length === 1) return first;
    return first.type === 'map' ? joinedMap(run as RequestOf<'map'>[]) : joinedDocument(run as RequestOf<'document'>[]);
  });
}

function continues(first: UpdateRequest, next: UpdateRequest): boolean {
  return (next.type === 'document' || next.type === 'map') && first.type === next.type && first.action === next.action;
}

function joinedDocument(pieces: readonly RequestOf<'document'>[]): UpdateRequest {
  const bytes = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.bytes.length, 0));
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece.bytes, at);
    at += piece.bytes.length;
  }
  const operations = pieces.reduce((sum, piece) => Math.min(sum + piece.operations, Number.MAX_SAFE_INTEGER), 0);
  return { ...(pieces[0] as RequestOf<'document'>), bytes, operations };
}

function joinedMap(pieces: readonly RequestOf<'map'>[]): UpdateRequest {
  const names = pieces.flatMap((piece) => (piece.action === 'remove' ? piece.names : []));
  if (pieces[0]?.action === 'remove')
    return { type: 'map', action: 'remove', names: [...new Set(names)].sort(compareText) };
  const fields = new Map(pieces.flatMap((piece) => (piece.action === 'update' ? piece.fields : [])));
  return { type: 'map', action: 'update', fields: [...fields].sort(([a], [b]) => compareText(a, b)) };
}
