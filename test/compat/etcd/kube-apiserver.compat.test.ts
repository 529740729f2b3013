import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { expect } from 'vitest';
import { startApiServer, untilReady, type ApiServer } from '../lib/kube-apiserver.ts';
import { compatTest } from '../lib/scenario.ts';
import { bodyOf, startEtcd } from '../lib/servers.ts';

const configMaps = '/api/v1/namespaces/default/configmaps';

interface WatchEvent {
  readonly type: string;
  readonly object: { readonly metadata: { readonly name?: string } };
}

/** During an election a request may fail, with or without effect, so a conflict also counts as success. */
async function create({ program, send }: ApiServer, name: string): Promise<void> {
  await program.until(`the creation of ${name}`, async () => {
    const { statusCode } = (await send(configMaps, { metadata: { name } })).resume();
    return statusCode === 201 || statusCode === 409;
  });
}

async function expectWatchAcrossKill(server: ApiServer, killLeader: () => Promise<unknown>): Promise<void> {
  const list = (await json(await server.send(configMaps))) as { metadata: { resourceVersion: string } };
  const watch = await server.send(`${configMaps}?watch=true&resourceVersion=${list.metadata.resourceVersion}`);
  const events: string[] = [];
  createInterface({ input: watch })
    .on('line', (line) => {
      const { type, object } = JSON.parse(line) as WatchEvent;
      events.push(`${type} ${object.metadata.name}`);
    })
    .on('error', (error: Error) => events.push(error.message));

  const names = Array.from({ length: 20 }, (_, index) => `map-${index}`);
  for (const name of names.slice(0, 10)) await create(server, name);
  await killLeader();
  for (const name of names.slice(10)) await create(server, name);

  await server.program.until('the events of the watch', () => events.length >= names.length);
  expect(events).toEqual(names.map((name) => `ADDED ${name}`));
  await untilReady(server);
}

const row = {
  client: 'kube-apiserver',
  scenario: 'becomes ready and serves a watch across a leader kill',
  needs: ['kube-apiserver'],
  timeoutMs: 300_000,
};

compatTest({ ...row, needs: [...row.needs, 'etcd'] }, 'real', async (sandbox) => {
  const { endpoints, nodes } = await sandbox.own(startEtcd({ nodes: 3 }));
  await expectWatchAcrossKill(await startApiServer(sandbox, endpoints), async () => {
    const metrics = await Promise.all(endpoints.map((endpoint) => bodyOf(`http://${endpoint}/metrics`)));
    const leader = nodes.find((_, index) => metrics[index]?.includes('\netcd_server_is_leader 1'));
    expect(leader).toBeDefined();
    await leader?.kill();
  });
});

compatTest(row, 'skerry', async (sandbox) => {
  const skerry = await sandbox.skerry({ protocols: ['etcd'] });
  const server = await startApiServer(sandbox, skerry.endpoints('etcd'));
  await expectWatchAcrossKill(server, async () => (await skerry.region().leader()).kill());
});
