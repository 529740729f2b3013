import { clientId, regionId, utf8Decode, utf8Encode } from '@skerry/base';
import { encodeSchemaRecord, schemaKeys } from '@skerry/delivery-records';
import type { RequestMessage } from '@skerry/protocol';
import type { Answer, ClientRequest, NodeAnswer } from '@skerry/replica';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { schemaPrefix } from '../../../callers/records.ts';
import { Rights } from '../../../callers/rights.ts';
import { anyone } from '../../../callers/table.ts';
import { RequestSource } from '../../../requests/open-request.ts';
import { OpenRequests } from '../../../requests/requests.ts';
import { SchemaStage } from './schema-stage.ts';
import { SchemaTable } from './schema-table.ts';
import type { Validator } from './schema.ts';
import { Schemas } from './schemas.ts';
import { systemRuntime } from '../../../runtime/system-runtime.ts';

type Operation = ClientRequest['operation'];

const set = (key: string, value: string, consistent = true) =>
  ({ kind: 'set', key, value: utf8Encode(value), consistent }) as const;
const settled = async () => {
  for (let step = 0; step < 20; step++) await Promise.resolve();
};

/** One connection to a node whose schema `app` covers `app/*`. A schema refuses the values that contain its name. */
function setUp(caller = anyone) {
  const table = new SchemaTable();
  const addSchema = (name: string) => {
    const record = { keys: ['app/*'], format: null, schema: null, secret: false };
    table.apply([{ key: schemaPrefix + name, value: utf8Encode(JSON.stringify(record)) }]);
  };
  addSchema('app');
  const jobs: (() => void)[] = [];
  const validate: Validator['validate'] = (candidates) => {
    const violations = candidates.map(({ value, schemas }) =>
      schemas
        .filter(({ name }) => utf8Decode(value)?.includes(name))
        .map(({ name }) => ({ schema: name, path: '', line: 1, rule: 'type', message: 'is bad' })),
    );
    return new Promise((resolve) => jobs.push(() => resolve({ kind: 'done', violations })));
  };
  const schemas = new SchemaStage(new Schemas(table, { validate } as Validator), {
    region: regionId('r1'),
    runtime: systemRuntime,
  });
  const passed: (ClientRequest & { handle: number })[] = [];
  const timers: { delayMs: number; run: () => void }[] = [];
  const requests = new OpenRequests(
    { request: (handle, request) => passed.push({ ...request, handle }), cancel: () => {}, watchReady: () => {} },
    { schemas, nowMs: () => 0, schedule: (delayMs, run) => timers.push({ delayMs, run }) },
  );
  const answers = new Map<number, NodeAnswer>();
  const source = new RequestSource({ onAnswer: (tag, answer) => answers.set(tag, answer) }, caller);
  let sequence = 0;
  const send = (operation: Operation, { retry = false, timeoutMs = null as number | null } = {}) => {
    const id = { client: clientId('a'.repeat(32)), sequence: ++sequence, answeredBelow: 1, retry };
    requests.submit(source, { kind: 'request', requestId: sequence, operation, id, timeoutMs } as RequestMessage, 0);
    return sequence;
  };
  const finish = async (at = 0) => {
    jobs.splice(at, 1)[0]?.();
    await settled();
  };
  const reply = async (answer: Answer) => {
    requests.deliver([{ handle: passed.pop()!.handle, answer }]);
    await settled();
  };
  const sequences = () => passed.map(({ id }) => id?.sequence);
  return { table, requests, source, addSchema, jobs, passed, sequences, timers, answers, send, finish, reply };
}

it('a write of a key without a schema reaches the replica immediately', () => {
  const { send, sequences, jobs } = setUp();
  send(set('other', 'app'));
  expect([sequences(), jobs]).toEqual([[1], []]);
});

it.each<[string, Operation]>([
  ['a quorum-less set', set('app/a', 'app', false)],
  ['a swap', { kind: 'swap', key: 'app/a', newValue: utf8Encode('app'), oldValue: null }],
  ['the other branch of a transaction', { kind: 'txn', compares: [], then: [], otherwise: [set('app/a', 'app')] }],
  [
    'a nested branch of a program',
    {
      kind: 'program',
      consistent: true,
      steps: [{ kind: 'branch', conditions: [], then: [], otherwise: [{ ...set('app/a', 'app'), kind: 'put' }] }],
    },
  ],
])('%s with an invalid value never reaches the replica', async (_, operation) => {
  const { send, finish, passed, answers } = setUp();
  send(operation);
  await finish();
  expect(passed).toEqual([]);
  expect(answers.get(1)).toEqual({
    kind: 'error',
    code: 'SCHEMA_VIOLATION',
    detail: 'app/a, line 1: is bad (schema "app")',
  });
});

it('a step cannot give another type to a key with a schema, but it can read one', async () => {
  const { table, send, finish, sequences, answers } = setUp();
  const record = { keys: ['json/*'], format: 'json', schema: null, secret: false };
  table.apply([{ key: `${schemaPrefix}json`, value: utf8Encode(JSON.stringify(record)) }]);
  const update = { kind: 'update', key: 'json/a', change: { type: 'flag', action: 'enable' } } as const;
  send({ kind: 'txn', compares: [], then: [], otherwise: [update] });
  send({ kind: 'txn', compares: [], then: [{ kind: 'read', key: 'json/b', type: 'flag' }], otherwise: [] });
  await finish();
  expect([sequences(), answers.get(1)]).toMatchObject([[2], { code: 'SCHEMA_VIOLATION' }]);
});

