import type { ClientId, NodeId, RegionId, ReplicaId } from '@skerry/base';
import fc from 'fast-check';
import { changeFields, errorCodes, valueTypes } from '@skerry/api';
import type { ClientMessage, ServerMessage } from '../messages.ts';
import type {
  Answer,
  After,
  Causality,
  ConflictReason,
  ControlOperation,
  FieldKinds,
  Operation,
  ValueChange,
  ValueType,
  ValueView,
  WriteId,
} from '@skerry/api';
import { isRead, isWrite } from '../codec.ts';
import type { Wire } from '../wire.ts';
import { intervalAnswer, intervalOperation } from './interval-arbitraries.ts';
import { programAnswer, programOperation } from './program-arbitraries.ts';

const text = fc.oneof(fc.string(), fc.string({ unit: 'binary', maxLength: 80 }));
const bytes = fc.uint8Array({ maxLength: 300 });
const uint = fc.maxSafeNat();
const positive = fc.integer({ min: 1, max: 2 ** 40 });
const nameText = fc.stringMatching(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,10}[A-Za-z0-9])?$/);
const node = nameText.map((value) => value as NodeId);
const region = nameText.map((value) => value as RegionId);
const lease = fc.stringMatching(/^[A-Za-z0-9._-]{1,64}$/);
const client = fc.stringMatching(/^[0-9a-f]{32}$/).map((value) => value as ClientId);
const replica = fc.integer({ min: 0, max: 2 ** 48 - 1 }).map((value) => value as ReplicaId);
const requestId = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const nullable = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(of, { nil: null });
const few = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(of, { maxLength: 4 });
const kind = <K extends string>(name: K): fc.Arbitrary<K> => fc.constant(name);
/** A record whose optional fields may be absent. */
const record = <R extends object, O extends object>(
  required: { [K in keyof R]: fc.Arbitrary<R[K]> },
  optional: { [K in keyof O]: fc.Arbitrary<O[K]> },
): fc.Arbitrary<R & Partial<O>> =>
  fc.record(
    { ...required, ...optional },
    { requiredKeys: Object.keys(required) as never[] },
  ) as unknown as fc.Arbitrary<R & Partial<O>>;

const compare = fc.oneof(
  fc.record({ kind: kind('value'), key: text, equals: nullable(bytes) }),
  fc.record({
    kind: kind('version'),
    key: text,
    relation: fc.constantFrom('<' as const, '=' as const, '>' as const),
    version: nullable(text),
  }),
);
const txnOperation = fc.oneof(
  fc.record({ kind: kind('get'), key: text }),
  record({ kind: kind('set'), key: text, value: bytes }, { lease }),
  fc.record({ kind: kind('delete'), key: text }),
);

const valueType = fc.constantFrom(...(Object.keys(valueTypes) as ValueType[]));
const kinds: { readonly [Kind in keyof FieldKinds]: fc.Arbitrary<FieldKinds[Kind]> } = {
  bytes,
  byteStrings: few(bytes),
  chunk: bytes,
  chunks: few(bytes),
  integer: fc.maxSafeInteger(),
  count: uint,
  amount: positive,
  decimal: fc.bigInt().map(String),
  boolean: fc.boolean(),
  context: text,
  contextOrNull: nullable(text),
  shares: few(fc.record({ region: text, left: fc.bigInt().map(String) })),
};
const fieldsOf = (fields: Readonly<Record<string, keyof FieldKinds>>): Record<string, fc.Arbitrary<unknown>> =>
  Object.fromEntries(Object.entries(fields).map(([field, kind]) => [field, kinds[kind]]));
