import { utf8Encode } from '@skerry/base';
import { deliveryPrefix, recordsUnder, rolloutKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { HttpRegion } from '../../../testing/http-region.ts';
import { bootstrapToken, outcomeOf, setOf, type TokenClient } from '../../../testing/secure-region.ts';
import { until } from '../../../testing/until.ts';

type Operation = Parameters<TokenClient['ask']>[0];

const keys = rolloutKeys('shop/');
const key = 'shop/app.json';
const invalid = '{"port":"hunter2"}';
let region: HttpRegion;
let writer: TokenClient;
let admin: TokenClient;

function startOf(changes: readonly object[], fields: object = {}): string {
  const full = changes.map((change) => ({ key, replaces: null, ...change }));
  return JSON.stringify({ id: 'r1', bakeMs: 1, changes: full, ...fields });
}

const bad = startOf([{ value: invalid }]);
const write = (record: string) => ({ kind: 'set', key: keys.start('r1'), value: utf8Encode(record) }) as const;
const set = (record: string): Operation => ({ ...write(record), consistent: true });
const txn = { kind: 'txn', compares: [], then: [], otherwise: [] } as const;

/** The audit lines that the operations cause. */
async function audited(client: TokenClient, operations: readonly Operation[]): Promise<Record<string, unknown>[]> {
  const { logLines } = region.secure.region;
  const from = logLines.length;
  await Promise.all(operations.map((operation) => client.ask(operation)));
  const lines = logLines.slice(from).map((line) => JSON.parse(line) as Record<string, unknown>);
  return lines.filter((line) => line['audit'] === true);
}

async function clientWith(name: string, allow: readonly string[]): Promise<TokenClient> {
  return region.secure.connect(await region.secure.token(name, [{ prefix: 'shop/', allow }]));
}

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2, auditPrefixes: ['shop/secrets/'] });
  await region.untilFinalized();
  const schema = JSON.stringify({ properties: { port: { type: 'integer' } } });
  await region.call('PUT /v1/schemas/app', { body: { keys: ['*/*.json'], schema, secret: true } });
  [writer, admin] = [await clientWith('writer', ['read', 'write']), await region.secure.connect(bootstrapToken)];
  await until('the schema applies', async () => outcomeOf(await admin.ask(setOf(key, invalid))) !== 'key');
});
afterAll(() => region.stop());

describe('the start of a rollout whose candidate violates a schema', () => {
  const base64 = Buffer.from(invalid).toString('base64');

  it.each<[string, Operation]>([
    ['a set', set(bad)],
    ['a quorum-less set', { ...write(bad), consistent: false }],
    ['a transaction', { ...txn, then: [write(bad)] }],
    ['the other branch', { ...txn, otherwise: [write(bad)] }],
    ['base64', set(startOf([{ value: base64, encoding: 'base64' }]))],
    ['base64 that only instances decode', set(startOf([{ value: `!\n${base64}=`, encoding: 'base64' }]))],
    ['a key that occurs twice', set(startOf([{ value: '{}' }, { value: invalid }, { value: '{}' }]))],
    ['escaped names', set(bad.replace('changes', '\\u0063hanges').replace('app', '\\u0061pp'))],
    ['a repeated field', set(bad.replace('{', '{"changes":[],'))],
    ['a field of the wrong type', set(startOf([{ value: invalid }], { hasHeartbeat: 1 }))],
  ])('is refused without "operate", in %s', async (_, operation) => {
    const answer = await writer.ask(operation);
    expect(answer).toMatchObject({
      code: 'SCHEMA_VIOLATION',
      detail: expect.stringMatching(/^shop\/app.json.+\/port .+"app".+"operate"$/),
    });
    expect(JSON.stringify(answer)).not.toContain('hunter2');
    expect(await writer.value(keys.start('r1'))).toBeNull();
  });

  it('cannot be written with a swap, over HTTP or with skipSchema', async () => {
    const swap = { kind: 'swap', key: keys.start('r1'), newValue: utf8Encode(bad), oldValue: null } as const;
    for (const operation of [swap, { ...write(bad), consistent: true, skipSchema: true } as const])
      expect(outcomeOf(await writer.ask(operation))).toBe('FORBIDDEN');
    expect((await region.call(`PUT /v1/kv/${encodeURIComponent(keys.start('r1'))}`, { body: bad })).status).toBe(403);
  });

  it('is refused for a writer and accepted for a token with "operate", and both attempts are audited', async () => {
    const line = { what: 'txn without schemas', keys: [key] };
    const operation = { ...txn, then: [write(bad)] };
    expect(await audited(writer, [operation])).toMatchObject([
      { ...line, who: expect.stringContaining('writer'), refused: expect.any(String) },
    ]);
    const lines = await audited(admin, [operation]);
    expect(lines).toMatchObject([line]);
    expect([lines[0]?.['refused'], await writer.value(keys.start('r1'))]).toEqual([undefined, bad]);
  });

  it('does not exempt the other writes of its transaction', async () => {
    const then = [write(bad), { kind: 'set', key, value: utf8Encode(invalid) } as const];
    expect(await admin.ask({ ...txn, then })).toMatchObject({ kind: 'error', detail: expect.stringContaining(key) });
  });
});

