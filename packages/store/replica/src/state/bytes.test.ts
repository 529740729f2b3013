import { clientId, nodeId, partitionId, regionId, replicaId, toHex, utf8Encode, ByteReader } from '@skerry/base';
import { CausalContext, prepareOperation, type Operation, type Stamp, type WriteRequest } from '@skerry/crdt';
import { expect, it } from 'vitest';
import { commandBytes, decodeCommand, type Command } from './command.ts';
import { commitCommand, messageCommand } from './global/commands.ts';
import type { GlobalMessage } from './global/messages.ts';
import { decodeResult, encodeResult, type CommandResult } from './result.ts';
import { UnseenRemovals } from './values/unseen-removals.ts';
import { noVoterRecord } from './regions/voter-record.ts';

const text = (value: string): Uint8Array => utf8Encode(value);
const stamp = (wallMs: number): Stamp => ({ wallMs, counter: 2, replica: replicaId(9) });
const dot = (sequence: number) => ({ replica: replicaId(21), sequence });
const id = { client: clientId('0192f0c1a2b3400080000000000000aa'), sequence: 7, answeredBelow: 5 };
const context = CausalContext.of([dot(1), dot(2), dot(5)]);
const positions = new Map([[replicaId(21), 300]]);
const member = {
  node: nodeId('n1'),
  replica: replicaId(31),
  announced: true,
  learner: false,
  peerUrl: 'ws://p',
  clientUrl: 'ws://c',
  adminUrl: 'http://a',
};
const node = { node: nodeId('n2'), peerUrl: 'ws://p2', clientUrl: 'ws://c2', adminUrl: 'http://a2' };
const [r2, r3] = [regionId('r2'), regionId('r3')];
const takenAway = UnseenRemovals.empty();
takenAway.record('k', { type: 'set', action: 'remove', observed: [dot(9)] }, CausalContext.empty());

function written(request: WriteRequest): Operation {
  const op = prepareOperation(null, request, { dot: dot(3), stamp: stamp(1_000) });
  if (op === null) throw new Error('nothing to write');
  return op;
}

const condition = { interval: { key: 'k' }, relation: '>', operand: { kind: 'modRevision', number: -1 } } as const;
const entry = { key: 'k', value: text('v'), createRevision: 2, modRevision: 3, changeCount: 2, lease: 'l' };

const ballot = { round: 2, id: replicaId(41), region: r2 };
const horizon = { outcomesMs: 5, arrivalsMs: 6 };
const note = { author: 'a', message: null };
const outcome = {
  name: 'n',
  timeMs: 7,
  postdatedMs: 2,
  fingerprint: 'f',
  result: { kind: 'applied', stamp: stamp(1) },
} as const;
const call = { key: 'k', op: written({ type: 'register', value: text('v') }), note, region: r2, outcome };
const requestId = { name: 'n', timeMs: 7, idempotency: { fingerprint: 'f', keepMs: 8, arrivedMs: 6 } };
const globalMessages: GlobalMessage[] = [
  {
    kind: 'requests',
    requests: [
      {
        kind: 'write',
        key: 'k',
        id: requestId,
        region: r2,
        timeMs: 8,
        value: text('v'),
        expiresAtMs: 9,
        expected: { value: null },
        precondition: { relation: '>', version: null },
        note,
      },
      { kind: 'fence', key: 'k', id: { ...requestId, idempotency: null } },
      { kind: 'expire', key: 'k', timeMs: 8 },
    ],
  },
  { kind: 'promise', era: replicaId(42), ballot },
  { kind: 'proposal', era: replicaId(42), proposal: { ballot, first: 3, last: 3 }, calls: [call] },
  { kind: 'horizon', horizon },
];

