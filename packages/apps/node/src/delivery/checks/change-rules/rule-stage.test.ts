import { clientId, regionId, utf8Encode } from '@skerry/base';
import { changeRuleKey, encodeChangeRule, rolloutKeys, type ChangeRuleInput } from '@skerry/delivery-records';
import type { Compare, RequestMessage } from '@skerry/protocol';
import type { Answer, ClientRequest, NodeAnswer } from '@skerry/replica';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { anyone } from '../../../callers/table.ts';
import { RequestSource } from '../../../requests/open-request.ts';
import { OpenRequests } from '../../../requests/requests.ts';
import { RuleFreshness } from './freshness.ts';
import { RuleStage } from './rule-stage.ts';
import { RuleTable } from './rule-table.ts';
import { systemRuntime } from '../../../runtime/system-runtime.ts';

type Operation = ClientRequest['operation'];

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const set = (key: string, consistent = true) => ({ kind: 'set', key, value: utf8Encode('v'), consistent }) as const;
const recordOf = (rule: ChangeRuleInput) => ({ key: changeRuleKey(rule), value: encodeChangeRule(rule), version: '1' });
const protection = recordOf({ kind: 'protection', name: 'prod', keys: ['prod/**'] });
const found: Answer = { kind: 'key', valid: true, timeout: false, value: null, version: null };
const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);

/** One connection to a node with peers. `region` scripts the replica, and the test plays the watch that fills `table`. */
function setUp({ isRestart = false } = {}) {
  const nowMs = () => Date.now();
  const schedule = (delayMs: number, run: () => void) => void setTimeout(run, delayMs);
  const region = {
    rules: [] as (typeof protection)[],
    keys: new Map<string, Answer>(),
    /** When the node lost contact with its peers. */
    cutMs: null as number | null,
    /** False if a partition that the writes do not use has no quorum. */
    canList: true,
    earlier: { ...found, outcome: 'notApplied' } as Answer,
  };
  const passed: ClientRequest[] = [];
  const serve = (handle: number, request: ClientRequest, sinceMs: number): void => {
    const { operation, timeoutMs, id } = request;
    if (id !== undefined) return void passed.push(request);
    const isList = operation.kind === 'list';
    const timeout = region.cutMs !== null || (isList && !region.canList);
    if (timeout && nowMs() < sinceMs + (timeoutMs ?? Infinity))
      return schedule(10, () => serve(handle, request, sinceMs));
    const single =
      operation.kind === 'resolve'
        ? region.earlier
        : (region.keys.get(Reflect.get(operation, 'key') as string) ?? found);
    const answer = isList ? { kind: 'list', entries: region.rules, next: null, timeout } : { ...single, timeout };
    schedule(0, () => requests.deliver([{ handle, answer: answer as Answer }]));
  };
  const table = new RuleTable(nowMs);
  const freshness = new RuleFreshness({
    table,
    ask: (request) => requests.ask(request, null).answer,
    hasPeers: () => true,
    stalenessMs: () => nowMs() - (region.cutMs ?? nowMs()),
    gapMs: 2_000,
    listLimitMax: () => 10,
    nowMs,
    schedule,
  });
  // The node has a turn for each heartbeat of a quiet partition.
  setInterval(() => freshness.onTurn(), 500);
  const access = { audit: null, hasLoadedRules: true, nowMs };
  const requests: OpenRequests = new OpenRequests(
    { request: (handle, request) => serve(handle, request, nowMs()), cancel: () => {}, watchReady: () => {} },
    {
      access,
      rules: new RuleStage(table, freshness, {
        region: regionId('r1'),
        runtime: systemRuntime,
        listLimitMax: () => 10,
      }),
      nowMs,
      schedule,
    },
  );
  const answers: NodeAnswer[] = [];
  const source = new RequestSource({ onAnswer: (_, answer) => answers.push(answer) }, anyone);
  let sequence = 0;
  const send = (
    operation: Operation,
    { retry = false, timeoutMs = null as number | null, regions = undefined as ClientRequest['regions'] } = {},
  ) => {
    const id = { client: clientId('a'.repeat(32)), sequence: ++sequence, answeredBelow: 1, retry };
    requests.submit(
      source,
      { kind: 'request', requestId: sequence, operation, id, timeoutMs, regions } as RequestMessage,
      nowMs(),
    );
  };
  const start = () => freshness.start({ isRestart });
  if (!isRestart) start();
  const sequences = () => passed.map(({ id }) => id?.sequence);
  return { table, region, passed, sequences, answers, send, start };
}

it('a node that follows its leader needs no timer to keep its rules current', async () => {
  setUp();
  await pass(10_000);
  // The one timer drives the test's heartbeats.
  expect(vi.getTimerCount()).toBe(1);
});

it('a write of an uncovered key reaches the replica immediately, at any time', async () => {
  const { table, send, sequences } = setUp();
  table.apply([protection]);
  await pass(10_000);
  send(set('staging/a'));
  expect(sequences()).toEqual([1]);
});

