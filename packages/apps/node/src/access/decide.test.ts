import { clientId } from '@skerry/base';
import { globalTicketText } from '@skerry/protocol';
import type { ClientRequest, NodeAnswer } from '@skerry/replica';
import { describe, expect, test } from 'vitest';
import { decide, type Decision } from './decide.ts';
import { filterOutcome } from './outcomes.ts';
import { accessPrefix } from '../callers/records.ts';
import { allRights, Rights } from '../callers/rights.ts';

const bytes = Uint8Array.of(1);
type Operation = ClientRequest['operation'];

function ask(operation: Operation, rights: Rights): Decision {
  return decide({ operation, timeoutMs: null }, rights);
}

/** May read, write and watch `app/`, and read `shared/` and `a/`. */
const app = new Rights([
  { prefix: 'app/', allow: ['read', 'write', 'watch'] },
  { prefix: 'shared/', allow: ['read'] },
  { prefix: 'app/inner/', allow: ['read'] },
  { prefix: 'a/', allow: ['read'] },
]);
const writer = new Rights([{ prefix: 'app/', allow: ['write'] }]);
const operator = new Rights([{ prefix: '', allow: ['operate'] }]);

const named: readonly (readonly [string, (key: string) => Operation])[] = [
  ['get', (key) => ({ kind: 'get', key, consistent: true })],
  ['read', (key) => ({ kind: 'read', key, type: 'counter', consistent: false })],
  ['set', (key) => ({ kind: 'set', key, value: bytes, consistent: true })],
  ['delete', (key) => ({ kind: 'delete', key, consistent: true })],
  ['swap', (key) => ({ kind: 'swap', key, newValue: bytes, oldValue: null })],
  ['update', (key) => ({ kind: 'update', key, change: { type: 'counter', action: 'reset' }, consistent: true })],
  ['expire', (key) => ({ kind: 'expire', key, expiry: { kind: 'never' }, consistent: true })],
  ['restore', (key) => ({ kind: 'restore', key, changes: [], mode: 'replace' })],
  ['leaseGrant', (key) => ({ kind: 'leaseGrant', lease: 'l', ttlMs: 1, key })],
  ['watch', (key) => ({ kind: 'watch', key, prefix: false, cursor: null })],
  [
    'resolving a global ticket',
    (key) => ({ kind: 'resolve', ticket: globalTicketText({ key, client: clientId('a'.repeat(32)), sequence: 1 }) }),
  ],
  [
    "a transaction's comparison",
    (key) => ({ kind: 'txn', compares: [{ kind: 'value', key, equals: null }], then: [], otherwise: [] }),
  ],
  [
    'a step in "then"',
    (key) => ({ kind: 'txn', compares: [], then: [{ kind: 'set', key, value: bytes }], otherwise: [] }),
  ],
  ['a step in "otherwise"', (key) => ({ kind: 'txn', compares: [], then: [], otherwise: [{ kind: 'get', key }] })],
];

describe('authorization of a named key', () => {
  test.each(named)('allows %s only under a prefix that a rule covers', (_, make) => {
    expect(ask(make('app/x'), app).kind).toBe('pass');
    for (const key of ['ap', 'other/x', 'application']) {
      const decision = ask(make(key), app);
      expect(decision).toMatchObject({ kind: 'refuse', why: expect.stringContaining(JSON.stringify(key)) as string });
    }
  });

  test.each(named)('refuses %s with a system key, even with all rights', (_, make) => {
    expect(ask(make(`${accessPrefix}on`), allRights).kind).toBe('refuse');
  });

  test('needs write, and not read, to resolve a global ticket', () => {
    const resolve = new Map(named).get('resolving a global ticket')!;
    expect(ask(resolve('shared/x'), app)).toMatchObject({ kind: 'refuse', action: 'write' });
    expect(ask(resolve('app/x'), writer)).toMatchObject({ kind: 'pass', responseFilter: filterOutcome });
  });

  test.each(['set', 'delete'])('needs read for a global %s with a precondition', (name) => {
    const request = { operation: new Map(named).get(name)!('app/x'), timeoutMs: null, regions: 'global' } as const;
    const conditional = { ...request, precondition: { relation: '=', version: null } } as const;
    expect([decide(request, writer), decide(conditional, writer), decide(conditional, app)]).toMatchObject([
      { kind: 'pass' },
      { kind: 'refuse', action: 'read' },
      { kind: 'pass' },
    ]);
  });

  test('refuses a whole transaction if one of its steps is not allowed', () => {
    const then = [{ kind: 'get', key: 'shared/a' } as const, { kind: 'delete', key: 'shared/a' } as const];
    expect(ask({ kind: 'txn', compares: [], then, otherwise: [] }, app)).toEqual({
      kind: 'refuse',
      why: 'no access rule allows this caller to write "shared/a"',
      action: 'write',
    });
  });

  test('omits the value from the response to a caller that may write but not read', () => {
    const change = { type: 'counter', action: 'add', amount: 1 } as const;
    const decision = ask({ kind: 'update', key: 'app/x', change, consistent: true }, writer);
    const answer = { kind: 'key', valid: true, timeout: false, value: bytes, version: '1' } as const;
    const view = { type: 'counter', total: '7' } as const;
    expect(shownBy(decision, { ...answer, view }, writer)).toEqual({ ...answer, value: null });
    expect(ask({ kind: 'swap', key: 'app/x', newValue: null, oldValue: null }, writer).kind).toBe('refuse');
  });
});

