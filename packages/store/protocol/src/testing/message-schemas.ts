import {
  isClientId,
  isWellFormed,
  replicaIdMax,
  type ClientId,
  type NodeId,
  type RegionId,
  type ReplicaId,
} from '@skerry/base';
import { z } from 'zod';
import {
  intervalAnswerSchema,
  intervalOperationSchema,
  keyStateShape,
  selectShape,
  summarySchema,
} from './interval-schemas.ts';
import { programAnswerShape, programOperationShape } from './program-schemas.ts';
import { isRead, isWrite } from '../codec.ts';
import { changeFields, errorCodes, isErrorCode, valueTypes, type ErrorCode } from '@skerry/api';
import { leaseAnswerSchemas, leaseOperationSchemas } from './lease-schemas.ts';
import type { ClientMessage, ServerMessage } from '../messages.ts';
import type { ControlOperation, FieldKinds, Operation, ValueChange, ValueType, ValueView } from '@skerry/api';
import { errorDetailsSchema } from '../http.ts';
import { validationSchema } from '../http-schemas.ts';
import { statusAnswerSchema } from '../status-schema.ts';

/**
 * A second description of every message, in zod. Tests compare the codec with it, and hash it to detect a change that
 * needs a new protocol version. It refuses unknown fields. The end of this file checks it against the message types.
 */

const namePattern = /^[A-Za-z0-9](?:[A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/;

/** Unicode text: what UTF-8 can carry without loss. */
const text = z.string().refine(isWellFormed, { error: 'not well-formed Unicode', params: { code: 'BAD_REQUEST' } });
const key = z
  .string()
  .refine(isWellFormed, { error: 'the key is not well-formed Unicode', params: { code: 'KEY_NOT_UTF8' } });
const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array, 'expected bytes').meta({ title: 'bytes' });
const bytesOrNull = bytes.nullable();
const node = z
  .string()
  .regex(namePattern)
  .transform((value) => value as NodeId);
const region = z
  .string()
  .regex(namePattern)
  .transform((value) => value as RegionId);
const client = z
  .string()
  .regex(/^[0-9a-f]{32}$/)
  .refine(isClientId)
  .transform((value) => value as ClientId);
const code = z.enum(errorCodes as [ErrorCode, ...ErrorCode[]]).refine(isErrorCode);
const lease = z.string().regex(/^[A-Za-z0-9._-]{1,64}$/);
const uint = z.int().min(0);
const positive = z.int().min(1);
const replica = z
  .int()
  .min(0)
  .max(replicaIdMax)
  .transform((value) => value as ReplicaId);
const position = z.strictObject({ origin: replica, sequence: uint });
const dot = z.strictObject({ replica, sequence: uint });
const causality = z.strictObject({ positions: z.array(position), dots: z.array(dot) });
const partitionId = z.int().min(0).max(65_535);
const txnMarks = z.array(z.strictObject({ name: text, partitions: z.array(partitionId) }));
const wholeRequestSchema = z.strictObject({
  prefixes: z.array(key),
  sync: z.boolean(),
  seen: z.array(causality.extend({ partition: uint })),
});
const wholeProgressSchema = z.strictObject({
  parts: z.array(
    z.strictObject({
      partition: partitionId,
      txns: txnMarks,
      inDoubt: z.boolean(),
      mayBeLost: z.boolean(),
      hasRetiredSeen: z.boolean(),
    }),
  ),
  spans: z.array(z.strictObject({ count: uint, partition: partitionId, txns: txnMarks })),
  synced: z.array(partitionId),
  final: z.array(partitionId),
});
const decimal = z.string().regex(/^(?:0|-?[1-9][0-9]*)$/);
const requestId = z.int().min(0).max(0xffff_ffff);
const outcome = z.enum(['applied', 'refused', 'notApplied', 'undecided']);

const compare = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('value'), key, equals: bytesOrNull }),
  z.strictObject({ kind: z.literal('version'), key, relation: z.enum(['<', '=', '>']), version: text.nullable() }),
]);
const txnOperation = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('get'), key }),
  z.strictObject({
    kind: z.literal('set'),
    key,
    value: bytes,
    lease: lease.exactOptional(),
    flags: text.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('delete'), key }),
]);
const valueType = z.enum(Object.keys(valueTypes) as [ValueType, ...ValueType[]]);
const kinds: { readonly [Kind in keyof FieldKinds]: z.ZodType<FieldKinds[Kind]> } = {
  bytes,
  byteStrings: z.array(bytes),
  chunk: bytes,
  chunks: z.array(bytes),
  integer: z.int(),
  count: uint,
  amount: positive,
  decimal,
  boolean: z.boolean(),
  context: text,
  contextOrNull: text.nullable(),
  shares: z.array(z.strictObject({ region: text, left: decimal })),
};
const fieldsOf = (fields: Readonly<Record<string, keyof FieldKinds>>): Readonly<Record<string, z.ZodType>> =>
  Object.fromEntries(Object.entries(fields).map(([field, kind]) => [field, kinds[kind]]));