const valueChange = fc.oneof(
  ...changeFields.map(([alternative, fields]) => {
    const [type, action] = alternative.split('.');
    const names = action === undefined ? { type } : { type, action };
    return fc.record(fieldsOf(fields)).map((values) => ({ ...names, ...values }));
  }),
) as fc.Arbitrary<ValueChange>;
const view = fc.oneof(
  ...Object.entries(valueTypes).map(([type, { view: fields }]) =>
    fc.record(fieldsOf(fields)).map((values) => ({ type, ...values })),
  ),
) as unknown as fc.Arbitrary<ValueView>;
const positions = few(fc.record({ origin: replica, sequence: uint }));
const dot = fc.record({ replica, sequence: uint });
const causality: fc.Arbitrary<Causality> = fc.record({ positions, dots: few(dot) });
const afters: fc.Arbitrary<After> = fc.record(
  {
    waitMs: nullable(uint),
    partitions: few(fc.record({ partition: uint, positions, dots: few(dot) })),
    once: fc.constant(true as const),
  },
  { requiredKeys: ['waitMs', 'partitions'] },
);
const partitionId = fc.nat(65_535);
const txnMarks = few(fc.record({ name: text, partitions: few(partitionId) }));
const wholeRequest = fc.record({ prefixes: few(text), sync: fc.boolean(), seen: afters.map((one) => one.partitions) });
const wholeProgress = fc.record({
  parts: few(
    fc.record({
      partition: partitionId,
      txns: txnMarks,
      inDoubt: fc.boolean(),
      mayBeLost: fc.boolean(),
      hasRetiredSeen: fc.boolean(),
    }),
  ),
  spans: few(fc.record({ count: uint, partition: partitionId, txns: txnMarks })),
  synced: few(partitionId),
  final: few(partitionId),
});
const milliseconds = fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0);

const sessionSettings = {
  behavior: fc.constantFrom('release' as const, 'delete' as const),
  lockDelayMs: uint,
  description: text,
};
const skipSchema = fc.constant(true as const);
const violation = record(
  { schema: text, path: text, line: nullable(positive), rule: text, message: text },
  { encryption: fc.constantFrom('age' as const, 'sops' as const) },
);
const historyQuery = { key: text, prefix: fc.boolean(), limit: positive, consistent: fc.boolean() };

export const operations: fc.Arbitrary<Operation | ControlOperation> = fc.oneof(
  record({ kind: kind('get'), key: text, consistent: fc.boolean() }, { r: positive }),
  record(
    { kind: kind('set'), key: text, value: bytes, consistent: fc.boolean() },
    { w: positive, lease, message: text, skipSchema, bypass: text },
  ),
  record(
    { kind: kind('swap'), key: text, newValue: nullable(bytes), oldValue: nullable(bytes) },
    { lease, message: text, skipSchema, bypass: text },
  ),
  record({ kind: kind('delete'), key: text, consistent: fc.boolean() }, { w: positive, message: text, bypass: text }),
  record(
    {
      kind: kind('list'),
      prefix: text,
      after: text,
      limit: positive,
      consistent: fc.boolean(),
      keysOnly: fc.boolean(),
    },
    { toDelete: fc.constant(true as const) },
  ),
  record(
    { kind: kind('txn'), compares: few(compare), then: few(txnOperation), otherwise: few(txnOperation) },
    { message: text, skipSchema, bypass: text },
  ),
  record({ kind: kind('watch'), key: text, prefix: fc.boolean(), cursor: nullable(text) }, { whole: wholeRequest }),
  fc.record({ kind: kind('receipt'), receipt: text, wait: fc.boolean() }),
  fc.record({ kind: kind('resolve'), ticket: text }),
  record({ kind: kind('leaseGrant'), lease, ttlMs: positive, key: text }, { session: fc.record(sessionSettings) }),
  record(
    { kind: kind('leases'), name: text, prefix: fc.boolean(), after: text, limit: uint, consistent: fc.boolean() },
    { waitAbove: uint },
  ),
  fc.record({ kind: kind('leaseKeepAlive'), lease, key: text }),
  fc.record({ kind: kind('renewLeases'), leases: fc.array(lease), key: text }),
  fc.record({ kind: kind('leaseRevoke'), lease, key: text }),
  fc.record({ kind: kind('conflicts'), prefix: text, limit: positive }),
  fc.record({ kind: kind('status') }),
  fc.record({ kind: kind('transferLeadership'), partition: nullable(fc.nat({ max: 65_535 })), to: nullable(node) }),
  record(
    {
      kind: kind('changeMembers'),
      add: few(
        fc.record({
          node,
          peerUrl: text,
          clientUrl: text,
          adminUrl: text,
          learner: fc.boolean(),
          replica: nullable(replica),
        }),
      ),
      remove: few(node),
    },
    { force: fc.constant(true as const) },
  ),
  record({ kind: kind('read'), key: text, type: valueType, consistent: fc.boolean() }, { r: positive }),
  record(
    { kind: kind('update'), key: text, change: valueChange, consistent: fc.boolean() },
    { w: positive, skipSchema, bypass: text },
  ),
  fc.record({ kind: kind('regions') }),
  fc.record({ kind: kind('addRegion'), region, urls: few(text) }),
  fc.record({ kind: kind('evictRegion'), region }),
  fc.record({ kind: kind('removeRegion'), region }),
  fc.record({ kind: kind('splitPartitions'), count: positive }),
  fc.record({ kind: kind('voters') }),
  fc.record({ kind: kind('validate'), entries: few(fc.record({ key: text, value: nullable(bytes) })) }),
  fc.record({ kind: kind('lockRegions') }),
  fc.record({ kind: kind('setLockRegion'), prefix: text, region: nullable(region) }),
  fc.record({ kind: kind('setVoting'), region, voting: fc.boolean() }),
  fc.record({ kind: kind('addNonVoter'), region, urls: few(text) }),
  fc.record({ kind: kind('forceVoters'), region, voting: fc.boolean() }),
  fc.record({ kind: kind('replicated') }),
  record({ kind: kind('history'), ...historyQuery }, { sinceMs: uint, before: text, afterRevisions: few(uint) }),
  record(
    { kind: kind('range'), ...historyQuery, after: text, changedOnly: fc.boolean() },
    { revision: uint, timeMs: uint, recordedOnly: fc.constant(true as const) },
  ),
  intervalOperation,
  programOperation,
  fc.record({ kind: kind('purge'), key: text }),
  fc.record({ kind: kind('historyStatus') }),
  fc.record({ kind: kind('finalizeUpgrade') }),
  fc.record({ kind: kind('setHistory'), enabled: fc.boolean() }),
);