it('the start of a rollout with a valid candidate needs no "operate", and reveals no schema outside its prefix', async () => {
  const start = startOf([{ value: '{"port":1}' }, { value: null }, { key: 'bank/app.json', value: invalid }]);
  expect(await audited(writer, [set(start)])).toEqual([]);
  expect(await writer.value(keys.start('r1'))).toBe(start);
});

describe('with an audited prefix, a read of a rollout record', () => {
  const get = (record: string) => ({ kind: 'get', key: record, consistent: true }) as const;
  const watch = (record: string, prefix: boolean) => ({ kind: 'watch', key: record, prefix, cursor: '' }) as const;
  const list = (prefix: string) =>
    ({ kind: 'list', prefix, after: '', limit: 9, keysOnly: false, consistent: true }) as const;

  it.each<[string, string, Operation]>([
    ['a get', 'shop/', get(keys.replaced('r1', 0))],
    ['a get under a longer prefix', 'shop/secrets/db/', get(rolloutKeys('shop/secrets/db/').archive('r1'))],
    ['a watch', 'shop/', watch(keys.events('r1'), true)],
    ['a listing', 'shop/', list(keys.controller(''))],
    ['a listing of several prefixes', 'sh', list(recordsUnder('rollout', 'sh'))],
    ['a listing of all records', '', list(deliveryPrefix)],
    ['a transaction', 'shop/', { ...txn, otherwise: [{ kind: 'get', key: keys.start('r1') }] }],
    ['a comparison', 'shop/', { ...txn, compares: [{ kind: 'value', key: keys.start('r1'), equals: null }] }],
  ])('with values is audited each time, in %s', async (_, prefix, operation) => {
    const line = { who: expect.stringContaining('writer'), what: operation.kind, keys: [prefix] };
    expect(await audited(writer, [operation, operation])).toMatchObject([line, line]);
  });

  it('that contains no configuration values is audited once for all instances that share a token, and their status reports are not audited', async () => {
    const instance = await clientWith('instance', ['read', 'watch', 'report']);
    const operations = Array.from({ length: 20 }, (_, at) => [
      watch(keys.current, false),
      watch(keys.selection(`p${at}`), false),
      setOf(keys.stopped(`p${at}`), '{}'),
    ]);
    expect(await audited(instance, operations.flat())).toMatchObject([
      { who: expect.stringContaining('instance'), keys: ['shop/'] },
    ]);
  });

  it('about another prefix is not audited', async () => {
    const others = [rolloutKeys('bank/'), rolloutKeys('shop/web/')];
    expect(
      await audited(
        admin,
        others.flatMap((one) => [get(one.start('r1')), list(one.controller(''))]),
      ),
    ).toEqual([]);
  });
});
