import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';

const openFilesMax = 256;

test('a node resumes its clients after a pause, and keeps working when others use up their open files', async () => {
  const runner = () => ['sh', '-c', `ulimit -n ${openFilesMax} && exec "$@"`, 'sh'];
  // The journal must open new files during the test.
  const region = await Region.start({ nodes: 1, runner, settings: { journalFileBytes: 1_024 * 1_024 } });
  cleanedUp(region);
  const node = region.node('n1');
  const fleet = await Promise.all(Array.from({ length: 20 }, () => connect({ endpoints: [node.clientUrl] })));
  onTestFinished(() => void fleet.map((db) => db.close()));
  const leases = await Promise.all(fleet.map((db, index) => db.lease(60_000, { key: `instances/${index}` })));
  const requests = (): Promise<number> => node.metric('skerry_client_requests_total', 'operation="set"');

  node.pause();
  const writes = fleet.map((db, index) => db.set(`instances/${index}`, 'up', { lease: leases[index]!.id }));
  await until('every client counts its connection as lost', () => fleet.every((db) => db.connection === null));
  node.resume();
  await Promise.all(writes);
  expect(await requests()).toBe(fleet.length);

  const port = Number(new URL(node.clientUrl).port);
  const flood = Array.from({ length: 2 * openFilesMax }, () => connectTcp(port, '127.0.0.1').on('error', () => {}));
  onTestFinished(() => void flood.map((socket) => socket.destroy()));
  await once(flood.at(-1)!.resume(), 'close');
  await expect(connect({ endpoints: [node.clientUrl], connectTimeoutMs: 500 })).rejects.toThrow(/limit on open files/);
  for (let index = 0; index < 12; index++) await fleet[0]!.set(`large/${index}`, crypto.randomUUID().repeat(10_000));
  const what = expect.stringContaining(`its ${openFilesMax} open files`) as unknown;
  expect(await node.status(10_000)).toMatchObject({ warnings: [{ what }] });

  for (const socket of flood) socket.destroy();
  await (await connect({ endpoints: [node.clientUrl] })).close();
});