const examples: { readonly [K in Command['kind']]: readonly Extract<Command, { readonly kind: K }>[] } = {
  set: [
    { kind: 'set', id, key: 'k', value: text('v'), lease: null },
    { kind: 'set', id, key: 'k', value: text(''), lease: 'l' },
    { kind: 'set', id, key: 'k', value: text('v'), expiresAtMs: 9, lease: null },
  ],
  setDeadline: [{ kind: 'setDeadline', id, key: 'k', expiresAtMs: 9 }],
  restore: [
    {
      kind: 'restore',
      id,
      key: 'k',
      expiresAtMs: 9,
      upload: { id: 2, part: 3 },
      mode: 'replace',
      isLimited: true,
      requests: [{ type: 'set', action: 'add', element: text('e') }],
    },
  ],
  globalEntry: [...globalMessages.map(messageCommand), commitCommand(call, dot(3))],
  adoptOutcomes: [{ kind: 'adoptOutcomes', outcomes: [{ ...outcome, key: 'k', dot: dot(3) }], horizon }],
  dropOutcomes: [{ kind: 'dropOutcomes', limit: 2 }],
  closeRequest: [{ kind: 'closeRequest', key: 'k', name: 'n' }],
  deleteHidden: [{ kind: 'deleteHidden', id, keys: ['k'] }],
  publishExpiries: [{ kind: 'publishExpiries', limits: { countMax: 2, bytesMax: 3 } }],
  correctTime: [{ kind: 'correctTime' }],
  deleteExpired: [
    {
      kind: 'deleteExpired',
      logs: [replicaId(7)],
      bounds: { hiddenUntilMs: 8, passedMs: 9 },
      limits: { countMax: 2, bytesMax: 3 },
    },
  ],
  delete: [{ kind: 'delete', id, key: 'k' }],
  swap: [
    { kind: 'swap', id, key: 'k', newValue: text('v'), oldValue: null, lease: 'l' },
    { kind: 'swap', id, key: 'k', newValue: null, oldValue: text('v'), lease: null },
    {
      kind: 'swap',
      id,
      key: 'k',
      newValue: text('n'),
      oldValue: text('v'),
      lease: null,
      added: { keepsDeadline: true },
    },
  ],
  txn: [
    { kind: 'txn', id, compares: [], then: [], otherwise: [], added: { keepsDeadline: true } },
    {
      kind: 'txn',
      id,
      compares: [],
      then: [{ kind: 'set', key: 'k', value: text('v'), flags: '42', lease: 'l' }],
      otherwise: [],
    },
    {
      kind: 'txn',
      id,
      compares: [
        { kind: 'value', key: 'k', equals: null },
        { kind: 'value', key: 'k', equals: text('v') },
        { kind: 'version', key: 'k', relation: '>', version: null },
      ],
      then: [
        { kind: 'set', key: 'k', value: text('v') },
        { kind: 'set', key: 'k', value: text('v'), lease: 'l' },
      ],
      otherwise: [
        { kind: 'get', key: 'k' },
        { kind: 'delete', key: 'k' },
      ],
    },
    {
      kind: 'txn',
      id,
      compares: [],
      then: [
        {
          kind: 'update',
          key: 'k',
          change: { type: 'counter', action: 'add', amount: -3 },
          expiry: { kind: 'at', ms: 9 },
        },
        { kind: 'update', key: 'l', change: { type: 'map', action: 'remove', names: ['a'] } },
      ],
      otherwise: [{ kind: 'read', key: 'k', type: 'set' }],
      added: { readBytesMax: 300 },
    },
  ],
  update: [
    { kind: 'update', id, key: 'k', request: { type: 'multiRegister', value: text('v'), context: null } },
    { kind: 'update', id, key: 'k', request: { type: 'multiRegister', value: text('v'), context } },
    { kind: 'update', id, key: 'k', request: { type: 'counter', action: 'add', amount: -300 } },
    { kind: 'update', id, key: 'k', request: { type: 'counter', action: 'reset' } },
    { kind: 'update', id, key: 'k', request: { type: 'set', action: 'add', element: text('e') } },
    { kind: 'update', id, key: 'k', request: { type: 'set', action: 'remove', element: text('e') } },
    { kind: 'update', id, key: 'k', request: { type: 'flag', action: 'enable' } },
    { kind: 'update', id, key: 'k', request: { type: 'flag', action: 'disable' } },
    {
      kind: 'update',
      id,
      key: 'k',
      request: { type: 'document', action: 'change', bytes: text('d'), operations: 1 },
    },
    {
      kind: 'update',
      id,
      key: 'k',
      request: { type: 'document', action: 'compact', bytes: text('d'), operations: 1, context },
    },
  ],
  leaseGrant: [{ kind: 'leaseGrant', id, lease: 'l', ttlMs: 30_000 }],
  leaseOpen: [
    { kind: 'leaseOpen', id, lease: 'l', ttlMs: 30_000, owner: null, session: null },
    {
      kind: 'leaseOpen',
      id,
      lease: 'l',
      ttlMs: 2 ** 46,
      owner: 'o',
      session: { behavior: 'delete', lockDelayMs: 15_000, description: 'd' },
    },
  ],
  leaseDrain: [{ kind: 'leaseDrain', id, lease: 'l' }],
  leaseKeepAlive: [{ kind: 'leaseKeepAlive', id, lease: 'l' }],
  leaseRenewals: [
    { kind: 'leaseRenewals', id, waitMs: 200, endedByMs: 300, renewals: [{ lease: 'l', authorizedAtMs: 400 }] },
  ],
  leaseRevoke: [{ kind: 'leaseRevoke', id, lease: 'l' }],
  promote: [
    {
      kind: 'promote',
      id,
      write: { key: 'k', op: written({ type: 'register', value: text('v') }), base: null, baseDeleted: false },
    },
    {
      kind: 'promote',
      id,
      write: { key: 'k', op: written({ type: 'flag', action: 'enable' }), base: stamp(5), baseDeleted: false },
    },
    { kind: 'promote', id, write: { key: 'k', op: written({ type: 'delete' }), base: stamp(5), baseDeleted: true } },
  ],
  fence: [{ kind: 'fence', id }],
  expire: [
    {
      kind: 'expire',
      retention: {
        sessionIdleMs: 1_001,
        sessionIdleQuorumlessMs: 1_002,
        receiptCountMax: 1_003,
        ledgerCountMax: 1_004,
        ledgerAgeMs: 1_005,
        tombstoneKeepMs: 1_006,
      },
    },
  ],
  announce: [{ kind: 'announce', member }],
  memberSet: [{ kind: 'memberSet', member: { ...member, replica: null, announced: false, learner: true } }],
  memberRemove: [{ kind: 'memberRemove', node: nodeId('n1') }],
  admit: [{ kind: 'admit', node: nodeId('n1'), replica: replicaId(31) }],
  remote: [{ kind: 'remote', region: r2, origin: replicaId(21), first: 300, entries: [text('a'), text('bc')] }],
  regionSet: [
    { kind: 'regionSet', region: r2, urls: ['ws://p'], nodes: [node], evicted: false, changedAt: stamp(6) },
    { kind: 'regionSet', region: r2, urls: [], nodes: null, evicted: true, changedAt: null },
  ],
  retain: [
    {
      kind: 'retain',
      reports: [{ region: r2, report: { origin: replicaId(21), head: 301, positions } }],
      cuts: [{ origin: replicaId(21), until: 200 }],
    },
  ],
  stable: [{ kind: 'stable', logs: [replicaId(21), replicaId(22)], positions }],
  mergeValues: [{ kind: 'mergeValues', region: r2, positions, values: [{ key: 'k', value: text('v') }] }],
  reseed: [{ kind: 'reseed', from: r2, ended: replicaId(21), outSince: stamp(7), yields: true }],
  seeding: [
    { kind: 'seeding', region: r2, outSince: stamp(7), ended: replicaId(21) },
    { kind: 'seeding', region: r2, outSince: stamp(7), ended: null },
  ],
  reseeded: [{ kind: 'reseeded', region: r2, outSince: stamp(7), origin: replicaId(22) }],
  offer: [{ kind: 'offer', region: r2, origin: replicaId(21), first: 300, entries: [text('a')] }],
  replaceValues: [
    {
      kind: 'replaceValues',
      positions,
      context,
      values: [
        { key: 'k', value: text('v') },
        { key: 'l', value: null },
      ],
      legacyTombstones: [{ key: 'm', value: text('g') }],
    },
  ],
  adopt: [
    {
      kind: 'adopt',
      origins: [{ origin: replicaId(21), region: r2, applied: 300, offered: 12 }],
      context,
      takenAway,
      collected: stamp(8),
      legacyFloor: stamp(9),
      replaces: true,
      out: [{ region: r3, outSince: stamp(10) }],
    },
  ],
  placementRules: [{ kind: 'placementRules', rules: { copies: 3, drained: [nodeId('n1')] } }],
  place: [{ kind: 'place', partition: 300, holders: [nodeId('n1'), nodeId('n2')] }],
  memberTraits: [{ kind: 'memberTraits', traits: { node: nodeId('n1'), zone: 'rack-1', weight: 250, copies: 3 } }],
  txnInUse: [{ kind: 'txnInUse' }],
  txnAbroad: [{ kind: 'txnAbroad' }],
  txnPrepare: [
    {
      kind: 'txnPrepare',
      id,
      txn: {
        id,
        home: partitionId(2),
        plan: 0,
        compares: [{ kind: 'value', key: 'k', equals: text('v') }],
        then: [{ kind: 'set', key: 'l', value: text('w'), lease: 'l' }],
        otherwise: [{ kind: 'get', key: 'l' }],
        places: [2, 0, 0].map(partitionId),
        readBytesMax: 300,
      },
      votes: [
        {
          partition: partitionId(0),
          holds: true,
          then: { refusal: null, results: [{ key: 'l', value: null, stamp: stamp(11) }] },
          otherwise: { refusal: 'WRONG_TYPE', results: [{ key: 'l', value: text('v'), stamp: null }] },
          stamp: stamp(11),
        },
      ],
    },
  ],
  txnDecide: [
    {
      kind: 'txnDecide',
      id,
      txn: { id, home: partitionId(2), plan: 0, compares: [], then: [], otherwise: [], places: [], readBytesMax: 0 },
      votes: [],
    },
    {
      kind: 'txnDecide',
      id,
      txn: {
        id,
        home: partitionId(2),
        plan: 0,
        compares: [],
        then: [{ kind: 'letIn', name: 'n', key: 'k', deleted: false, stamp: stamp(12), isLate: true }],
        otherwise: [],
        places: [partitionId(2)],
        readBytesMax: 0,
      },
      votes: [],
    },
  ],
  txnAsk: [{ kind: 'txnAsk', id, holders: [partitionId(0), partitionId(300)] }],
  txnEnd: [{ kind: 'txnEnd', id, name: { id, home: partitionId(2), plan: 0 }, end: 'otherwise' }],
  txnEndWhole: [
    {
      kind: 'txnEndWhole',
      id,
      name: { id, home: partitionId(2), plan: 0 },
      end: 'then',
      whole: { name: 'n', writes: [{ key: 'k', deleted: true, stamp: stamp(12) }] },
    },
    {
      kind: 'txnEndWhole',
      id,
      name: { id, home: partitionId(2), plan: 0 },
      end: 'short',
      whole: { name: 'n', writes: [{ key: 'k', marker: dot(4), deleted: false, stamp: stamp(12) }] },
    },
  ],
  txnEnded: [{ kind: 'txnEnded', id, name: { id, home: partitionId(2), plan: 0 }, partition: partitionId(0) }],
  txnAskOf: [{ kind: 'txnAskOf', name: { id, home: partitionId(2), plan: 3 }, holders: [partitionId(300)] }],
  partitionsWanted: [{ kind: 'partitionsWanted', count: 8 }],
  splitBegin: [{ kind: 'splitBegin', modulus: 4 }],
  splitClose: [{ kind: 'splitClose', modulus: 4 }],
  enableCausalMerge: [{ kind: 'enableCausalMerge' }],
  joinValues: [
    {
      kind: 'joinValues',
      region: r2,
      positions,
      context,
      takenAway,
      collected: stamp(8),
      values: [
        { key: 'k', value: text('v') },
        { key: 'l', value: null },
      ],
    },
  ],
  newLog: [{ kind: 'newLog', ended: replicaId(21), at: stamp(7) }],
  regionRemove: [
    { kind: 'regionRemove', region: r2, removal: null },
    { kind: 'regionRemove', region: r2, removal: { generation: 3, changedAt: stamp(6) } },
  ],
  retireLogs: [{ kind: 'retireLogs', logs: [{ origin: replicaId(21), region: r2, applied: 300, offered: 0 }] }],
  nextLog: [{ kind: 'nextLog', ended: replicaId(21), at: stamp(7), keptDots: 300 }],
  nextLogKeepingLeases: [{ kind: 'nextLogKeepingLeases', ended: replicaId(21), at: stamp(7), keptDots: 300 }],
  restarted: [{ kind: 'restarted', restart: replicaId(22), isCopy: true }],
  restartsConfirmed: [{ kind: 'restartsConfirmed', restart: replicaId(22), isByAll: true }],
  forked: [{ kind: 'forked', ended: replicaId(21), at: stamp(7) }],
  forkMerged: [{ kind: 'forkMerged', region: r2, index: 300 }],
  exactDelete: [
    {
      kind: 'exactDelete',
      write: { key: 'k', op: written({ type: 'register', value: text('v') }), base: stamp(7), baseDeleted: false },
    },
  ],
  expireLagging: [
    {
      kind: 'expireLagging',
      regionMs: 5_000,
      retention: {
        sessionIdleMs: 1,
        sessionIdleQuorumlessMs: 2,
        receiptCountMax: 3,
        ledgerCountMax: 4,
        ledgerAgeMs: 5,
        tombstoneKeepMs: 6,
      },
    },
  ],
  program: [
    { kind: 'program', id, steps: [{ kind: 'put', key: 'k', value: text('v') }] },
    {
      kind: 'program',
      id,
      steps: [
        {
          kind: 'branch',
          conditions: [condition],
          then: [{ kind: 'put', key: 'k', value: null, keepLease: true, flags: '7', report: 'written' }],
          otherwise: [{ kind: 'read', read: { key: 'a', end: 'b', revision: 3, limit: 2, sortBy: 'value' } }],
        },
        { kind: 'delete', interval: { key: 'a', end: '' }, onlyIf: condition, report: 'previous' },
        { kind: 'assert', condition },
        { kind: 'lock', action: 'release', key: 'k', value: text('v'), session: 's' },
      ],
    },
  ],
  safeEviction: [{ kind: 'safeEviction' }],
  discardHeld: [{ kind: 'discardHeld', origin: replicaId(21) }],
  purge: [
    { kind: 'purge', id, key: 'k' },
    { kind: 'purge', id: { ...id, note: { author: 'ann', message: null } }, key: 'k' },
  ],
  compact: [{ kind: 'compact', id, revision: 300 }],
  lockRegionSet: [
    { kind: 'lockRegionSet', id, prefix: 'a/', region: regionId('r1') },
    { kind: 'lockRegionSet', id, prefix: '', region: null },
  ],
  lockRegionStep: [{ kind: 'lockRegionStep', id }],
  frontEndSet: [{ kind: 'frontEndSet', id, node: nodeId('n1'), isServing: true }],
  historySwitch: [{ kind: 'historySwitch', generation: 2, isEnabled: true, bytesMax: 300 }],
  historyUpkeep: [{ kind: 'historyUpkeep', ageMs: 1_000, bytesMax: 300 }],
  adoptPurges: [{ kind: 'adoptPurges', purges: [{ key: 'k', below: stamp(3) }] }],
  historyRestored: [{ kind: 'historyRestored', origin: replicaId(21) }],
  finalize: [{ kind: 'finalize', version: { release: 4, isOrdered: true } }],
  voterRecord: [{ kind: 'voterRecord', record: { ...noVoterRecord, origin: replicaId(21), promised: 3 } }],
  regionRoles: [
    { kind: 'regionRoles', roles: new Map([[r2, { isVoting: false, isOrdered: true, generation: 2, rank: 7 }]]) },
  ],
  compared: [{ kind: 'compared', region: r2, index: 7 }],
  aheadShared: [{ kind: 'aheadShared', index: 7 }],
  removeRemote: [
    {
      kind: 'removeRemote',
      id,
      key: 'k',
      ops: [{ dot: dot(3), stamp: stamp(1), body: { type: 'flag', action: 'disable', observed: [dot(2)] } }],
    },
    { kind: 'removeRemote', id, key: 'k', ops: [], added: { tombstone: { stamp: stamp(1), countMax: 300 } } },
  ],
  removedLives: [
    { kind: 'removedLives', region: r2, lives: { generation: 2, lives: [replicaId(21)], successor: replicaId(22) } },
  ],
};