const valueChange = z.union(
  changeFields.map(([alternative, fields]) => {
    const [type = '', action] = alternative.split('.');
    const names = { type: z.literal(type), ...(action === undefined ? {} : { action: z.literal(action) }) };
    return z.strictObject({ ...names, ...fieldsOf(fields) });
  }),
) as unknown as z.ZodType<ValueChange>;
const valueView = z.union(
  Object.entries(valueTypes).map(([type, { view: fields }]) =>
    z.strictObject({ type: z.literal(type), ...fieldsOf(fields) }),
  ),
) as unknown as z.ZodType<ValueView>;
const view = valueView.exactOptional();
const memberSpec = z.strictObject({
  node,
  peerUrl: text,
  clientUrl: text,
  adminUrl: text,
  learner: z.boolean(),
  replica: replica.nullable(),
});

const message = text.exactOptional();
const bypass = text.exactOptional();
const skipSchema = z.literal(true).exactOptional();
const historyQuery = { key, prefix: z.boolean(), limit: positive, consistent: z.boolean() };

const operation = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('get'), key, consistent: z.boolean(), r: positive.exactOptional() }),
  z.strictObject({
    kind: z.literal('set'),
    key,
    value: bytes,
    consistent: z.boolean(),
    w: positive.exactOptional(),
    lease: lease.exactOptional(),
    message,
    skipSchema,
    bypass,
  }),
  z.strictObject({
    kind: z.literal('swap'),
    key,
    newValue: bytesOrNull,
    oldValue: bytesOrNull,
    lease: lease.exactOptional(),
    message,
    skipSchema,
    bypass,
  }),
  z.strictObject({
    kind: z.literal('delete'),
    key,
    consistent: z.boolean(),
    w: positive.exactOptional(),
    message,
    remoteOnly: z.boolean().exactOptional(),
    bypass,
  }),
  z.strictObject({
    kind: z.literal('list'),
    prefix: key,
    after: key,
    limit: positive,
    consistent: z.boolean(),
    keysOnly: z.boolean(),
    toDelete: z.literal(true).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('txn'),
    compares: z.array(compare),
    then: z.array(txnOperation),
    otherwise: z.array(txnOperation),
    message,
    skipSchema,
    bypass,
  }),
  z.strictObject({
    kind: z.literal('watch'),
    key,
    prefix: z.boolean(),
    cursor: text.nullable(),
    whole: wholeRequestSchema.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('receipt'), receipt: text, wait: z.boolean() }),
  z.strictObject({ kind: z.literal('resolve'), ticket: text }),
  ...leaseOperationSchemas({ text, key, lease }),
  z.strictObject({ kind: z.literal('conflicts'), prefix: key, limit: positive, before: text.exactOptional() }),
  z.strictObject({ kind: z.literal('status') }),
  z.strictObject({
    kind: z.literal('transferLeadership'),
    partition: uint.max(65_535).nullable(),
    to: node.nullable(),
  }),
  z.strictObject({
    kind: z.literal('changeMembers'),
    add: z.array(memberSpec),
    remove: z.array(node),
    force: z.literal(true).exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('read'),
    key,
    type: valueType,
    consistent: z.boolean(),
    r: positive.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('update'),
    key,
    change: valueChange,
    consistent: z.boolean(),
    w: positive.exactOptional(),
    skipSchema,
    bypass,
  }),
  z.strictObject({ kind: z.literal('regions') }),
  z.strictObject({ kind: z.literal('addRegion'), region, urls: z.array(text) }),
  z.strictObject({ kind: z.literal('evictRegion'), region }),
  z.strictObject({ kind: z.literal('removeRegion'), region }),
  z.strictObject({ kind: z.literal('splitPartitions'), count: positive }),
  z.strictObject({ kind: z.literal('voters') }),
  z.strictObject({ kind: z.literal('validate'), entries: z.array(z.strictObject({ key, value: bytesOrNull })) }),
  z.strictObject({ kind: z.literal('lockRegions') }),
  z.strictObject({ kind: z.literal('setLockRegion'), prefix: key, region: region.nullable() }),
  z.strictObject({ kind: z.literal('setVoting'), region, voting: z.boolean() }),
  z.strictObject({ kind: z.literal('addNonVoter'), region, urls: z.array(text) }),
  z.strictObject({ kind: z.literal('forceVoters'), region, voting: z.boolean() }),
  z.strictObject({ kind: z.literal('replicated') }),
  z.strictObject({
    kind: z.literal('history'),
    ...historyQuery,
    sinceMs: uint.exactOptional(),
    afterRevisions: z.array(uint).exactOptional(),
    before: text.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('range'),
    ...historyQuery,
    after: key,
    changedOnly: z.boolean(),
    recordedOnly: z.literal(true).exactOptional(),
    revision: uint.exactOptional(),
    timeMs: uint.exactOptional(),
    ...selectShape,
  }),
  intervalOperationSchema,
  z.strictObject(programOperationShape),
  z.strictObject({ kind: z.literal('purge'), key }),
  z.strictObject({ kind: z.literal('historyStatus') }),
  z.strictObject({ kind: z.literal('finalizeUpgrade') }),
  z.strictObject({ kind: z.literal('setHistory'), enabled: z.boolean() }),
]);
const writeId = z.strictObject({ client, sequence: positive, answeredBelow: positive, retry: z.boolean() });

