import { describe, expect, test } from 'vitest';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { freePorts } from '../../support/ports.ts';
import { unpack } from './folders.ts';
import { startRegion } from './regions.ts';

const flags = '18446744073709551615';
const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function start() {
  const [etcdPort, consulPort] = await freePorts(2);
  const settings = { etcdPort, consulPort, journalFileBytes: 65_536 };
  const region = await startRegion({
    nodes: 1,
    settings,
    folder: unpack('format-9-front-ends'),
    launcher: inThisProcess,
  });
  const send = async (url: string, init: RequestInit): Promise<string> => (await fetch(url, init)).text();
  return {
    region,
    db: await region.client(),
    etcd: async (path: string, body: object): Promise<unknown> =>
      JSON.parse(await send(`http://127.0.0.1:${etcdPort}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })),
    consul: (path: string): Promise<string> => send(`http://127.0.0.1:${consulPort}/v1/${path}`, {}),
  };
}

describe('the state of the etcd and Consul APIs', { timeout: 120_000 }, () => {
  // `counted` was put three times, and compacted at revision 3. An etcd lease holds `jobs/leased`, and a Consul session `jobs/locked`.
  test('in its first stored format keeps revisions, leases, sessions, flags and lock regions', async () => {
    const { region, db, etcd, consul } = await start();
    const counted = (revision: number) => etcd('kv/range', { key: base64('counted'), revision });
    expect(await counted(3)).toMatchObject({ kvs: [{ value: base64('2'), create_revision: '2', version: '2' }] });
    expect(await counted(2)).toMatchObject({ message: expect.stringContaining('compacted') });
    expect(await etcd('lease/timetolive', { ID: 7, keys: true })).toMatchObject({
      grantedTTL: '86400',
      keys: [base64('jobs/leased')],
    });
    const [session] = JSON.parse(await consul('session/list')) as { ID: string }[];
    expect(session).toMatchObject({ Name: 'holder', Behavior: 'release' });
    const locked = await consul('kv/jobs/locked');
    expect(JSON.parse(locked)).toMatchObject([{ Value: base64('held'), Session: session?.ID, LockIndex: 1 }]);
    expect(locked).toContain(flags);
    expect(await db.lockRegions()).toMatchObject([{ prefix: 'jobs/', region: region.name }]);
    region.requireNoCrash();
  });
});