const results: readonly CommandResult[] = [
  { kind: 'applied', stamp: stamp(1) },
  { kind: 'applied', stamp: null },
  { kind: 'refused', value: text('v'), stamp: stamp(1) },
  { kind: 'refused', value: null, stamp: null },
  { kind: 'txn', succeeded: true, results: [{ key: 'k', value: text('v'), stamp: stamp(1) }] },
  {
    kind: 'txn',
    succeeded: false,
    short: ['l'],
    results: [{ key: 'k', value: null, stamp: stamp(1), view: { type: 'counter', total: '3' } }],
  },
  { kind: 'error', code: 'WRONG_TYPE', detail: 'why' },
  { kind: 'lease', ttlMs: 30_000 },
  { kind: 'leaseAt', ttlMs: 30_000, revision: 2 },
  {
    kind: 'program',
    revision: 3,
    term: 2,
    results: [
      { kind: 'branch', succeeded: true },
      { kind: 'entries', entries: [entry], count: 2, more: true },
    ],
    failures: [{ step: 1, reason: 'condition', found: entry }],
  },
  { kind: 'notApplied' },
  { kind: 'error', code: 'LEASE_NOT_FOUND' },
  { kind: 'error', code: 'LEASE_EXISTS' },
  { kind: 'error', code: 'WRONG_TYPE' },
  { kind: 'error', code: 'SESSION_EXPIRED' },
  { kind: 'error', code: 'SEQUENCE_ANSWERED' },
  { kind: 'error', code: 'LIMIT_EXCEEDED' },
  { kind: 'error', code: 'TXN_TOO_LARGE' },
  { kind: 'rejected', code: 'PREFIX_LEASED', detail: 'why' },
  { kind: 'promoted', stamp: stamp(1), dot: dot(3) },
  { kind: 'updated', stamp: stamp(1), value: null },
  { kind: 'applied', stamp: null, missedAt: stamp(2) },
  { kind: 'updated', stamp: stamp(1), value: null, missedAt: stamp(2) },
  { kind: 'txn', succeeded: true, results: [{ key: 'k', value: null, stamp: null, missedAt: stamp(2) }] },
];

/** The nodes of a region are upgraded one at a time, so old and new versions must read each other's bytes. */
it('commands and results round-trip, and their encoding matches the recorded bytes', async () => {
  const lines: string[] = [];
  for (const command of Object.values<readonly Command[]>(examples).flat()) {
    const bytes = commandBytes(command);
    expect(decodeCommand(new ByteReader(bytes))).toEqual(command);
    lines.push(`${command.kind} ${toHex(bytes)}`);
  }
  for (const result of results) {
    const bytes = encodeResult(result);
    expect(decodeResult(bytes)).toEqual(result);
    lines.push(`result ${result.kind} ${toHex(bytes)}`);
  }
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('testdata/bytes.txt');
});