it('the writes of one key keep their order, whatever their kind and the order of their validations', async () => {
  const { send, finish, sequences } = setUp();
  send(set('app/a', 'first'));
  send(set('app/a', 'second', false));
  send({ kind: 'delete', key: 'app/a', consistent: false });
  send({ kind: 'txn', compares: [], then: [{ kind: 'delete', key: 'app/a' }, set('plain', '')], otherwise: [] });
  send(set('plain', ''));
  send(set('unrelated', ''));
  await finish(1);
  expect(sequences()).toEqual([6]);
  await finish();
  expect(sequences()).toEqual([6, 1, 2, 3, 4, 5]);
});

it('writes that wait for their validation take no admission slot', () => {
  const { send, requests, passed } = setUp();
  for (let n = 0; n < 1_000; n++) send(set(`app/${n}`, ''));
  send(set('other', ''));
  expect([requests.queuedCount, passed.length]).toEqual([0, 1]);
});

it('a schema that arrives during the validation applies too', async () => {
  const { send, finish, addSchema, answers } = setUp();
  send(set('app/a', 'late'));
  addSchema('late');
  await finish();
  await finish();
  expect(answers.get(1)).toMatchObject({ code: 'SCHEMA_VIOLATION' });
});

it('a write that is canceled or times out during its validation is never applied, and does not block the next write of the key', async () => {
  const { send, finish, timers, requests, source, answers, sequences } = setUp();
  send(set('app/a', ''), { timeoutMs: 77 });
  send(set('app/a', ''));
  send(set('app/a', ''));
  timers.find(({ delayMs }) => delayMs === 77)?.run();
  requests.cancel(source.find(2)!.handle);
  for (let job = 0; job < 3; job++) await finish();
  expect([...answers]).toMatchObject([[1, { code: 'OVERLOADED' }]]);
  expect(sequences()).toEqual([3]);
});

describe('a retried write that violates a schema', () => {
  const resolved = { kind: 'key', valid: false, timeout: false, value: null, version: null } as const;
  const retrying = async (consistent = true) => {
    const node = setUp();
    node.send(set('app/a', 'app', consistent), { retry: true });
    await node.finish();
    return node;
  };

  it('is refused with a definite error once the earlier attempt is known not to be applied', async () => {
    const { reply, answers, passed } = await retrying();
    expect([passed[0]?.operation.kind, answers.size]).toEqual(['resolve', 0]);
    await reply({ ...resolved, outcome: 'notApplied' });
    expect(answers.get(1)).toEqual({ kind: 'error', code: 'SCHEMA_VIOLATION', detail: expect.any(String) });
  });

  it('gets the result of an earlier attempt that was applied', async () => {
    const { reply, sequences } = await retrying();
    await reply({ ...resolved, outcome: 'applied' });
    expect(sequences()).toEqual([1]);
  });

  it('is refused with a ticket for a later lookup if the outcome of the earlier attempt is unknown, which it always is for a quorum-less write', async () => {
    const [consistent, quorumless] = [await retrying(), await retrying(false)];
    await consistent.reply({ ...resolved, timeout: true, outcome: 'undecided' });
    for (const { answers } of [consistent, quorumless])
      expect(answers.get(1)).toMatchObject({ code: 'SCHEMA_VIOLATION', ticket: expect.any(String) });
  });

  it('does not make a later quorum-less write wait for a quorum', async () => {
    const { send, sequences } = await retrying();
    send({ kind: 'delete', key: 'app/a', consistent: false });
    expect(sequences()).toContain(2);
  });
});

it('only an operator can use skipSchema, and that field is not passed to the replica', async () => {
  const operator = setUp();
  const writer = setUp({ ...anyone, rights: () => new Rights([{ prefix: '', allow: ['read', 'write'] }]) });
  for (const { send } of [operator, writer]) send({ ...set('app/a', 'app'), skipSchema: true });
  await settled();
  expect(operator.passed.map(({ operation }) => operation)).toEqual([set('app/a', 'app')]);
  expect([writer.passed, writer.answers.get(1)]).toMatchObject([[], { code: 'FORBIDDEN' }]);
});

it('a write with a timeout of 30 days waits for its validation, and leaves no timer of that length', async () => {
  const { send, timers, answers, finish, sequences } = setUp();
  send(set('app/a', 'good'), { timeoutMs: 30 * 86_400_000 });
  const delays = timers.map(({ delayMs }) => delayMs);
  expect(Math.max(...delays)).toBeLessThanOrEqual(10_000);
  for (const { run } of timers.splice(0)) run();
  await finish();
  expect([answers.size, sequences()]).toEqual([0, [1]]);
});

it('a change of a schema record gets its response only when the node enforces it', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { send, reply, answers, table } = setUp();
  const change = { key: schemaKeys('shop/').current, value: encodeSchemaRecord({ schemas: [] }) };
  send({ kind: 'txn', compares: [], then: [{ kind: 'set', ...change }], otherwise: [] });
  await settled();
  await reply({ kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] });
  expect(answers.size).toBe(0);
  table.apply([change]);
  await vi.advanceTimersByTimeAsync(500);
  expect(answers.get(1)).toMatchObject({ succeeded: true });
});
