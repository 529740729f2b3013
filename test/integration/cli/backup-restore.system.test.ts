import { expect, test } from 'vitest';
import type { RunningServer } from '../../../packages/apps/server/src/server.ts';
import { ConsulClient } from '../../../packages/apps/server/src/testing/consul-client.ts';
import type { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

const frontEnds = { etcdPort: 0, consulPort: 0 };
const serverOf = (region: TestRegion): RunningServer => region.node('a').server as RunningServer;
const run = (region: TestRegion, line: string, input = ''): ReturnType<typeof skerry> =>
  skerry(endpointOf(region, 'a'), line.split(' '), { input });

/** Reads a streamed response until it contains `word`. */
async function streamUntil(word: string, url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetch(url, { ...init, signal: AbortSignal.timeout(5_000) });
  let text = '';
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk as Uint8Array).toString();
    if (text.includes(word)) break;
  }
  return text;
}

function watch(region: TestRegion, cursor: string): Promise<string> {
  const url = serverOf(region).clientUrl.replace('ws:', 'http:');
  return streamUntil('"cursor"', `${url}/v1/watch?prefix=&cursor=${encodeURIComponent(cursor)}`);
}

test('a restore into a new region keeps the rules for which region grants locks, and rejects watch cursors from the lost region', async () => {
  const lost = await startRegion(['a'], frontEnds);
  await lost.set('a', 'saved', 'v');
  for (const rule of ['db/ region-1', 'services/ any']) await run(lost, `lock-region set ${rule}`);
  const { out: backup } = await run(lost, 'backup save -');
  const [, cursor = ''] = /"cursor":"([^"]+)"/.exec(await watch(lost, '')) ?? [];
  const { index } = await new ConsulClient(serverOf(lost)).call('GET /v1/kv/saved');

  const fresh = await startRegion(['a'], frontEnds);
  expect(await run(fresh, 'backup restore - --as new', backup)).toEqual({
    code: 0,
    out: 'restored 1 key\nrestored 2 lock-region rules\n',
    err: '',
  });
  for (let i = 0; i < 20; i++) await fresh.set('a', `new${i}`, 'v');
  expect((await run(fresh, 'lock-region ls')).out).toMatch(/"db\/" +region-1 .*\n"services\/" +any /);
  expect(await watch(fresh, cursor)).toContain('"reset":"last"');
  const body = JSON.stringify({ create_request: { key: btoa('new19'), start_revision: index + 1 } });
  const etcd = await streamUntil('cancel', `${serverOf(fresh).etcdUrl}/v3/watch`, { method: 'POST', body });
  expect(etcd).toContain('compact_revision');

  await run(fresh, 'lock-region set db/ any');
  const { err } = await run(fresh, 'backup restore - --mode merge', backup);
  expect(err).toContain('it is now any\n  To restore it later, run: skerry lock-region set db/ region-1\n');
});

test('after a node restarts as the only survivor of its region, a blocking Consul query with an index beyond its log returns immediately', async () => {
  const region = await startRegion(['a'], frontEnds);
  await region.set('a', 'k', 'kept');
  await region.kill('a');
  const consul = new ConsulClient(await region.startNode('a', { bootstrap: ['a'] }, 'soleSurvivor'));
  await region.untilReady('a');
  await region.set('a', 'other', 'v');
  const { index } = await consul.call('GET /v1/kv/k');
  const signal = AbortSignal.timeout(3_000);
  expect(await consul.call(`GET /v1/kv/k?raw&index=${index + 5}`, { signal })).toMatchObject({ text: 'kept', index });
});
