import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { outputOf, type Program } from '../../compat/lib/programs.ts';
import { Skerry } from '../../compat/lib/skerry.ts';
import { Fleet, type Host, type HostOptions } from './fleet.ts';

const slow = { tags: 'slow', timeout: 180_000 };
const layers = ['--layers', 'default,{region}'];
let skerry: Skerry;
let db: Client;
let prefixes = 0;

beforeAll(async () => {
  skerry = await Skerry.start({ sizes: [1, 1, 1], protocols: [], settings: { partitions: 2 } });
  db = await skerry.region().client();
}, 120_000);

afterAll(() => skerry.stop());

async function fleetWith(files: Readonly<Record<string, string>> = { main: 'old' }): Promise<Fleet> {
  const fleet = new Fleet(skerry.cluster, db, `shop-${++prefixes}/`);
  await outputOf(fleet.apply(files, '--wait-regions', 'all'));
  return fleet;
}

/** Starts `web-1` in the first region, `web-2` in the second, and so on. */
async function hostsOf(fleet: Fleet, count: number, { flags = [] }: HostOptions = {}): Promise<Host[]> {
  const hosts = Array.from({ length: count }, (_, at) => fleet.add(`web-${at + 1}`, { region: (at % 3) + 1, flags }));
  await fleet.healthy(...hosts);
  return hosts;
}

/** Resolves with the output of a command that must exit with this code. */
async function exits(code: number, program: Program): Promise<string> {
  const result = await program.ended;
  expect(result.code, program.describe()).toBe(code);
  return result.stdout + result.stderr;
}

const canaryOf = (apply: Program, hosts: readonly Host[]): Promise<Host> =>
  apply.until('a canary', () => hosts.find(({ loaded }) => loaded.includes('new')));

describe('the rollout of a bad change', () => {
  test('to one configuration layer is tested on an agent that the change affects', slow, async () => {
    const fleet = await fleetWith({ 'default/main': 'old', 'region-1/main': 'own', 'region-3/main': 'own' });
    const hosts = await hostsOf(fleet, 3, { flags: layers });
    const stages = ['--stages', '1', '--bake', '3s'];
    expect(await exits(2, fleet.apply({ 'region-3/main': 'bad' }, ...stages))).toContain('web-3 (region-3) failed');
    const badDefault = { 'region-3/main': 'own', 'default/main': 'bad' };
    expect(await exits(2, fleet.apply(badDefault, ...stages))).toContain('web-2 (region-2) failed');
    expect(hosts.map(({ loaded }) => loaded.join())).toEqual(['own', 'old,bad,old', 'own,bad,own']);
  });

  test('that kills each agent after its observation period is not promoted', slow, async () => {
    const fleet = await fleetWith();
    await hostsOf(fleet, 3, { flags: ['--reload', 'grep -q old files/main || { (sleep 5; kill -KILL $PPID) & }'] });
    const output = await exits(2, fleet.apply({ main: 'fatal' }, '--stages', '1,100%', '--bake', '3s'));
    expect(output).toMatch(/web-\d \(region-\d\) failed: .*disappeared/);
    expect(await fleet.stored()).toBe('old');
  });

  test(
    'names an agent that watches a nested prefix, because no rollout stage can select that agent',
    slow,
    async () => {
      const fleet = await fleetWith({ main: 'old', 'prod/main': 'old' });
      const prod = `${fleet.prefix}prod/`;
      const nested = fleet.add('nested', { flags: ['--prefix', prod] });
      await fleet.reported(nested, { state: 'healthy' }, prod);
      const apply = (): Program => fleet.apply({ 'prod/main': 'bad' }, '--stages', '100%', '--bake', '200ms');
      const mention = new RegExp(`nested.*${prod}|${prod}.*nested`);
      expect(await exits(2, apply())).toMatch(mention);
      await hostsOf(fleet, 1);
      expect(await exits(0, apply())).toMatch(mention);
    },
  );

  test('that leaves the application stuck is not reported as reverted', slow, async () => {
    const fleet = await fleetWith();
    const reload = 'test ! -e wedged && { grep -q old files/main || touch wedged; }';
    await hostsOf(fleet, 1, { flags: ['--reload', reload, '--health', 'test ! -e wedged'] });
    const output = await exits(2, fleet.apply({ main: 'new' }, '--stages', '1', '--bake', '5s'));
    expect(output).not.toContain('back on the previous version');
    expect(output).toContain('web-1 is stuck: reload exited with 1');
  });

  test(
    'is reverted on all canaries even if its controller was killed, and does not block the next apply',
    slow,
    async () => {
      const fleet = await fleetWith();
      const flags = ['--health', 'grep -qv new files/main || test ! -e broken'];
      const [first, second] = (await hostsOf(fleet, 2, { flags })) as [Host, Host];
      const apply = fleet.apply({ main: 'new' }, '--stages', '100%', '--bake', '10m');
      for (const host of [first, second]) await canaryOf(apply, [host]);
      await apply.kill();
      writeFileSync(join(first.root, 'broken'), '');
      await second.agent.until('the return', () => second.loaded.join() === 'old,new,old', 20_000);
      expect(await exits(0, fleet.apply({ main: 'fixed' }))).toMatch(/aborted the open rollout .*web-1/);
      await second.agent.until('the fix', () => second.main === 'fixed');
    },
  );
});