const administration: readonly Operation[] = [
  { kind: 'transferLeadership', partition: null, to: null },
  { kind: 'changeMembers', add: [], remove: [] },
  { kind: 'addRegion', region: 'r' as never, urls: [] },
  { kind: 'evictRegion', region: 'r' as never },
  { kind: 'removeRegion', region: 'r' as never },
];

test.each(administration)('$kind needs the "operate" right', (operation) => {
  expect(ask(operation, app).kind).toBe('refuse');
  expect(ask(operation, operator).kind).toBe('pass');
  expect(ask({ kind: 'get', key: 'app/x', consistent: true }, operator).kind).toBe('refuse');
});

/** Lists a store that contains `keys` page by page, as a client does. */
function listed(prefix: string, rights: Rights, { keys = stored, limit = 2 } = {}): string[] {
  const found: string[] = [];
  const asked = new Set<string>();
  for (let after: string | null = ''; after !== null;) {
    expect(asked).not.toContain(after);
    asked.add(after);
    const page = pageOf({ kind: 'list', prefix, after, limit, consistent: true, keysOnly: true }, rights, keys);
    // Neither an entry nor `next` may reveal a key that the caller may not read.
    if (page.next !== null && keys.includes(page.next)) expect(rights.may('read', page.next)).toBe(true);
    found.push(...page.entries.map(({ key }) => key));
    after = page.next;
  }
  return found;
}

function pageOf(
  operation: Extract<Operation, { kind: 'list' }>,
  rights: Rights,
  keys: readonly string[],
): Extract<NodeAnswer, { kind: 'list' }> {
  const decision = ask(operation, rights);
  if (decision.kind === 'answer') return decision.answer as Extract<NodeAnswer, { kind: 'list' }>;
  if (decision.kind !== 'pass') throw new Error('refused');
  const { prefix, after, limit } = decision.request.operation as typeof operation;
  const all = keys.filter((key) => key.startsWith(prefix) && key > after);
  const entries = all.slice(0, limit).map((key) => ({ key, value: null, version: '1' }));
  const next = all.length > limit ? (entries.at(-1)?.key ?? null) : null;
  return shownBy(decision, { kind: 'list', entries, next, timeout: false }, rights) as ReturnType<typeof pageOf>;
}

function shownBy(decision: Decision, answer: NodeAnswer, rights: Rights): NodeAnswer | null {
  if (decision.kind !== 'pass') throw new Error(`not passed on: ${decision.kind}`);
  return decision.responseFilter === null ? answer : decision.responseFilter(answer, rights);
}

const stored = [
  `${accessPrefix}on`,
  `${accessPrefix}role/app`,
  `${accessPrefix}token/1`,
  '0',
  'a/1',
  'a/2',
  'a/3',
  'app/1',
  'app/inner/1',
  'app/z',
  'b',
  'shared/1',
  'z',
];
const readable = stored.filter((key) => app.may('read', key));

describe('a listing', () => {
  test.each([1, 2, 3, 100])('omits the keys that the caller may not read, with pages of %i', (limit) => {
    expect(listed('', app, { limit })).toEqual(readable);
    expect(listed('a', app, { limit })).toEqual(readable.filter((key) => key.startsWith('a')));
    expect(listed('app/i', app, { limit })).toEqual(['app/inner/1']);
    for (const prefix of ['b', 'z', accessPrefix]) expect(listed(prefix, app, { limit })).toEqual([]);
  });

  test('shows a caller with all rights every key except the system keys', () => {
    for (const limit of [1, 2, 100]) expect(listed('', allRights, { limit })).toEqual(stored.slice(3));
    expect(listed('\u0000', allRights)).toEqual([]);
    expect(listed(accessPrefix, allRights)).toEqual([]);
  });
});