const writeId: fc.Arbitrary<WriteId> = fc.record({
  client,
  sequence: positive,
  answeredBelow: positive,
  retry: fc.boolean(),
});

const regionCount = fc.oneof(positive, fc.constantFrom('majority' as const, 'all' as const, 'reachable' as const));

const pacingMessage = fc.oneof(
  fc.record({ kind: kind('piece'), bytes, last: fc.boolean() }),
  fc.record({ kind: kind('mark'), backlog: fc.boolean() }),
  fc.record({ kind: kind('ack'), count: uint, timeMs: uint }),
);

export const clientMessages: fc.Arbitrary<ClientMessage> = fc.oneof(
  { weight: 1, arbitrary: fc.record({ kind: kind('hello'), protocolVersion: uint, cluster: nullable(text) }) },
  {
    weight: 16,
    arbitrary: fc
      .tuple(
        requestId,
        operations,
        writeId,
        nullable(uint),
        nullable(fc.oneof(causality, afters)),
        nullable(regionCount),
      )
      .map(([id, operation, write, timeoutMs, after, regions]): ClientMessage => {
        const request = { kind: 'request' as const, requestId: id, operation, timeoutMs };
        const hasAfter = after !== null && ('partitions' in after || isRead(operation));
        return {
          ...request,
          ...(isWrite(operation) && { id: write }),
          ...(hasAfter && { after }),
          ...(regions !== null && { regions }),
        };
      }),
  },
  { weight: 1, arbitrary: fc.record({ kind: kind('cancel'), requestId }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('ping'), nonce: requestId }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('features'), features: fc.array(text) }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('dropped'), count: uint }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('token'), token: text }) },
  { weight: 1, arbitrary: pacingMessage },
);