it('a freeze begins and ends by itself, and its error names the rule, its message and its end', async () => {
  const { table, send, sequences, answers } = setUp();
  table.apply([recordOf({ kind: 'freeze', name: 'sale', keys: ['a'], message: 'ask ops', fromMs: 100, untilMs: 200 })]);
  for (let step = 0; step < 3; step++) {
    send(set('a'));
    await pass(100);
  }
  expect(sequences()).toEqual([1, 3]);
  expect(answers).toEqual([
    {
      kind: 'error',
      code: 'FROZEN',
      detail: expect.stringContaining('"a" is frozen until 1970-01-01T00:00:00.200Z by the rule "sale" ("ask ops")'),
      details: { rule: 'sale', key: 'a', message: 'ask ops', untilMs: 200 },
    },
  ]);
});

it('a cluster has at most 1,000 rules', async () => {
  const write = { kind: 'set', key: protection.key, value: protection.value, consistent: true } as const;
  const full = setUp();
  full.table.apply(
    Array.from({ length: 1_000 }, (_, at) => recordOf({ kind: 'protection', name: `p${at}`, keys: ['a'] })),
  );
  full.send(write);
  await pass();
  expect(full.answers).toMatchObject([{ code: 'LIMIT_EXCEEDED' }]);
});

describe('a global protection', () => {
  const names = recordOf({ kind: 'global', name: 'names', keys: ['*/name/**'] });
  const global = { regions: 'global' } as const;

  it('passes global writes on immediately, and refuses a majority write with the remedy', async () => {
    const { table, send, sequences, answers } = setUp();
    table.apply([names]);
    send(set('a/name/1'), global);
    send({ kind: 'delete', key: 'a/name/2', consistent: true }, global);
    send({ kind: 'swap', key: 'a/name/3', newValue: utf8Encode('v'), oldValue: null }, global);
    expect(sequences()).toEqual([1, 2, 3]);
    send(set('a/name/4'), { regions: 'majority' });
    await pass();
    const detail = expect.stringMatching(/regions: 'global'.*--bypass REASON/);
    expect(answers).toMatchObject([{ code: 'PROTECTED', detail, details: { rule: 'names', reason: 'not-global' } }]);
  });

  it('is not satisfied by a write that only claims to be global', async () => {
    const { table, send, sequences, answers } = setUp();
    table.apply([names]);
    send(set('a/name/1', false), global);
    send({ kind: 'txn', compares: [], then: [set('a/name/2')], otherwise: [] }, global);
    await pass();
    expect([sequences(), answers]).toMatchObject([[], [{ kind: 'error' }, { kind: 'error' }]]);
  });

  it('does not exempt a global write from a freeze or from a protection by rollouts', async () => {
    const { table, send, answers } = setUp();
    table.apply([names, protection, recordOf({ kind: 'freeze', name: 'sale', keys: ['sale/**'], untilMs: 1_000 })]);
    for (const key of ['prod/name/1', 'sale/name/1']) send(set(key), global);
    await pass();
    expect(answers).toMatchObject([{ details: { rule: 'prod', reason: 'direct' } }, { code: 'FROZEN' }]);
  });
});

it('a range delete is refused if its range could contain a covered key', async () => {
  const { table, send, sequences, answers } = setUp();
  table.apply([protection]);
  for (const end of ['prod/', 'prod/a', ''])
    send({ kind: 'program', steps: [{ kind: 'delete', interval: { key: 'p', end } }], consistent: true });
  await pass();
  expect([sequences(), answers]).toMatchObject([[1], [{ code: 'PROTECTED' }, { code: 'PROTECTED' }]]);
});

it("a promotion passes only with its candidate's value, and only while the start has the version that was checked", async () => {
  const { table, region, send, passed, answers } = setUp();
  table.apply([protection]);
  const keys = rolloutKeys('prod/');
  const start = utf8Encode(JSON.stringify({ changes: [{ key: 'prod/a', value: 'v', replaces: null }] }));
  region.keys.set(keys.start('r1'), { ...found, value: start, version: '0' } as Answer);
  const compares: Compare[] = [
    { kind: 'value', key: keys.current, equals: utf8Encode('{"id":"r1"}') },
    { kind: 'version', key: keys.start('r1'), relation: '>', version: null },
    { kind: 'version', key: keys.abort('r1'), relation: '=', version: null },
    { kind: 'version', key: keys.promotion('r1'), relation: '=', version: null },
  ];
  for (const write of [{ ...set('prod/a'), value: utf8Encode('other') }, set('prod/a')])
    send({ kind: 'txn', compares, then: [set(keys.promotion('r1')), write], otherwise: [] });
  await pass(100);
  expect(answers).toMatchObject([{ code: 'PROTECTED', details: { reason: 'not-a-promotion' } }]);
  const pinned = compares.with(1, { kind: 'version', key: keys.start('r1'), relation: '=', version: '0' });
  expect(passed).toMatchObject([{ id: { sequence: 2 }, operation: { compares: pinned } }]);
});