describe('a watch', () => {
  const operation = { kind: 'watch', key: '', prefix: true, cursor: '' } as const;
  const event = (key: string) => ({ key, value: bytes, version: '1' });

  test("delivers only the events that the caller's current rights allow", () => {
    const decision = ask(operation, app);
    const change = { kind: 'watch', events: ['app/1', 'shared/1', 'z'].map(event), cursor: 'c' } as const;
    expect(shownBy(decision, change, app)).toEqual({ ...change, events: [event('app/1')] });
    expect(shownBy(decision, change, new Rights([]))).toBeNull();
    const state = { ...change, reset: 'last' } as const;
    expect(shownBy(decision, state, new Rights([]))).toEqual({ ...state, events: [] });
  });

  test('never delivers events of system keys', () => {
    const change = { kind: 'watch', events: [event(`${accessPrefix}on`)], cursor: 'c' } as const;
    expect(shownBy(ask(operation, allRights), change, allRights)).toBeNull();
  });
});

test('the conflict ledger shows only the keys that the caller may read', () => {
  const entries = ['app/1', 'z'].map((key) => ({ key }));
  const answer = { kind: 'conflicts', entries, next: null } as unknown as NodeAnswer;
  const decision = ask({ kind: 'conflicts', prefix: '', limit: 10 }, app);
  expect(shownBy(decision, answer, app)).toMatchObject({ entries: [{ key: 'app/1' }] });
});

test('a caller sees the lock-region rules that concern its keys, and an operator sees all', () => {
  const rules = ['', 'app/db/', 'secret/'].map((prefix) => ({ prefix, region: null, acceptedIn: [], pending: null }));
  const shown = (rights: Rights): unknown => {
    const decision = ask({ kind: 'lockRegions' }, rights);
    return decision.kind === 'pass' && decision.responseFilter?.({ kind: 'lockRegions', rules }, rights);
  };
  expect(shown(writer)).toMatchObject({ rules: rules.slice(0, 2) });
  expect(shown(operator)).toMatchObject({ rules });
});

test('only a caller that may operate restores beyond the limits, but any writer compacts in parts', () => {
  const restore = { kind: 'restore', key: 'app/a', changes: [], mode: 'create' } as const;
  const staged = { ...restore, mode: 'stage', upload: { id: 1, part: 0 } } as const;
  const compaction = { type: 'document', action: 'compact', bytes, operations: 1, context: '' } as const;
  expect(ask({ ...restore, key: 'shared/a' }, app)).toMatchObject({ kind: 'refuse', action: 'write' });
  for (const operation of [restore, { ...staged, changes: [compaction] }])
    expect(ask(operation, writer)).toMatchObject({ kind: 'pass', request: { operation: { limited: true } } });
  expect(ask(staged, writer)).toMatchObject({ answer: { code: 'LIMIT_EXCEEDED' } });
  expect(ask(staged, allRights)).toMatchObject({ kind: 'pass', request: { operation: staged } });
  expect(ask(staged, allRights)).not.toHaveProperty('request.operation.limited');
});

test('a change of a deadline needs the right to write, and its ticket shows the deadline to no stranger', () => {
  const expire = (key: string): Operation => ({ kind: 'expire', key, expiry: { kind: 'never' }, consistent: true });
  expect(ask(expire('shared/a'), app)).toMatchObject({ kind: 'refuse', action: 'write' });
  expect(ask(expire('app/a'), writer).kind).toBe('pass');
  const answer = {
    kind: 'key',
    valid: true,
    timeout: false,
    value: null,
    version: '1',
    expiresAtMs: 5,
    subject: 'app/a',
  } as const;
  expect(filterOutcome(answer, writer)).toHaveProperty('expiresAtMs');
  expect(filterOutcome(answer, new Rights([]))).not.toHaveProperty('expiresAtMs');
});

test("the history's status for a prefix covers only the keys that the caller may read", () => {
  const statusOf = (prefix: string): Decision => ask({ kind: 'historyStatus', prefix }, app);
  expect(statusOf('secret/')).toMatchObject({ request: { operation: { within: [] } } });
  expect(statusOf('sh')).toMatchObject({ request: { operation: { within: ['shared/'] } } });
  expect(statusOf('app/')).toEqual(
    expect.objectContaining({ request: { operation: { kind: 'historyStatus', prefix: 'app/' }, timeoutMs: null } }),
  );
});
