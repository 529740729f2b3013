import { utf8Decode, utf8Encode } from '@skerry/base';
import { deliveryPrefix, recordKey, rolloutKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HttpRegion } from '../../../testing/http-region.ts';
import { bootstrapToken, setOf, type TokenClient } from '../../../testing/secure-region.ts';
import { hashOf } from '../../../../../node/src/delivery/purge/erasure.ts';
import { RecordStore } from '../../../../../node/src/delivery/purge/record-store.ts';

interface Change {
  readonly name: string;
  readonly from?: string;
  readonly to: string | null;
  readonly secret?: true;
}

interface Rollout {
  readonly prefix: string;
  readonly id: string;
  readonly changes: readonly Change[];
  readonly ending?: 'abort' | 'promotion';
  readonly isArchived?: boolean;
}

let region: HttpRegion;
let admin: TokenClient;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 2 });
  await region.untilFinalized();
  admin = await region.secure.connect(bootstrapToken);
});
afterAll(() => region.stop());

/** Stores the records that a controller leaves, and the promoted keys. No apply record exists, as after `apply --forget`. */
async function store({ prefix, id, changes, ending, isArchived }: Rollout, client = admin): Promise<void> {
  const keys = rolloutKeys(prefix);
  const records = new Map<string, unknown>();
  const candidate = [];
  for (const [index, { name, from, to, secret }] of changes.entries()) {
    const stored = await client.ask({ kind: 'get', key: prefix + name, consistent: true });
    candidate.push({ key: prefix + name, value: to, replaces: stored.kind === 'key' ? stored.version : null, secret });
    if (from !== undefined) records.set(keys.replaced(id, index), from);
  }
  records.set(isArchived === true ? keys.archive(id) : keys.start(id), { id, bakeMs: 1, changes: candidate });
  const undo = candidate.map(({ key, value }) => ({ key, hash: value && hashOf(utf8Encode(value)) }));
  records.set(keys.undo(id), undo);
  if (ending !== undefined) records.set(keys[ending](id), { reason: 'a test', author: null, timeMs: 1 });
  if (ending === 'promotion') for (const { key, value } of candidate) records.set(key, value);
  const then = Array.from(records, ([key, value]) =>
    value === null
      ? ({ kind: 'delete', key } as const)
      : ({ kind: 'set', key, value: utf8Encode(typeof value === 'string' ? value : JSON.stringify(value)) } as const),
  );
  expect(await client.ask({ kind: 'txn', compares: [], then, otherwise: [] })).toMatchObject({ succeeded: true });
}

/** The rollout records and reports of a prefix, by name. */
async function recordsOf(prefix: string, client = admin): Promise<Record<string, string | null>> {
  const records: Record<string, string | null> = {};
  for (const under of [recordKey('rollout', prefix), recordKey('report', prefix)]) {
    const page = await client.ask({
      kind: 'list',
      prefix: under,
      after: '',
      limit: 100,
      keysOnly: false,
      consistent: true,
    });
    if (page.kind !== 'list') throw new Error(`the listing failed: ${JSON.stringify(page)}`);
    for (const { key, value } of page.entries) records[key.slice(under.length)] = value && utf8Decode(value);
  }
  return records;
}

async function textOf(prefix: string, client = admin): Promise<string> {
  return JSON.stringify(await recordsOf(prefix, client));
}

async function purge(key: string, client = admin): Promise<void> {
  expect(await client.ask({ kind: 'purge', key })).toMatchObject({ valid: true, outcome: 'applied' });
}

it("a purge by a token that may write only one key erases that key's old values and hashes from rollout records, and nothing else", async () => {
  const prefix = 'shop/';
  const ended = { prefix, ending: 'promotion', isArchived: true } as const;
  await store({
    ...ended,
    id: 'r1',
    changes: [
      { name: 'db/port', from: '1', to: '2' },
      { name: 'db/pw', to: 'hunter2' },
    ],
  });
  await store({ ...ended, id: 'r2', changes: [{ name: 'db/pw', from: 'hunter2', to: 'fresh' }] });
  await store({ ...ended, id: 'r3', changes: [{ name: 'db/pw2', from: 'a', to: 'b' }] });
  const before = await recordsOf(prefix);
  const token = await region.secure.token('narrow', [{ prefix: 'shop/db/pw', allow: ['write'] }]);
  expect((await region.call('POST /v1/purge/shop/db/pw', { token })).status).toBe(200);
  const after = await recordsOf(prefix);
  const changed = Object.keys(before).filter((name) => before[name] !== after[name]);
  expect(changed).toEqual(['controller/archive/r1', 'controller/replaced/r2/0', 'controller/undo/r1']);
  expect(after).not.toHaveProperty(['controller/replaced/r2/0']);
  expect(JSON.parse(after['controller/archive/r1'] ?? '')).toMatchObject({
    changes: [{ value: '2' }, { key: 'shop/db/pw', value: null, omitted: true }],
  });
  expect(JSON.parse(after['controller/undo/r1'] ?? '')).toMatchObject([
    { hash: hashOf(utf8Encode('2')) },
    { hash: 'purged' },
  ]);
  await purge('shop/db/pw');
  expect(await recordsOf(prefix)).toEqual(after);
});