const after = z.strictObject({
  waitMs: uint.nullable(),
  partitions: z.array(causality.extend({ partition: uint })),
  once: z.literal(true).exactOptional(),
});
const behind = z.literal(true).exactOptional();

const entry = z.strictObject({ key: text, value: bytesOrNull, version: text, view });
const txnResult = z.strictObject({ key: text, value: bytesOrNull, version: text.nullable() });
const conflict = z.strictObject({
  id: text,
  key: text,
  reason: z.enum(['superseded', 'overwrote', 'otherType', 'siblingLimit', 'documentDeleted', 'rejected']),
  loser: valueView.nullable(),
  loserVersion: text,
  loserRegion: region.nullable(),
  winner: valueView.nullable(),
  winnerVersion: text,
  winnerRegion: region.nullable(),
  timeMs: uint,
});
const change = z.strictObject({
  key: text,
  revision: uint,
  partition: uint,
  timeMs: uint,
  region: region.nullable(),
  author: text.nullable(),
  message: text.nullable(),
  value: bytesOrNull,
  version: text,
  deleted: z.boolean(),
  purged: z.boolean(),
  baseline: z.boolean(),
  flags: text.exactOptional(),
});
const pastValue = txnResult.extend({
  ...keyStateShape,
  purged: z.boolean(),
  current: txnResult.omit({ key: true }).exactOptional(),
  leased: z.literal(true).exactOptional(),
  arrivedLate: z.literal(true).exactOptional(),
  otherType: z.literal(true).exactOptional(),
});
const historyStatus = z.strictObject({
  partition: uint,
  enabled: z.boolean(),
  revision: uint,
  oldestRevision: uint,
  oldestMs: uint,
  bytes: uint,
});
const historyPage = { next: text.nullable(), timeout: z.boolean(), behind };
const regionStatus = z.strictObject({
  region,
  state: z.enum(['self', 'up', 'down', 'evicted']),
  nodes: z.array(z.strictObject({ node, clientUrl: text, peerUrl: text, adminUrl: text })),
  partitions: z.array(
    z.strictObject({ partition: uint, head: uint, applied: uint, lagMs: z.number(), unacknowledged: uint }),
  ),
  clockOffsetMs: z.number().nullable(),
  unconfirmed: z.strictObject({ writes: uint.nullable(), oldestMs: uint.nullable() }).exactOptional(),
  synchronized: z.boolean().exactOptional(),
  indirect: z.strictObject({ via: z.array(region) }).exactOptional(),
  nonVoting: z.literal(true).exactOptional(),
});
const ticket = text.exactOptional();
const replicatedTo = z.array(region).exactOptional();