it('a transaction can read a protected key of any type, but no update passes, not even as the delete of a promotion', async () => {
  const { table, region, send, sequences, answers } = setUp();
  table.apply([protection]);
  const keys = rolloutKeys('prod/');
  const start = utf8Encode(JSON.stringify({ changes: [{ key: 'prod/a', value: null, replaces: null }] }));
  region.keys.set(keys.start('r1'), { ...found, value: start, version: '0' } as Answer);
  const compares: Compare[] = [
    { kind: 'value', key: keys.current, equals: utf8Encode('{"id":"r1"}') },
    { kind: 'version', key: keys.start('r1'), relation: '>', version: null },
    { kind: 'version', key: keys.abort('r1'), relation: '=', version: null },
    { kind: 'version', key: keys.promotion('r1'), relation: '=', version: null },
  ];
  const read = { kind: 'read', key: 'prod/a', type: 'flag' } as const;
  const update = { kind: 'update', key: 'prod/a', change: { type: 'flag', action: 'enable' } } as const;
  const promotion = set(keys.promotion('r1'));
  send({ kind: 'txn', compares: [], then: [read], otherwise: [] });
  send({ kind: 'txn', compares: [], then: [], otherwise: [update] });
  send({ kind: 'txn', compares, then: [promotion, update], otherwise: [] });
  send({ kind: 'txn', compares, then: [promotion, read], otherwise: [] });
  await pass(100);
  expect(sequences()).toEqual([1]);
  const reasons = ['direct', 'not-a-promotion', 'not-a-promotion'];
  expect(answers).toMatchObject(reasons.map((reason) => ({ code: 'PROTECTED', details: { reason } })));
});

describe('a retry that a rule refuses (I8)', () => {
  async function retried(operation: Operation, change: Partial<ReturnType<typeof setUp>['region']>) {
    const node = setUp();
    node.table.apply([protection]);
    Object.assign(node.region, change);
    node.send(operation, { retry: true, timeoutMs: 100 });
    await pass(200);
    return [...node.sequences(), ...node.answers.map((one) => [Reflect.get(one, 'code'), 'ticket' in one])];
  }

  it('is definite once the earlier attempt is prevented', async () => {
    expect(await retried(set('prod/a'), {})).toEqual([['PROTECTED', false]]);
  });

  it('gets the result of an earlier attempt that was applied', async () => {
    expect(await retried(set('prod/a'), { earlier: { ...found, outcome: 'applied' } as Answer })).toEqual([1]);
  });

  it('has a ticket if the earlier attempt is quorum-less, or cannot be resolved', async () => {
    expect(await retried(set('prod/a', false), {})).toEqual([['PROTECTED', true]]);
    expect(await retried(set('prod/a'), { cutMs: 0 })).toEqual([['PROTECTED', true]]);
  });
});

describe('a node that may have missed a rule', () => {
  it('holds all writes after a restart until it has the stored rules, and keeps their order', async () => {
    const { table, region, send, start, sequences, answers } = setUp({ isRestart: true });
    region.rules = [protection];
    start();
    for (const operation of [set('prod/a', false), set('prod/a'), set('b'), set('b', false)]) send(operation);
    await pass(1_000);
    expect(sequences()).toEqual([]);
    table.apply([protection]);
    await pass(300);
    expect([sequences(), answers]).toMatchObject([
      [3, 4],
      [{ code: 'PROTECTED' }, { code: 'PROTECTED' }],
    ]);
  });

  it('accepts quorum-less writes half a second after a restart without a leader', async () => {
    const { region, send, start, sequences } = setUp({ isRestart: true });
    region.cutMs = -Infinity;
    start();
    for (const operation of [set('a'), set('b', false)]) send(operation);
    await pass(500);
    expect(sequences()).toEqual([2]);
  });

  it('checks a write that waited for a quorum against the rules that were set meanwhile', async () => {
    const { table, region, send, sequences, answers } = setUp();
    region.cutMs = 0;
    await pass(3_000);
    for (const operation of [set('prod/a'), set('b'), set('c', false)]) send(operation);
    await pass(5_000);
    Object.assign(region, { cutMs: null, rules: [protection] });
    await pass(300);
    expect(sequences()).toEqual([3]);
    table.apply([protection]);
    await pass(100);
    expect([sequences(), answers]).toMatchObject([[3, 2], [{ code: 'PROTECTED' }]]);
  });

  it('leaves it to the replica to time out a write that finds no quorum', async () => {
    const { region, send, passed } = setUp();
    region.cutMs = 0;
    await pass(3_000);
    send(set('a'), { timeoutMs: 500 });
    await pass(510);
    expect(passed).toMatchObject([{ timeoutMs: 0 }]);
  });

  it('serves the partitions that have a quorum, after one wait for the others', async () => {
    const { region, send, sequences } = setUp();
    region.cutMs = 0;
    await pass(3_000);
    Object.assign(region, { cutMs: null, canList: false });
    send(set('a'), { timeoutMs: 1_000 });
    await pass(520);
    expect(sequences()).toEqual([1]);
    await pass(10_000);
    send(set('a'));
    expect(sequences()).toEqual([1, 2]);
  });
});
