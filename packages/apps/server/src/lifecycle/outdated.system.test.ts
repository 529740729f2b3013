import { cpSync, readdirSync, renameSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

const names = ['a', 'b', 'c'];

test('a node with an older copy of its directory has lost its data until it is rebuilt', async () => {
  const region = await TestRegion.start(names, { autoJoin: true });
  onTestFinished(() => region.stop());
  await region.ready();
  const leader = await region.untilLeader();
  const [name, other] = names.filter((one) => one !== leader) as [string, string];
  const { dataFolder } = region.node(name);
  await region.kill(name);
  cpSync(dataFolder, `${dataFolder}.copy`, { recursive: true });
  const refused = await region.adminPost(leader, '/admin/members', { remove: [other] });
  expect(refused).toMatchObject({ status: 400, body: { detail: expect.stringContaining(`${name} is down`) } });

  await region.startNode(name, { bootstrap: names });
  await region.untilReady(name);
  await region.set(leader, 'k', 'v');
  expect(await region.get(name, 'k')).toBe('v');
  await region.node(name).server?.stop();
  removeTestDirectory(dataFolder);
  renameSync(`${dataFolder}.copy`, dataFolder);

  const hasLostData = async (): Promise<boolean> =>
    (await region.readiness(name, 'local')).detail.includes('has lost its data');
  await region.startNode(name, { bootstrap: names, autoJoin: false });
  await until('the node reports the loss', hasLostData, 10_000);
  await region.kill(name);
  await region.startNode(name, { join: true, autoJoin: false });
  expect(await hasLostData()).toBe(true);
  expect(await region.set(name, 'k', 'x', 'consistent=false')).toMatchObject({ status: 503 });

  await region.kill(name);
  await region.startNode(name, { bootstrap: names });
  await region.untilReady(name);
  expect(await region.get(name, 'k')).toBe('v');
  expect(readdirSync(dirname(dataFolder)).filter((entry) => entry.includes('.corrupt-'))).toHaveLength(1);
  expect(await region.adminPost(leader, '/admin/members', { remove: [name], force: true })).toMatchObject({
    status: 200,
  });
  expect(region.fatals).toEqual([]);
});