const answer = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('key'),
    valid: z.boolean(),
    timeout: z.boolean(),
    value: bytesOrNull,
    version: text.nullable(),
    outcome: outcome.exactOptional(),
    receipt: text.exactOptional(),
    ticket,
    replicatedTo,
    view,
    behind,
    stalenessMs: uint.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('list'),
    entries: z.array(entry.extend({ flags: text.exactOptional() })),
    next: text.nullable(),
    timeout: z.boolean(),
    behind,
    stalenessMs: uint.exactOptional(),
  }),
  z.strictObject({
    kind: z.literal('txn'),
    timeout: z.boolean(),
    outcome,
    succeeded: z.boolean(),
    results: z.array(txnResult),
    replicatedTo,
    ticket,
    behind,
  }),
  ...leaseAnswerSchemas({ text, lease, outcome }),
  z.strictObject({
    kind: z.literal('receipt'),
    state: z.enum(['accepted', 'promoted', 'merged', 'superseded', 'rejected', 'unknown']),
    reason: text.exactOptional(),
    version: text.nullable(),
    timeout: z.boolean(),
    replicatedTo,
  }),
  z.strictObject({ kind: z.literal('conflicts'), entries: z.array(conflict), next: text.nullable(), behind }),
  z.strictObject({ kind: z.literal('history'), entries: z.array(change), conflicts: z.boolean(), ...historyPage }),
  z.strictObject({
    kind: z.literal('range'),
    entries: z.array(pastValue),
    ...historyPage,
    summary: summarySchema.exactOptional(),
  }),
  intervalAnswerSchema,
  z.strictObject({ kind: z.literal('historyStatus'), partitions: z.array(historyStatus) }),
  z.strictObject(programAnswerShape),
  statusAnswerSchema,
  z.strictObject({
    kind: z.literal('voters'),
    version: uint,
    voters: z.array(z.strictObject({ region, counts: z.boolean() })),
    mayVote: z.boolean(),
    incarnation: uint,
    lockTtlMsMax: uint,
    pending: text.nullable(),
    waitsForTurn: z.literal(true).exactOptional(),
  }),
  z.strictObject({ kind: z.literal('replicated'), replicatedTo: z.array(region), timeout: z.boolean() }),
  z.strictObject({
    kind: z.literal('lockRegions'),
    rules: z.array(
      z.strictObject({
        prefix: text,
        region: region.nullable(),
        acceptedIn: z.array(region),
        pending: text.nullable(),
      }),
    ),
  }),
  z.strictObject({ kind: z.literal('validation'), results: z.array(validationSchema) }),
  z.strictObject({ kind: z.literal('done') }),
  z.strictObject({ kind: z.literal('error'), code, detail: text, ticket, details: errorDetailsSchema.exactOptional() }),
  z.strictObject({
    kind: z.literal('watch'),
    events: z.array(entry),
    cursor: text,
    reset: z.enum(['more', 'last']).exactOptional(),
    behind,
    whole: wholeProgressSchema.exactOptional(),
  }),
  z.strictObject({ kind: z.literal('regions'), regions: z.array(regionStatus) }),
]);

