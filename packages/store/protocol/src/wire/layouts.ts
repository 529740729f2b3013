import { isClientId, type ClientId, type NodeId, type RegionId } from '@skerry/base';
import { changeFields, isErrorCode, valueTypes, type ErrorCode, type KnownState, type OneWinner } from '@skerry/api';
import { errorDetailsLayout } from './error-details.ts';
import { historyAnswers, historyOperations, historyRecords } from './history-layouts.ts';
import { lockRegionAnswers, lockRegionOperations, lockRegionRule } from './lock-region-layouts.ts';
import { intervalAnswers, intervalOperations, intervalRecords } from './interval-layouts.ts';
import {
  added,
  binary,
  bool,
  checkedText,
  finite,
  integer,
  keyText,
  list,
  name,
  nullable,
  oneOf,
  optional,
  record,
  text,
  typeUnion,
  union,
  yes,
  type Field,
  type RecordField,
  type UnionField,
} from './layout.ts';
import { leaseAnswers, leaseOperations, leaseRecords, sessionSettingsLayout } from './lease-layouts.ts';
import { programAnswers, programOperations, programRecords } from './program-layouts.ts';
import type { ClientMessage, ClientLimits, Member, RegionClients, SeenMessage, ServerMessage } from './messages.ts';
import type {
  After,
  Answer,
  Causality,
  Compare,
  ConflictEntry,
  ConflictReason,
  ControlOperation,
  Expiry,
  FieldKinds,
  ListEntry,
  MemberSpec,
  NodeStatus,
  Operation,
  Outcome,
  ReceiptState,
  RegionCount,
  RegionStatus,
  Share,
  TxnOperation,
  Upload,
  ValueChange,
  ValueType,
  ValueView,
  VotersAnswer,
  WatchEvent,
  WriteId,
} from '@skerry/api';
import { afterPartition, dot, position, replica } from './session-layouts.ts';
import { validationAnswers, validationOperations, validationRecords } from './validation-layouts.ts';
import { wholeProgressLayout, wholeRequestLayout, wholeWatchRecords } from './whole-watch-layouts.ts';

const leasePattern = /^[A-Za-z0-9._-]{1,64}$/;
const decimalPattern = /^(?:0|-?[1-9][0-9]*)$/;

const nodeName: Field<NodeId> = name('node');
const regionName: Field<RegionId> = name('region');
const uint = integer(0);
const positive = integer(1);
const lease: Field<string> = checkedText('lease id', (value) => leasePattern.test(value));
const errorCode: Field<ErrorCode> = checkedText('error code', isErrorCode);
const bytesOrNil = nullable(binary);
const textOrNil = nullable(text);
const outcome: Field<Outcome> = oneOf('applied', 'refused', 'notApplied', 'undecided');

export const compareLayout: UnionField<Compare> = union<Compare>('compare', {
  value: [0, { key: keyText, equals: bytesOrNil }],
  version: [1, { key: keyText, relation: oneOf('<', '=', '>'), version: textOrNil }],
});

export const expiryLayout: UnionField<Expiry> = union<Expiry>('expiry', {
  in: [0, { ms: positive }],
  at: [1, { ms: positive }],
  never: [2, {}],
});
const expiry = added(expiryLayout);
const expiresAtMs = added(uint);
const expired = added(yes);

const valueType: Field<ValueType> = oneOf(...(Object.keys(valueTypes) as ValueType[]));

const decimal: Field<string> = checkedText('decimal', (value) => decimalPattern.test(value));
const share: RecordField<Share> = record<Share>('share', { region: text, left: decimal });
const kinds: { readonly [Kind in keyof FieldKinds]: Field<FieldKinds[Kind]> } = {
  bytes: binary,
  byteStrings: list(binary),
  chunk: binary,
  chunks: list(binary),
  integer: integer(),
  count: uint,
  amount: positive,
  decimal,
  boolean: bool,
  context: text,
  contextOrNull: textOrNil,
  shares: list(share),
  jsonObject: binary,
  names: list(text),
};

