import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Client } from '@skerry/client';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { Fleet, type Host } from './fleet.ts';

/* The cases in which an agent's process and its commands matter. The controller's decisions are tested in `packages/delivery/delivery`. */

let skerry: Skerry;
let db: Client;
let prefixes = 0;

beforeAll(async () => {
  skerry = await Skerry.start({ sizes: [1], protocols: [], settings: { partitions: 2 } });
  db = await skerry.region().client();
});

afterAll(() => skerry.stop());

async function newFleet(): Promise<Fleet> {
  const fleet = new Fleet(skerry.cluster, db, `shop-${++prefixes}/`);
  await outputOf(fleet.apply({ main: 'old' }));
  return fleet;
}

const canaryOf = (apply: Program, hosts: readonly Host[]): Promise<Host> =>
  apply.until('a canary', () => hosts.find(({ loaded }) => loaded.includes('new')));

test('a bad change that leaves the application stuck is not reported as reverted', async () => {
  const fleet = await newFleet();
  const reload = 'test ! -e wedged && { grep -q old files/main || touch wedged; }';
  await fleet.healthy(fleet.add('web-1', { flags: ['--reload', reload, '--health', 'test ! -e wedged'] }));
  const { code, stdout, stderr } = await fleet.apply({ main: 'new' }, '--stages', '1', '--bake', '5s').ended;
  expect([code, stdout + stderr]).toEqual([2, expect.stringContaining('web-1 is stuck: reload exited with 1')]);
  expect(stdout + stderr).not.toContain('back on the previous version');
});

test('a good change is promoted although its canary agent gets SIGTERM during the observation period', async () => {
  const fleet = await newFleet();
  const hosts = [fleet.add('web-1'), fleet.add('web-2')];
  await fleet.healthy(...hosts);
  const apply = fleet.apply({ main: 'new' }, '--stages', '1', '--bake', '1500ms');
  await (await canaryOf(apply, hosts)).stop();
  await outputOf(apply);
  expect(hosts.map(({ loaded }) => loaded.join()).toSorted()).toEqual(['old,new', 'old,new,old']);
});

test('a candidate that crashes the application reaches no other instance, although a supervisor stops the agent before its next check', async () => {
  const fleet = await newFleet();
  let hasCrashed = false;
  const application = createServer((_, response) => response.writeHead(hasCrashed ? 503 : 200).end()).listen(
    0,
    '127.0.0.1',
  );
  onTestFinished(() => void application.close());
  await once(application, 'listening');
  const url = `http://127.0.0.1:${(application.address() as AddressInfo).port}/`;
  const canary = fleet.add('canary', { flags: ['--health', url, '--health-interval', '3s'] });
  await fleet.healthy(canary);
  await outputOf(fleet.apply({ main: 'new' }, '--stages', '1', '--bake', '100ms', '--hold'));
  const other = fleet.add('web-1');
  await fleet.healthy(other);
  hasCrashed = true;
  await canary.stop();
  const { code } = await fleet.run('rollout', 'promote', fleet.prefix).ended;
  expect([code, await fleet.stored(), other.loaded.join()]).toEqual([2, 'old', 'old']);
});
