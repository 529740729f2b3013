import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../../support/ports.ts';
import { twoClusters } from './two-clusters.ts';
import { Host, patience } from './whole-versions.ts';

test('an agent keeps its files and is unhealthy while another cluster has its endpoint, until --cluster names that one', async () => {
  const { endpoint, switchTo } = await twoClusters();
  const host = new Host('shop/');
  const [port] = await freePorts(1);
  const state = async (): Promise<string | undefined> =>
    /state="(\w+)"} 1/.exec(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text())?.[1];
  const running = host.agent(endpoint, '--metrics-port', `${port}`);
  await running.prints('healthy');
  await switchTo('test');
  await running.prints('restart the agent with --cluster');
  expect([await state(), host.files()]).toEqual(['unhealthy', { db: 'prod' }]);
  await switchTo('prod');
  await expect.poll(state, patience).toBe('healthy');
  await running.kill();

  await switchTo('test');
  // The restarted agent has to repair this file from its spare copy.
  writeFileSync(join(host.root, 'files/db'), 'damaged');
  const { stdout } = await host.agent(endpoint, '--once').ended;
  expect(stdout).toMatch(/unhealthy: WRONG_CLUSTER.*expects cluster prod, but this node is in cluster test/);
  expect(host.files()).toEqual({ db: 'prod' });

  expect(await host.agent(endpoint, '--once', '--cluster', 'test').ended).toMatchObject({ code: 0 });
  expect(host.files()).toEqual({ db: 'test' });
}, 60_000);