describe('the rollout of a good change', () => {
  test(
    'is promoted although its canary agent gets SIGTERM during the observation period',
    { timeout: 120_000 },
    async () => {
      const fleet = await fleetWith();
      const hosts = await hostsOf(fleet, 2);
      const apply = fleet.apply({ main: 'new' }, '--stages', '1', '--bake', '1500ms');
      await (await canaryOf(apply, hosts)).stop();
      await exits(0, apply);
      expect(hosts.map(({ loaded }) => loaded.join()).toSorted()).toEqual(['old,new', 'old,new,old']);
    },
  );

  test('is promoted although an application stops just before its agent', slow, async () => {
    const fleet = await fleetWith();
    let isStopping = false;
    const application = createServer((_, response) => {
      response.writeHead(isStopping ? 503 : 200).end();
      // The supervisor's signal reaches the agent a moment after the miss.
      if (isStopping) setTimeout(() => canary.agent.signal('SIGTERM'), 30);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void application.close());
    await once(application, 'listening');
    const url = `http://127.0.0.1:${(application.address() as AddressInfo).port}/`;
    const canary = fleet.add('canary', { flags: ['--health', url, '--health-misses', '1'] });
    await fleet.healthy(canary);
    const apply = fleet.apply({ main: 'new' }, '--stages', '1', '--bake', '8s');
    await canaryOf(apply, [canary]);
    await hostsOf(fleet, 1);
    isStopping = true;
    expect(await exits(0, apply)).toContain('added web-1');
  });

  test(
    'can be tested on unhealthy agents with --include-unhealthy, even on an agent that never had a good configuration',
    slow,
    async () => {
      const fleet = await fleetWith({ main: 'bad' });
      const sick = fleet.add('sick');
      const empty = fleet.add('empty', { region: 2, flags: ['--check', '! grep -qx bad "$SKERRY_DIR/main"'] });
      const apply = (main: string, ...flags: string[]): Program =>
        fleet.apply({ main }, '--stages', '100%', '--bake', '1s', ...flags);
      const bothSick = async (): Promise<void> => {
        for (const host of [sick, empty]) await fleet.reported(host, { state: 'unhealthy', rollout: null });
      };
      await bothSick();
      expect(await exits(2, apply('new'))).toContain('--include-unhealthy');

      await exits(2, apply('still bad', '--include-unhealthy', '--deadline', '6s'));
      await bothSick();
      expect([sick.loaded, empty.loaded, empty.main]).toEqual([['bad', 'still bad', 'bad'], ['still bad'], null]);

      await exits(0, apply('new', '--include-unhealthy'));
      await fleet.healthy(sick, empty);
      await empty.agent.kill();
      await empty.start().prints(': healthy');
      expect([sick.main, empty.loaded]).toEqual(['new', ['still bad', 'new']]);
    },
  );
});

describe('in three regions', () => {
  test.each([
    ['with', true],
    ['without', false],
  ])('a rollout survives the replacement of every agent, %s a surge', slow, async (_, hasSurge) => {
    const fleet = await fleetWith();
    const old = await hostsOf(fleet, 6);
    // The gate keeps the rollout open until the deployment is complete, however slow the machine is.
    const deploying = join(old[0]?.root ?? '', 'deploying');
    writeFileSync(deploying, '');
    const gate = `while test $SKERRY_ROLLOUT_STAGE = 3 -a -e ${deploying}; do sleep 0.1; done`;
    const apply = fleet.apply({ main: 'new' }, '--stages', '1,50%,100%', '--bake', '3s', '--gate', gate);
    const canary = await canaryOf(apply, old);
    const fresh: Host[] = [];
    for (const host of [canary, ...old.filter((one) => one !== canary)]) {
      if (!hasSurge) await host.stop();
      const next = fleet.add(`${host.name}-next`, { region: (old.indexOf(host) % 3) + 1 });
      await next.agent.prints(': healthy');
      if (hasSurge) await host.stop();
      fresh.push(next);
    }
    expect(await fleet.stored()).toBe('old');
    rmSync(deploying);
    await exits(0, apply);
    await expect.poll(() => fresh.map(({ loaded }) => loaded.join())).toEqual(Array(6).fill('old,new'));
  });

  test('the rollout of a change that makes agents exit cleanly is aborted in its first stage', slow, async () => {
    const fleet = await fleetWith();
    const reload = 'cat files/main >> loaded; echo >> loaded; grep -q old files/main || { (sleep 2; kill $PPID) & }';
    const hosts = await hostsOf(fleet, 9, { flags: ['--reload', reload] });
    const apply = fleet.apply({ main: 'new' }, '--stages', '1,50%,100%', '--bake', '10s');
    const supervise = async (host: Host): Promise<void> => {
      await host.agent.ended;
      if (!apply.isRunning) return;
      host.start();
      await supervise(host);
    };
    for (const host of hosts) void supervise(host);
    const output = await exits(2, apply);
    const runs = hosts.map(({ loaded }) => loaded.filter((main) => main === 'new').length);
    // The canary and its three replacements.
    expect(runs.reduce((sum, count) => sum + count)).toBe(4);
    const reached = runs.filter((count) => count > 0).length;
    expect(output).toMatch(new RegExp(`reached ${reached} instance.*4 stopped\\), and ${9 - reached} instances never`));
    expect([await fleet.stored(), output.includes('stage 2')]).toEqual(['old', false]);
  });

  test(
    'agents whose region is down fail over, still test changes to the overrides of that region, and return when it restarts',
    slow,
    async () => {
      const fleet = await fleetWith({ 'default/main': 'old', 'region-3/main': 'own' });
      const [, , third] = (await hostsOf(fleet, 3, { flags: layers })) as [Host, Host, Host];
      const { process: before } = await fleet.reported(third, {});
      const [node] = skerry.region(2).nodes;
      await node?.kill();
      const rollOut = (main: string): Program =>
        fleet.apply({ 'region-3/main': main }, '--stages', '1', '--bake', '3s');
      const isAway = (host: Host) => async () =>
        (await fleet.reports()).find(({ name, via, state }) => name === host.name && via && state === 'healthy');
      const away = await third.agent.until('a failover', isAway(third), 15_000);
      expect(away).toMatchObject({ region: 'region-3', earlier: [before] });
      expect(await exits(2, rollOut('bad'))).toContain('web-3 (region-3) failed');

      // The restarted agent has only its saved home, and the new one has only the flag.
      await third.stop();
      third.start({ hasHome: false });
      const fresh = fleet.add('web-4', { region: 3, flags: layers });
      for (const host of [third, fresh])
        expect([(await host.agent.until('a report', isAway(host))).region, host.main]).toEqual(['region-3', 'own']);
      await exits(0, rollOut('new'));

      node?.start();
      await skerry.cluster.joined();
      for (const host of [third, fresh]) {
        const isHome = async (): Promise<boolean> => {
          const own = (await fleet.reports()).filter(({ name, process }) => name === host.name && process !== before);
          return own.length === 1 && own[0]?.via === undefined;
        };
        await host.agent.until('the move home', isHome);
        expect(host.main).toBe('new');
      }
    },
  );
});