/** Assigns each alternative its position in the list as its tag. */
function tagged(alternatives: readonly (readonly [string, Readonly<Record<string, keyof FieldKinds>>])[]): object {
  const fieldsOf = (fields: Readonly<Record<string, keyof FieldKinds>>): object =>
    Object.fromEntries(Object.entries(fields).map(([field, kind]) => [field, kinds[kind]]));
  return Object.fromEntries(alternatives.map(([alternative, fields], tag) => [alternative, [tag, fieldsOf(fields)]]));
}

export const valueChangeLayout: UnionField<ValueChange> = typeUnion<ValueChange>(
  'change',
  tagged(changeFields) as Parameters<typeof typeUnion<ValueChange>>[1],
);

export const valueViewLayout: UnionField<ValueView> = typeUnion<ValueView>(
  'view',
  tagged(Object.entries(valueTypes).map(([type, { view: fields }]) => [type, fields] as const)) as Parameters<
    typeof typeUnion<ValueView>
  >[1],
);
const view = optional(valueViewLayout);

export const txnOperationLayout: UnionField<TxnOperation> = union<TxnOperation>('transaction operation', {
  get: [0, { key: keyText }],
  set: [1, { key: keyText, value: binary, lease: optional(lease), flags: added(text), expiry }],
  delete: [2, { key: keyText }],
  read: [3, { key: keyText, type: valueType }],
  update: [4, { key: keyText, change: valueChangeLayout, expiry }],
});

const memberSpec: RecordField<MemberSpec> = record<MemberSpec>('new member', {
  node: nodeName,
  peerUrl: text,
  clientUrl: text,
  adminUrl: text,
  learner: bool,
  replica: nullable(replica),
});

const upload = record<Upload>('upload', { id: uint, part: uint });

const message = added(text);
const skipSchema = added(yes);
const bypass = added(text);

export const regionCountLayout: Field<RegionCount | 'global'> = {
  name: 'integer ≥ 1, "majority", "all", "reachable" or "global"',
  write: (value) => value,
  read: (wire) =>
    wire === 'majority' || wire === 'all' || wire === 'reachable' || wire === 'global' ? wire : positive.read(wire),
};
const knownState = record<KnownState>('known state', { version: text, isDeleted: bool });
const oneWinner = record<OneWinner>('one winner', { waitsFor: regionCountLayout, known: optional(knownState) });