const member = z.strictObject({ node, role: z.enum(['voter', 'learner']), clientUrl: text, adminUrl: text });
const members = z.array(member);
const leaders = z.array(node.nullable());
const regions = z.array(z.strictObject({ region, clientUrls: z.array(text) }));
const limits = z.strictObject({
  keyBytesMax: positive,
  valueBytesMax: positive,
  txnOperationsMax: positive,
  frameBytesMax: positive,
  requestsOpenMax: positive,
  listLimitMax: positive,
});

const pacingMessages = [
  z.strictObject({ kind: z.literal('piece'), bytes, last: z.boolean() }),
  z.strictObject({ kind: z.literal('mark'), backlog: z.boolean() }),
  z.strictObject({ kind: z.literal('ack'), count: uint, timeMs: uint }),
] as const;
const clientMessage = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('hello'), protocolVersion: uint, cluster: text.nullable() }),
  z
    .strictObject({
      kind: z.literal('request'),
      requestId,
      operation,
      id: writeId.exactOptional(),
      timeoutMs: uint.nullable(),
      regions: z.union([positive, z.enum(['majority', 'all', 'reachable'])]).exactOptional(),
      after: z.union([after, causality]).exactOptional(),
    })
    .refine(
      (request) => isWrite(request.operation) === (request.id !== undefined),
      'id is required on writes and allowed only on writes',
    )
    .refine(
      (request) => request.after === undefined || 'partitions' in request.after || isRead(request.operation),
      'a causality record is allowed only on reads',
    ),
  z.strictObject({ kind: z.literal('cancel'), requestId }),
  z.strictObject({ kind: z.literal('ping'), nonce: requestId }),
  z.strictObject({ kind: z.literal('features'), features: z.array(text) }),
  z.strictObject({ kind: z.literal('dropped'), count: uint }),
  z.strictObject({ kind: z.literal('token'), token: text }),
  ...pacingMessages,
]);
const serverMessage = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('welcome'),
    protocolVersion: uint,
    cluster: text,
    region,
    node,
    partitionCount: z.int().min(1).max(65_536),
    nowMs: uint,
    limits,
    members,
    leaders,
    regions,
  }),
  z.strictObject({ kind: z.literal('answer'), requestId, answer }),
  z.strictObject({ kind: z.literal('members'), members, leaders, regions }),
  z.strictObject({
    kind: z.literal('seen'),
    partitions: z.array(z.strictObject({ partition: uint, positions: z.array(position), promoted: dot })),
  }),
  z.strictObject({ kind: z.literal('goodbye'), code, detail: text }),
  z.strictObject({ kind: z.literal('pong'), nonce: requestId }),
  z.strictObject({ kind: z.literal('features'), features: z.array(text) }),
  z.strictObject({ kind: z.literal('credit'), queue: uint, requests: uint }),
  z.strictObject({ kind: z.literal('rejected'), requestId }),
  ...pacingMessages,
]);

type DeepReadonly<T> = T extends Uint8Array | string | number | boolean | null
  ? T
  : T extends readonly (infer Element)[]
    ? readonly DeepReadonly<Element>[]
    : { readonly [K in keyof T]: DeepReadonly<T[K]> };
type Equal<A, B> = [A] extends [B] ? ([B] extends [A] ? true : false) : false;
/** A schema of exactly `T`: does not compile when a schema and its hand-written type differ. */
type Matching<T, Schema extends z.ZodType> =
  Equal<T, DeepReadonly<z.infer<Schema>>> extends true ? z.ZodType<T> : never;

export const clientMessageSchema: z.ZodType<ClientMessage> = clientMessage satisfies Matching<
  ClientMessage,
  typeof clientMessage
>;
export const serverMessageSchema: z.ZodType<ServerMessage> = serverMessage satisfies Matching<
  ServerMessage,
  typeof serverMessage
>;
export const operationSchema: z.ZodType<Operation | ControlOperation> = operation satisfies Matching<
  Operation | ControlOperation,
  typeof operation
>;