const outcome = fc.constantFrom('applied' as const, 'refused' as const, 'notApplied' as const, 'undecided' as const);
const entry = record({ key: text, value: nullable(bytes), version: text }, { view });
const partitionStatus = fc.record({
  partition: uint,
  role: text,
  term: uint,
  leader: nullable(node),
  commit: uint,
  applied: uint,
  firstIndex: uint,
  lastIndex: uint,
  pending: uint,
  voters: few(node),
  learners: few(node),
  quorum: fc.boolean(),
});

const change = fc.record({
  key: text,
  revision: uint,
  partition: uint,
  timeMs: uint,
  region: nullable(region),
  author: nullable(text),
  message: nullable(text),
  value: nullable(bytes),
  version: text,
  deleted: fc.boolean(),
  purged: fc.boolean(),
  baseline: fc.boolean(),
});
const versioned = { value: nullable(bytes), version: nullable(text) };
const pastValue = record(
  { key: text, ...versioned, purged: fc.boolean(), createRevision: uint, modRevision: uint, changeCount: uint },
  {
    current: fc.record(versioned),
    leased: fc.constant(true as const),
    arrivedLate: fc.constant(true as const),
    otherType: fc.constant(true as const),
  },
);
const historyStatus = fc.record({
  partition: uint,
  enabled: fc.boolean(),
  revision: uint,
  oldestRevision: uint,
  oldestMs: uint,
  bytes: uint,
});

export const answers: fc.Arbitrary<Answer> = fc.oneof(
  record(
    { kind: kind('key'), valid: fc.boolean(), timeout: fc.boolean(), value: nullable(bytes), version: nullable(text) },
    { outcome, receipt: text, ticket: text, replicatedTo: few(region), view, behind: fc.constant(true as const) },
  ),
  fc.record({ kind: kind('list'), entries: few(entry), next: nullable(text), timeout: fc.boolean() }),
  record(
    {
      kind: kind('txn'),
      timeout: fc.boolean(),
      outcome,
      succeeded: fc.boolean(),
      results: few(fc.record({ key: text, value: nullable(bytes), version: nullable(text) })),
    },
    { ticket: text, replicatedTo: few(region) },
  ),
  fc.record({ kind: kind('renewed'), ended: fc.array(lease), timeout: fc.boolean() }),
  record({ kind: kind('lease'), timeout: fc.boolean(), outcome, ttlMs: uint }, { ticket: text }),
  fc.record({
    kind: kind('leases'),
    entries: few(
      record(
        { lease, ttlMs: uint, remainingMs: uint },
        { session: fc.record({ ...sessionSettings, createIndex: uint }), keys: few(text) },
      ),
    ),
    next: nullable(text),
    revision: uint,
    sessionIndex: uint,
    timeout: fc.boolean(),
  }),
  record(
    {
      kind: kind('receipt'),
      version: nullable(text),
      timeout: fc.boolean(),
      state: fc.constantFrom(
        'accepted' as const,
        'promoted' as const,
        'merged' as const,
        'superseded' as const,
        'rejected' as const,
        'unknown' as const,
      ),
    },
    { reason: text, replicatedTo: few(region) },
  ),
  fc.record({
    kind: kind('conflicts'),
    next: nullable(text),
    entries: few(
      fc.record({
        id: text,
        key: text,
        loser: nullable(view),
        loserVersion: text,
        loserRegion: nullable(region),
        winner: nullable(view),
        winnerVersion: text,
        winnerRegion: nullable(region),
        timeMs: uint,
        reason: fc.constantFrom<ConflictReason>(
          'superseded',
          'overwrote',
          'otherType',
          'siblingLimit',
          'documentDeleted',
          'rejected',
        ),
      }),
    ),
  }),
  fc.record({
    kind: kind('status'),
    status: fc.record({ node, partitions: few(partitionStatus), storageFull: fc.boolean(), peers: few(node) }),
  }),
  fc.record({ kind: kind('done') }),
  fc.record({
    kind: kind('history'),
    entries: few(change),
    next: nullable(text),
    conflicts: fc.boolean(),
    timeout: fc.boolean(),
  }),
  fc.record({ kind: kind('range'), entries: few(pastValue), next: nullable(text), timeout: fc.boolean() }),
  intervalAnswer,
  programAnswer,
  fc.record({
    kind: kind('validation'),
    results: few(fc.record({ schemas: few(text), secret: fc.boolean(), violations: few(violation) })),
  }),
  fc.record({ kind: kind('historyStatus'), partitions: few(historyStatus) }),
  fc.record({
    kind: kind('lockRegions'),
    rules: few(fc.record({ prefix: text, region: nullable(region), acceptedIn: few(region), pending: nullable(text) })),
  }),
  fc.record({ kind: kind('replicated'), replicatedTo: few(region), timeout: fc.boolean() }),
  fc.record({
    kind: kind('voters'),
    version: uint,
    voters: few(fc.record({ region, counts: fc.boolean() })),
    mayVote: fc.boolean(),
    incarnation: uint,
    lockTtlMsMax: uint,
    pending: nullable(text),
  }),
  record(
    { kind: kind('error'), code: fc.constantFrom(...errorCodes), detail: text },
    { ticket: text, details: record({}, { action: text, bytesMax: uint }) },
  ),
  record(
    { kind: kind('watch'), events: few(entry), cursor: text },
    { reset: fc.constantFrom('more' as const, 'last' as const), whole: wholeProgress },
  ),
  fc.record({
    kind: kind('regions'),
    regions: few(
      record(
        {
          region,
          state: fc.constantFrom('self' as const, 'up' as const, 'down' as const, 'evicted' as const),
          nodes: few(fc.record({ node, clientUrl: text, peerUrl: text, adminUrl: text })),
          partitions: few(
            fc.record({ partition: uint, head: uint, applied: uint, lagMs: milliseconds, unacknowledged: uint }),
          ),
          clockOffsetMs: nullable(milliseconds),
        },
        { indirect: fc.record({ via: few(region) }), nonVoting: fc.constant(true as const) },
      ),
    ),
  }),
);