export const operationLayout: UnionField<Operation | ControlOperation> = union<Operation | ControlOperation>(
  'operation',
  {
    get: [0, { key: keyText, consistent: bool, r: optional(positive), withDeleted: added(yes) }],
    set: [
      1,
      {
        key: keyText,
        value: binary,
        consistent: bool,
        w: optional(positive),
        lease: optional(lease),
        message,
        skipSchema,
        bypass,
        expiry,
      },
    ],
    swap: [
      2,
      {
        key: keyText,
        newValue: bytesOrNil,
        oldValue: bytesOrNil,
        lease: optional(lease),
        message,
        skipSchema,
        bypass,
        expiry,
        oneWinner: added(oneWinner),
        lockTtlMs: added(positive),
      },
    ],
    delete: [3, { key: keyText, consistent: bool, w: optional(positive), message, remoteOnly: added(bool), bypass }],
    list: [
      4,
      {
        prefix: keyText,
        after: keyText,
        limit: positive,
        consistent: bool,
        keysOnly: bool,
        toDelete: added(yes),
        withExpired: added(yes),
      },
    ],
    txn: [
      5,
      {
        compares: list(compareLayout),
        then: list(txnOperationLayout),
        otherwise: list(txnOperationLayout),
        message,
        skipSchema,
        bypass,
        oneWinner: added(oneWinner),
      },
    ],
    watch: [
      6,
      {
        key: keyText,
        prefix: bool,
        cursor: textOrNil,
        whole: added(wholeRequestLayout),
        pendingKeys: added(list(keyText)),
      },
    ],
    receipt: [7, { receipt: text, wait: bool }],
    resolve: [8, { ticket: text }],
    leaseGrant: [9, { lease, ttlMs: positive, key: keyText, session: added(sessionSettingsLayout) }],
    leaseKeepAlive: [10, { lease, key: keyText }],
    leaseRevoke: [11, { lease, key: keyText }],
    conflicts: [12, { prefix: keyText, limit: positive, before: optional(text) }],
    status: [13, {}],
    transferLeadership: [14, { partition: nullable(integer(0, 65_535)), to: nullable(nodeName) }],
    changeMembers: [15, { add: list(memberSpec), remove: list(nodeName), force: added(yes) }],
    read: [16, { key: keyText, type: valueType, consistent: bool, r: optional(positive), withDeleted: added(yes) }],
    update: [
      17,
      { key: keyText, change: valueChangeLayout, consistent: bool, w: optional(positive), skipSchema, bypass, expiry },
    ],
    regions: [18, {}],
    addRegion: [19, { region: regionName, urls: list(text) }],
    evictRegion: [20, { region: regionName }],
    renewLeases: [21, { leases: list(lease), key: keyText }],
    splitPartitions: [22, { count: positive }],
    removeRegion: [25, { region: regionName }],
    voters: [30, {}],
    finalizeUpgrade: [33, {}],
    forceVoters: [31, { region: regionName, voting: bool }],
    replicated: [32, {}],
    expire: [34, { key: keyText, expiry: expiryLayout, consistent: bool, w: optional(positive), message, bypass }],
    restore: [
      37,
      {
        key: keyText,
        changes: list(valueChangeLayout),
        mode: oneOf('stage', 'create', 'update', 'replace'),
        upload: optional(upload),
        expiry: optional(expiryLayout),
        limited: optional(yes),
        skipSchema,
        bypass,
      },
    ],
    setVoting: [113, { region: regionName, voting: bool }],
    addNonVoter: [114, { region: regionName, urls: list(text) }],
    ...historyOperations,
    ...lockRegionOperations,
    ...leaseOperations,
    ...intervalOperations,
    ...programOperations,
    ...validationOperations,
  },
  'UNKNOWN_OPERATION',
);

export const writeIdLayout: RecordField<Omit<WriteId, 'idempotency'>> = record<Omit<WriteId, 'idempotency'>>(
  'write id',
  {
    client: checkedText<ClientId>('client id', isClientId),
    sequence: positive,
    answeredBelow: positive,
    retry: bool,
  },
);

const causality: RecordField<Causality> = record<Causality>('causality', {
  positions: list(position),
  dots: list(dot),
});
const after = record<After>('after', { waitMs: nullable(uint), partitions: list(afterPartition), once: optional(yes) });

/** The two forms differ in their first element, which is an array only in a causality record. */
export const afterLayout: Field<After | Causality> = {
  name: 'after or causality',
  write: (value) => ('partitions' in value ? after.write(value) : causality.write(value)),
  read: (wire) => (Array.isArray(wire) && !Array.isArray(wire[0]) ? after.read(wire) : causality.read(wire)),
};
const behind = added(yes);
const stalenessMs = added(uint);

const replicatedTo = added(list(regionName));
const voter = record<VotersAnswer['voters'][number]>('voter', { region: regionName, counts: bool });