it('a purge erases a hash from a summary that has outlasted its rollout, and keeps the version that orders the summary', async () => {
  const key = rolloutKeys('verdict/').summary('r1');
  const hashes = ['pw', 'pin', 'port'].map((name) => ({ key: `verdict/${name}`, hash: hashOf(utf8Encode(name)) }));
  const written = await admin.ask(setOf(key, JSON.stringify({ message: 'rotate', hashes })));
  for (const name of ['pw', 'pin']) await purge(`verdict/${name}`);
  expect(JSON.parse((await admin.value(key)) ?? '')).toEqual({
    message: 'rotate',
    hashes: [{ key: 'verdict/pw', hash: 'purged' }, { key: 'verdict/pin', hash: 'purged' }, hashes[2]],
    firstVersion: written.kind === 'key' ? written.version : 'unknown',
  });
});

it('a purge erases the value of a key that a rollout deleted, from the records of every prefix that contains the key', async () => {
  for (const prefix of ['pruned/', 'pruned/db/']) {
    const name = 'pruned/db/pw'.slice(prefix.length);
    await store({ prefix, id: 'r1', ending: 'promotion', changes: [{ name, from: 'hunter2', to: null }] });
  }
  await purge('pruned/db/pw');
  expect((await textOf('pruned/')) + (await textOf('pruned/db/'))).not.toContain('hunter2');
});

it.each([
  ['was secret', 'secret/', { changes: [{ key: 'secret/pw', value: null, replaces: null, omitted: true }] }],
  ['is no longer archived', 'unarchived/', null],
])('a purge erases the reason of an abort whose candidate %s', async (_, prefix, archive) => {
  const keys = rolloutKeys(prefix);
  const instance = { name: 'web', process: 'p1', region: 'r', reason: 'cannot log in with hunter2', afterMs: 1 };
  const abort = { reason: `web failed: ${instance.reason}`, author: null, timeMs: 1, instance };
  await admin.ask(setOf(keys.abort('r1'), JSON.stringify(abort)));
  if (archive !== null) await admin.ask(setOf(keys.archive('r1'), JSON.stringify(archive)));
  await purge(`${prefix}pw`);
  expect((await recordsOf(prefix))['events/r1/abort']).toContain('web failed');
  expect(await textOf(prefix)).not.toContain('hunter2');
});

it('a purge erases the value of an aborted candidate, also where a failure message quotes it', async () => {
  const [prefix, keys] = ['aborted/', rolloutKeys('aborted/')];
  await store({ prefix, id: 'r1', changes: [{ name: 'pw', to: 'hunter2' }] });
  const instance = { name: 'web', process: 'p1', region: 'r', reason: 'cannot log in with hunter2', afterMs: 1 };
  const abort = { reason: `web failed: ${instance.reason}`, author: null, timeMs: 1, instance };
  await admin.ask(setOf(keys.failure('r1', 'web'), JSON.stringify(instance)));
  await admin.ask(setOf(keys.abort('r1'), JSON.stringify(abort)));
  await purge('aborted/pw');
  expect(await textOf(prefix)).not.toContain('hunter2');
  expect((await recordsOf(prefix))['events/r1/abort']).toMatch(/web failed: .+purge.+"timeMs":1/);
});

it("a purge aborts and archives an open rollout that would change the key, and keeps the key's current value", async () => {
  const prefix = 'open/';
  await admin.ask(setOf('open/pw', 'current'));
  const changes = [
    { name: 'pw', from: 'current', to: 'hunter2' },
    { name: 'a', to: 'plain' },
    { name: 'b', to: 'hidden', secret: true },
  ] as const;
  await store({ prefix, id: 'r1', changes });
  await admin.ask(setOf(rolloutKeys(prefix).controller('record/r1/with-schemas'), 'hashes of the values'));
  await purge('open/unrelated');
  expect(await recordsOf(prefix)).toHaveProperty(['events/r1/start']);
  await purge('open/pw');
  const records = await recordsOf(prefix);
  expect(records).toEqual({
    'controller/archive/r1': expect.stringContaining('plain'),
    'controller/replaced/r1/0': 'current',
    'controller/undo/r1': expect.any(String),
    'events/r1/abort': expect.stringContaining('open/pw was purged'),
  });
  expect(JSON.stringify(records)).not.toMatch(/hunter2|hidden/);
});

it('a watch from an earlier cursor does not replay an erased or deleted record', async () => {
  const watch = (cursor: string | null) => admin.ask({ kind: 'watch', key: deliveryPrefix, prefix: true, cursor });
  const first = await watch(null);
  await store({
    prefix: 'feed/',
    id: 'r1',
    ending: 'promotion',
    changes: [{ name: 'pw', from: 'hunter2', to: 'new' }],
  });
  await purge('feed/pw');
  const replay = await watch(first.kind === 'watch' ? first.cursor : expect.unreachable());
  const values = replay.kind === 'watch' ? replay.events.map(({ value }) => value && utf8Decode(value)) : [];
  expect(values.join()).toContain('feed/pw');
  expect(values).not.toContain('hunter2');
});

