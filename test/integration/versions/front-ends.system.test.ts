import { describe, expect, test } from 'vitest';
import { until } from '../../faults/lib/until.ts';
import { freePorts } from '../../lib/ports.ts';
import { pack, unpack } from './folders.ts';
import { startRegion } from './regions.ts';

const fixture = 'format-9-front-ends';
const flags = '18446744073709551615';
const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function start(folder?: string) {
  const [etcdPort, consulPort] = await freePorts(2);
  const settings = { etcdPort, consulPort, journalFileBytes: 65_536 };
  const region = await startRegion({ nodes: 1, settings, ...(folder !== undefined && { folder }) });
  const send = async (url: string, init: RequestInit): Promise<string> => (await fetch(url, init)).text();
  return {
    region,
    db: await region.client(),
    etcd: async (path: string, body: object): Promise<unknown> =>
      JSON.parse(await send(`http://127.0.0.1:${etcdPort}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })),
    consul: (method: string, path: string, body?: string): Promise<string> =>
      send(`http://127.0.0.1:${consulPort}/v1/${path}`, { method, ...(body !== undefined && { body }) }),
  };
}

describe('the state of the etcd and Consul APIs', { timeout: 120_000 }, () => {
  // The fixture is committed, so this runs only on request.
  test.runIf(process.env['SKERRY_RECORD_FRONT_ENDS'] !== undefined)(
    'is recorded as a test fixture (skipped without SKERRY_RECORD_FRONT_ENDS)',
    async () => {
      const { region, db, etcd, consul } = await start();
      await until('history', async () => (await db.historyStatus()).enabled);
      await db.setLockRegion('jobs/', region.name);
      for (const value of ['1', '2', '3']) await etcd('kv/put', { key: base64('counted'), value: base64(value) });
      await etcd('kv/compaction', { revision: 3 });
      await etcd('lease/grant', { ID: 7, TTL: 86_400 });
      await etcd('kv/put', { key: base64('jobs/leased'), value: base64('alive'), lease: 7 });
      const { ID } = JSON.parse(await consul('PUT', 'session/create', '{"Name":"holder"}')) as { ID: string };
      expect(await consul('PUT', `kv/jobs/locked?acquire=${ID}&flags=${flags}`, 'held')).toMatch(/^true/);
      await region.stop();
      pack(region, fixture);
    },
  );

  test('in its first stored format keeps revisions, leases, sessions, flags and lock regions', async () => {
    const { region, db, etcd, consul } = await start(unpack(fixture));
    const counted = (revision: number) => etcd('kv/range', { key: base64('counted'), revision });
    expect(await counted(3)).toMatchObject({ kvs: [{ value: base64('2'), create_revision: '2', version: '2' }] });
    expect(await counted(2)).toMatchObject({ message: expect.stringContaining('compacted') });
    expect(await etcd('lease/timetolive', { ID: 7, keys: true })).toMatchObject({
      grantedTTL: '86400',
      keys: [base64('jobs/leased')],
    });
    const [session] = JSON.parse(await consul('GET', 'session/list')) as { ID: string }[];
    expect(session).toMatchObject({ Name: 'holder', Behavior: 'release' });
    const locked = await consul('GET', 'kv/jobs/locked');
    expect(JSON.parse(locked)).toMatchObject([{ Value: base64('held'), Session: session?.ID, LockIndex: 1 }]);
    expect(locked).toContain(flags);
    expect(await db.lockRegions()).toMatchObject([{ prefix: 'jobs/', region: region.name }]);
    region.requireNoCrash();
  });
});
