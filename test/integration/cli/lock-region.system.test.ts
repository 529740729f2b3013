import { afterAll, beforeAll, expect, it } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry as runInProcess } from '../../support/harness/in-process.ts';

let skerry: Skerry;

beforeAll(async () => {
  skerry = await Skerry.start({ sizes: [1, 1] });
});

afterAll(() => skerry.stop());

function run(region: number, ...args: string[]): Promise<CommandResult> {
  return runInProcess(skerry.region(region).nodes[0]?.clientUrl ?? '', args);
}

async function consul(region: number, path: string): Promise<{ status: number; body: string }> {
  const response = await fetch(`http://${skerry.endpoints('consul', region)[0]}/v1/${path}`, { method: 'PUT' });
  return { status: response.status, body: await response.text() };
}

async function session(region: number): Promise<string> {
  return (JSON.parse((await consul(region, 'session/create')).body) as { ID: string }).ID;
}

/** Creates the key through etcd's JSON gateway, unless it exists. */
async function etcdCreate(region: number, name: string): Promise<unknown> {
  const key = btoa(name);
  const txn = { compare: [{ key, target: 'CREATE', create_revision: 0 }], success: [{ request_put: { key } }] };
  const url = `http://${skerry.endpoints('etcd', region)[0]}/v3/kv/txn`;
  return (await fetch(url, { method: 'POST', body: JSON.stringify(txn) })).json();
}

it('only the region that is assigned to a prefix grants its locks, and an operator can assign another region once they are released', async () => {
  const [first, second] = [await session(0), await session(1)];
  expect(await consul(0, `kv/db/leader?acquire=${first}`)).toEqual({
    status: 403,
    body: expect.stringContaining('skerry lock-region set db/ region-1'),
  });
  expect(await run(1, 'lock-region', 'set', 'db/', 'region-1', '--timeout', '30s')).toMatchObject({
    code: 0,
    out: 'the lock region of "db/" is region-1\n',
  });
  expect(await consul(0, `kv/db/leader?acquire=${first}`)).toMatchObject({ body: expect.stringContaining('true') });
  expect(await consul(1, `kv/db/leader?acquire=${second}`)).toMatchObject({ status: 403 });
  expect(await etcdCreate(1, 'db/init')).toMatchObject({
    code: 9,
    message: expect.stringMatching(/"db\/init".*its lock region is region-1/),
  });

  const move = ['lock-region', 'set', 'db/', 'region-2', '--timeout', '30s', '-o', 'json'];
  expect(await run(1, ...move)).toMatchObject({ code: 2, err: expect.stringContaining('--home region-1') });
  expect(await run(0, ...move)).toMatchObject({ code: 2, err: expect.stringContaining('"db/leader" has a lease') });
  await consul(0, `kv/db/leader?release=${first}`);
  const moved = await run(1, ...move, '--home', 'region-1');
  expect(JSON.parse(moved.out)).toEqual({
    prefix: 'db/',
    region: 'region-2',
    acceptedIn: ['region-2'],
    pending: null,
  });
  expect(await consul(1, `kv/db/leader?acquire=${second}`)).toMatchObject({ body: expect.stringContaining('true') });
  expect(await etcdCreate(1, 'db/init')).toMatchObject({ succeeded: true });
  expect(await consul(0, `kv/db/leader?acquire=${first}`)).toMatchObject({ status: 403 });

  expect((await run(0, 'lock-region', 'ls')).out).toMatch(/"db\/" +region-2 +region-2 +in effect/);
  expect(await run(1, 'partitions', 'split', '--to', '2')).toMatchObject({
    err: expect.stringContaining('serves the etcd or Consul API'),
  });
});