it('a purge that cannot erase the rollout records before its timeout does not report success, and completes after a restart', async () => {
  await store({
    prefix: 'crash/',
    id: 'r1',
    ending: 'promotion',
    changes: [{ name: 'pw', from: 'hunter2', to: 'new' }],
  });
  const stall = vi.spyOn(RecordStore.prototype, 'keys').mockReturnValue(new Promise(() => {}));
  const marked = vi.spyOn(RecordStore.prototype, 'write');
  onTestFinished(() => void vi.restoreAllMocks());
  expect(await region.call('POST /v1/purge/crash/pw?timeout=200')).toMatchObject({
    status: 504,
    body: { definite: false },
  });
  await vi.waitFor(() => expect(marked).toHaveResolved(), 10_000);
  await region.secure.region.kill('a');
  stall.mockRestore();
  await region.secure.region.startNode('a', { bootstrap: ['a'] });
  await region.secure.region.untilReady('a');
  admin = await region.secure.connect(bootstrapToken);
  await expect.poll(() => textOf('crash/'), { timeout: 10_000 }).not.toContain('hunter2');
});

describe('with two regions', () => {
  let regions: readonly [HttpRegion, HttpRegion];
  let near: TokenClient;
  let far: TokenClient;

  async function link(action: 'cut' | 'heal'): Promise<void> {
    const body = { regions: ['region-2'] };
    expect((await regions[0].secure.http(`POST /chaos/${action}`, { port: 'admin', body })).status).toBe(200);
  }

  async function exchange(): Promise<void> {
    for (const one of regions) expect((await one.call('PUT /v1/kv/sync?regions=all', { body: 'x' })).status).toBe(200);
  }

  beforeAll(async () => {
    const first = await HttpRegion.start(['a'], { partitions: 2, region: 'region-1', regions: 'region-2' });
    const options = { partitions: 2, region: 'region-2', regions: `region-1=${first.secure.server.peerUrl}` };
    regions = [first, await HttpRegion.start(['b'], options)];
    for (const one of regions) await one.untilFinalized();
    [near, far] = [await first.secure.connect(bootstrapToken), await regions[1].secure.connect(bootstrapToken)];
  });
  afterAll(() => Promise.all(regions.map((one) => one.stop())));

  it('a purge that waits for all regions also erases an old secret from a rollout that its own region had not yet received', async () => {
    await near.ask(setOf('wait/pw', 'hunter2'));
    await exchange();
    await link('cut');
    await store(
      { prefix: 'wait/', id: 'r1', ending: 'promotion', changes: [{ name: 'pw', from: 'hunter2', to: 'new' }] },
      far,
    );
    await store({ prefix: 'wait/', id: 'r2', ending: 'abort', changes: [{ name: 'pw', to: 'typo' }] }, near);
    const purged = regions[0].call('POST /v1/purge/wait/pw?regions=all&blocking=true');
    await expect.poll(() => textOf('wait/', near), { timeout: 10_000 }).not.toContain('typo');
    await link('heal');
    expect((await purged).status).toBe(200);
    for (const client of [far, near]) expect(await textOf('wait/', client)).not.toMatch(/hunter2|typo/);
  });

  it('a purge erases the rollout records of a partitioned region once it reconnects, spares later rollouts, and then deletes its own bookkeeping record', async () => {
    const [prefix, name] = ['cut/', 'pw'];
    await near.ask(setOf('cut/pw', 'hunter2'));
    await exchange();
    await link('cut');
    await store({ prefix, id: 'r1', ending: 'abort', changes: [{ name, from: 'hunter2', to: 'typo' }] }, far);
    await near.ask(setOf('cut/pw', 'kept'));
    await purge('cut/pw', near);
    await store({ prefix, id: 'r2', ending: 'abort', changes: [{ name, from: 'hunter2', to: null }] }, far);
    await store({ prefix, id: 'r3', ending: 'promotion', changes: [{ name, from: 'kept', to: 'second' }] }, near);
    await store({ prefix, id: 'r4', ending: 'promotion', changes: [{ name, from: 'second', to: 'third' }] }, near);
    await store({ prefix, id: 'r5', changes: [{ name, from: 'third', to: 'fourth' }] }, near);
    const later = await recordsOf(prefix, near);
    const listings = vi.spyOn(RecordStore.prototype, 'keys');
    onTestFinished(() => listings.mockRestore());
    await link('heal');
    const emptyMarkerListings = (): number =>
      listings.mock.settledResults.filter(
        ({ value }, at) => listings.mock.calls[at]?.[0].endsWith('/purge/') === true && JSON.stringify(value) === '[]',
      ).length;
    await expect.poll(emptyMarkerListings, { timeout: 30_000 }).toBeGreaterThan(0);
    await exchange();
    for (const client of [near, far]) {
      expect(await textOf(prefix, client)).not.toMatch(/hunter2|typo/);
      expect(await recordsOf(prefix, client)).toMatchObject(later);
    }
  });
});
