import { connect, type Client, type ConnectOptions } from '@skerry/client';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { runOn } from './dev-commands.ts';

const everywhere = ['region-1', 'region-2', 'region-3'];
let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--nodes', '1,1,1']);
  await dev.ready();
}, 120_000);
afterAll(() => dev.stop());

function urlOf(region: number, scheme: string): string {
  return `${scheme}://${new URL(dev.nodes()[region - 1]?.client ?? '').host}`;
}

async function connectTo(region: number, options: Partial<ConnectOptions> = {}): Promise<Client> {
  const db = await connect({ endpoints: [urlOf(region, 'ws')], failover: false, ...options });
  onTestFinished(() => db.close());
  return db;
}

test('the client can wait for regions as a default option, for a receipt, and in a barrier', async () => {
  const [db, far] = [await connectTo(1, { regions: 'all' }), await connectTo(3)];
  expect(await db.counter('hits').add(2)).toMatchObject({ valid: true, replicatedTo: everywhere });
  expect((await far.counter('hits').get()).value).toBe(2n);
  expect(await db.set('plain', 'v', { regions: 1 })).not.toHaveProperty('replicatedTo');
  const { receipt = '' } = await db.set('first', 'v', { consistent: false });
  expect(await db.receipt(receipt).wait({ regions: 3 })).toMatchObject({ state: 'promoted', replicatedTo: everywhere });
  await db.set('second', 'v', { consistent: false });
  expect(await db.replicated({ regions: 'all' })).toMatchObject({ valid: true, replicatedTo: everywhere });
  expect((await far.get('second')).value).toBe('v');
  for (const options of [{ regions: 4 }, { regions: 2, consistent: false }])
    await expect(db.set('rejected', 'v', options)).rejects.toMatchObject({ code: 'BAD_REQUEST', definite: true });
  await expect(db.get('plain', { regions: 0 })).rejects.toThrow(TypeError);
  expect((await db.get('rejected')).value).toBeNull();
});

test('writes of every data type can wait for replication to other regions, even if a repeated call has nothing left to write', async () => {
  const db = await connectTo(1);
  const options = { regions: 'all' } as const;
  // The type is refused until the regions have announced their versions to each other.
  await vi.waitFor(() => db.boundedCounter('types/stock').add(100), 30_000);
  const edit = (): Promise<unknown> => db.document('types/note').change((draft) => void (draft['a'] = 1), options);
  const responses = await Promise.all([
    db.swap('types/swapped', 'v', null, options),
    db.delete('types/deleted', options),
    db.setOf('types/set').add('a', options),
    db.flag('types/flag').enable(options),
    db.multi('types/multi').set('a', { context: null, ...options }),
    db.boundedCounter('types/stock').take(1, options),
    db.txn({ then: [{ set: 'types/txn', value: 'v' }] }, options),
    edit(),
    edit(),
  ]);
  for (const response of responses) expect(response).toMatchObject({ valid: true, replicatedTo: everywhere });
  const far = await connectTo(3, options);
  expect((await far.list('types/')).entries).toHaveLength(7);
  expect(await db.deletePrefix('types/', options)).toMatchObject({ deleted: 7, timeout: false });
  const repeated = await fetch(`${urlOf(1, 'http')}/v1/kv?prefix=types%2F&regions=all`, { method: 'DELETE' });
  expect(await repeated.json()).toMatchObject({ deleted: 0 });
});