const listEntry: RecordField<ListEntry> = record<ListEntry>('entry', {
  key: text,
  value: bytesOrNil,
  version: text,
  view,
  flags: added(text),
  expiresAtMs,
  expired,
});
const watchEvent: RecordField<WatchEvent> = record<WatchEvent>('event', {
  key: text,
  value: bytesOrNil,
  version: text,
  view,
  expiresAtMs,
  expired,
  pending: added(yes),
});
const txnResult = record<Extract<Answer, { kind: 'txn' }>['results'][number]>('result', {
  key: text,
  value: bytesOrNil,
  version: textOrNil,
  expiresAtMs,
  view: added(valueViewLayout),
});
const conflictEntry: RecordField<ConflictEntry> = record<ConflictEntry>('conflict', {
  id: text,
  key: text,
  reason: oneOf<ConflictReason>('superseded', 'overwrote', 'otherType', 'siblingLimit', 'documentDeleted', 'rejected'),
  loser: nullable(valueViewLayout),
  loserVersion: text,
  loserRegion: nullable(regionName),
  winner: nullable(valueViewLayout),
  winnerVersion: text,
  winnerRegion: nullable(regionName),
  timeMs: uint,
  loserExpiresAtMs: expiresAtMs,
  field: added(text),
});
const regionNode = record<RegionStatus['nodes'][number]>('region node', {
  node: nodeName,
  clientUrl: text,
  peerUrl: text,
  adminUrl: text,
});
const regionPartition = record<RegionStatus['partitions'][number]>('region partition', {
  partition: uint,
  head: uint,
  applied: uint,
  // Clients of 0.8 need a number, so a node sends 0 for an unknown lag, and `withLagKnown` turns that into null.
  lagMs: finite as Field<number | null>,
  unacknowledged: uint,
});
const unconfirmed = record<NonNullable<RegionStatus['unconfirmed']>>('unconfirmed writes', {
  writes: nullable(uint),
  oldestMs: nullable(uint),
});
const indirect = record<NonNullable<RegionStatus['indirect']>>('indirect route', { via: list(regionName) });
const regionStatus: RecordField<RegionStatus> = record<RegionStatus>('region status', {
  region: regionName,
  state: oneOf('self', 'up', 'down', 'evicted'),
  nodes: list(regionNode),
  partitions: list(regionPartition),
  clockOffsetMs: nullable(finite),
  unconfirmed: added(unconfirmed),
  synchronized: added(bool),
  indirect: added(indirect),
  nonVoting: added(yes),
});
const partitionStatus = record<NodeStatus['partitions'][number]>('partition status', {
  partition: uint,
  role: text,
  term: uint,
  leader: nullable(nodeName),
  commit: uint,
  applied: uint,
  firstIndex: uint,
  lastIndex: uint,
  pending: uint,
  voters: list(nodeName),
  learners: list(nodeName),
  quorum: bool,
});
const nodeStatus: RecordField<NodeStatus> = record<NodeStatus>('status', {
  node: nodeName,
  partitions: list(partitionStatus),
  storageFull: bool,
  peers: list(nodeName),
  timeMs: added(uint),
  acceptsDeadlines: added(yes),
});

export const answerLayout: UnionField<Answer> = union<Answer>('answer', {
  key: [
    0,
    {
      valid: bool,
      timeout: bool,
      value: bytesOrNil,
      version: textOrNil,
      outcome: optional(outcome),
      receipt: optional(text),
      ticket: optional(text),
      view,
      behind: optional(yes),
      replicatedTo,
      stalenessMs,
      expiresAtMs,
    },
  ],
  list: [1, { entries: list(listEntry), next: textOrNil, timeout: bool, behind, stalenessMs }],
  txn: [
    2,
    {
      timeout: bool,
      outcome,
      succeeded: bool,
      results: list(txnResult),
      ticket: optional(text),
      behind,
      replicatedTo,
      short: added(list(text)),
    },
  ],
  lease: [3, { timeout: bool, outcome, ttlMs: uint, ticket: optional(text), revision: added(uint) }],
  receipt: [
    4,
    {
      state: oneOf<ReceiptState>('accepted', 'promoted', 'merged', 'superseded', 'rejected', 'unknown'),
      reason: optional(text),
      version: textOrNil,
      timeout: bool,
      replicatedTo,
    },
  ],
  conflicts: [5, { entries: list(conflictEntry), next: textOrNil, behind }],
  status: [6, { status: nodeStatus }],
  done: [7, {}],
  error: [8, { code: errorCode, detail: text, ticket: optional(text), details: added(errorDetailsLayout) }],
  watch: [
    9,
    {
      events: list(watchEvent),
      cursor: text,
      reset: optional(oneOf('more', 'last')),
      behind,
      whole: added(wholeProgressLayout),
    },
  ],
  regions: [10, { regions: list(regionStatus) }],
  renewed: [11, { ended: list(lease), timeout: bool }],
  voters: [
    20,
    {
      version: uint,
      voters: list(voter),
      mayVote: bool,
      incarnation: uint,
      lockTtlMsMax: uint,
      pending: textOrNil,
      waitsForTurn: added(yes),
    },
  ],
  replicated: [21, { replicatedTo: list(regionName), timeout: bool }],
  ...historyAnswers,
  ...lockRegionAnswers,
  ...leaseAnswers,
  ...intervalAnswers,
  ...programAnswers,
  ...validationAnswers,
});