const members = few(
  fc.record({ node, role: fc.constantFrom('voter' as const, 'learner' as const), clientUrl: text, adminUrl: text }),
);
const leaders = few(nullable(node));
const regions = few(fc.record({ region, clientUrls: few(text) }));

export const serverMessages: fc.Arbitrary<ServerMessage> = fc.oneof(
  fc.record({
    kind: kind('welcome'),
    protocolVersion: uint,
    cluster: text,
    region,
    node,
    partitionCount: fc.integer({ min: 1, max: 65_536 }),
    nowMs: uint,
    limits: fc.record({
      keyBytesMax: positive,
      valueBytesMax: positive,
      txnOperationsMax: positive,
      frameBytesMax: positive,
      requestsOpenMax: positive,
      listLimitMax: positive,
    }),
    members,
    leaders,
    regions,
  }),
  { weight: 10, arbitrary: fc.record({ kind: kind('answer'), requestId, answer: answers }) },
  fc.record({ kind: kind('members'), members, leaders, regions }),
  fc.record({ kind: kind('seen'), partitions: few(fc.record({ partition: uint, positions, promoted: dot })) }),
  fc.record({ kind: kind('goodbye'), code: fc.constantFrom(...errorCodes), detail: text }),
  fc.record({ kind: kind('pong'), nonce: requestId }),
  fc.record({ kind: kind('credit'), queue: uint, requests: uint }),
  fc.record({ kind: kind('rejected'), requestId }),
  pacingMessage,
);

/** Generates any value that a frame can hold, except -0, which the encoder does not distinguish from 0. */
export const wires: fc.Arbitrary<Wire> = fc.letrec<{ wire: Wire }>((tie) => ({
  wire: fc.oneof(
    { maxDepth: 4, withCrossShrink: true },
    fc.constantFrom<Wire>(null, true, false, 0, -1, 1, 1.5, 2 ** 31, 2 ** 32, 2 ** 53 - 1, -(2 ** 40), '', 'get'),
    fc.integer(),
    fc.double({ noNaN: true }).map((value) => value + 0),
    text,
    bytes,
    fc.array(tie('wire'), { maxLength: 6 }),
  ),
})).wire;