test('a prefix delete that waits for other regions takes effect locally at once, and does not delete later local writes', async () => {
  const [db, far] = [await connectTo(1), await connectTo(3)];
  const setAll = (client: Client, name: string, options = {}): Promise<unknown> =>
    Promise.all(['ws', 'http'].map((api) => client.set(`purged/${api}/${name}`, name, options)));
  const keysIn = async (client: Client, options = {}): Promise<string[]> =>
    (await client.list('purged/', options)).entries.map(({ key }) => key);
  await setAll(db, 'old', { regions: 'all' });
  for (const other of ['region-1', 'region-2']) await runOn(dev, 'chaos', 'cut', 'region-3', other);
  await setAll(db, 'unseen', { regions: 'majority' });
  // Without `regions`, a delete succeeds during the cut, and leaves a tombstone for the key that it could not find.
  await db.map('revoked').update({ user: 'ana' });
  for (const path of ['kv/revoked', 'kv?prefix=revoked'])
    expect((await fetch(`${urlOf(3, 'http')}/v1/${path}`, { method: 'DELETE' })).status).toBe(200);

  const deletes = Promise.all([
    far.deletePrefix('purged/ws/', { regions: 'majority' }),
    fetch(`${urlOf(3, 'http')}/v1/kv?prefix=purged/http/&regions=majority`, { method: 'DELETE' }).then((r) => r.json()),
  ]);
  await vi.waitFor(async () => expect(await keysIn(far)).toEqual([]), 5_000);
  await setAll(far, 'later');
  await runOn(dev, 'chaos', 'heal');

  expect(await deletes).toMatchObject([{ deleted: 2 }, { deleted: 2 }]);
  expect(await keysIn(db, { regions: 'all' })).toEqual(['purged/http/later', 'purged/ws/later']);
  expect((await db.list('revoked', { regions: 'all' })).entries).toEqual([]);
});

test('region evict names the locks that it would free', async () => {
  const far = await connectTo(3);
  const lease = await far.lease(60_000, { key: 'held' });
  await far.set('held', 'v', { lease: lease.id, regions: 'all' });
  const { out } = await runOn(dev, 'region', 'evict', 'region-3', '--dry-run', '--home', 'region-1');
  expect(out).toContain('which are deleted: 1 (held)');
  await lease.revoke();
});

test('HTTP and CLI calls can wait for replication to other regions, and an evicted region stops being a voter', async () => {
  const put = (query: string): Promise<Response> =>
    fetch(`${urlOf(1, 'http')}/v1/kv/app%2Fmode?${query}`, { method: 'PUT', body: 'fast' });
  const skerry = (...words: string[]): ReturnType<DevProcess['skerry']> => runOn(dev, ...words, '--home', 'region-1');
  expect(await (await put('regions=all')).json()).toMatchObject({ valid: true, replicatedTo: everywhere });
  expect((await put('regions=2&consistent=false')).status).toBe(400);
  expect(await skerry('region', 'sync')).toMatchObject({ code: 0, out: `replicated to ${everywhere.join(', ')}\n` });
  expect((await skerry('check', 'convergence', '--prefix', 'app/')).out).toMatch(/^equal: 1 key /);

  await runOn(dev, 'chaos', 'kill', 'region-3-1');
  expect(await (await put('regions=all&timeout=200')).json()).toMatchObject({ status: 504, outcome: 'applied' });
  expect((await skerry('kv', 'set', 'k', 'v', '--wait-regions', 'majority')).out).toMatch(
    /regions region-1,region-2\n/,
  );
  expect((await skerry('kv', 'del', 'app/mode', '--wait-regions', 'all', '--timeout', '300')).code).toBe(3);
  const again = await skerry('kv', 'del', 'app/mode', '--wait-regions', 'majority', '-o', 'json');
  expect(JSON.parse(again.out)).toMatchObject({ valid: true, existed: false });
  expect((await skerry('region', 'sync', '--timeout', '1s')).code).toBe(3);
  await skerry('region', 'evict', 'region-3');
  await expect.poll(async () => (await skerry('region', 'ls')).out, { timeout: 60_000 }).toMatch(/^region-3 .* no$/m);

  await runOn(dev, 'chaos', 'kill', 'region-2-1');
  expect((await skerry('region', 'evict', 'region-2')).err).toMatch(/have not changed yet.*--force/);
  const forced = await skerry('region', 'evict', 'region-2', '--force');
  expect(forced.err).toMatch(/without a majority[^]*regions are region-1 /);
  expect(await skerry('kv', 'get', 'k', '--wait-regions', 'majority')).toMatchObject({ code: 0, out: 'v\n' });
});