const requestId = integer(0, 0xffff_ffff);
const member: RecordField<Member> = record<Member>('member', {
  node: nodeName,
  role: oneOf('voter', 'learner'),
  clientUrl: text,
  adminUrl: text,
});
const members = list(member);
const leaders = list(nullable(nodeName));
const limits: RecordField<ClientLimits> = record<ClientLimits>('limits', {
  keyBytesMax: positive,
  valueBytesMax: positive,
  txnOperationsMax: positive,
  frameBytesMax: positive,
  requestsOpenMax: positive,
  listLimitMax: positive,
});

type ClientControlMessage = Exclude<ClientMessage, { readonly kind: 'request' }>;

/**
 * The layout of all client messages except requests. Requests are decoded separately, so that an invalid one can be
 * rejected without closing the connection.
 */
export const clientControlLayout: UnionField<ClientControlMessage> = union<ClientControlMessage>('message', {
  hello: [0, { protocolVersion: uint, cluster: textOrNil }],
  cancel: [2, { requestId }],
  ping: [3, { nonce: requestId }],
  features: [6, { features: list(text) }],
  dropped: [8, { count: uint }],
  token: [9, { token: text }],
  piece: [10, { bytes: binary, last: bool }],
  mark: [11, { backlog: bool }],
  ack: [12, { count: uint, timeMs: uint }],
});
export const requestTag = 1;
export const requestIdLayout: Field<number> = requestId;
export const timeoutLayout: Field<number | null> = nullable(uint);

const regionClients = record<RegionClients>('region', { region: regionName, clientUrls: list(text) });
const regions = list(regionClients);
const seenPartition = record<SeenMessage['partitions'][number]>('seen partition', {
  partition: uint,
  positions: list(position),
  promoted: dot,
});

/** The records that messages encode as arrays of their fields, for packages/store/protocol/README.md. */
export const recordLayouts: readonly Pick<RecordField<never>, 'name' | 'fields'>[] = [
  writeIdLayout,
  after,
  afterPartition,
  causality,
  position,
  dot,
  memberSpec,
  upload,
  oneWinner,
  knownState,
  limits,
  member,
  regionClients,
  seenPartition,
  share,
  listEntry,
  watchEvent,
  ...wholeWatchRecords,
  txnResult,
  conflictEntry,
  indirect,
  regionStatus,
  regionNode,
  regionPartition,
  unconfirmed,
  voter,
  nodeStatus,
  partitionStatus,
  ...historyRecords,
  lockRegionRule,
  ...leaseRecords,
  ...intervalRecords,
  ...programRecords,
  ...validationRecords,
];

export type ServerControlMessage = Exclude<ServerMessage, { readonly kind: 'answer' }>;

export const serverControlLayout: UnionField<ServerControlMessage> = union<ServerControlMessage>('message', {
  welcome: [
    0,
    {
      protocolVersion: uint,
      cluster: text,
      region: regionName,
      node: nodeName,
      partitionCount: integer(1, 65_536),
      nowMs: uint,
      limits,
      members,
      leaders,
      regions,
    },
  ],
  members: [2, { members, leaders, regions }],
  goodbye: [3, { code: errorCode, detail: text }],
  pong: [4, { nonce: requestId }],
  seen: [5, { partitions: list(seenPartition) }],
  features: [6, { features: list(text) }],
  credit: [8, { queue: uint, requests: uint }],
  rejected: [9, { requestId }],
  piece: [10, { bytes: binary, last: bool }],
  mark: [11, { backlog: bool }],
  ack: [12, { count: uint, timeMs: uint }],
  parked: [13, { requestId }],
});
export const answerTag = 1;
