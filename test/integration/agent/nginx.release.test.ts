import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFailed, onTestFinished, test } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import { skerryBin, startCli } from '../../support/harness/cli.ts';
import { Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { endProcessesIn } from '../../support/leftover-processes.ts';
import { freePorts } from '../../support/ports.ts';
import { hasNginx, siteConfig, WebServer } from './nginx.ts';

// The tests share one fleet, and each starts from the release that the previous one left.
describe.skipIf(!hasNginx)('nginx behind agents in three regions (skipped without nginx)', () => {
  let directory: string;
  let skerry: Skerry;
  let servers: WebServer[] = [];
  /** The stored release, and the reloads of each server, when the test began. */
  let before: { readonly release: string; readonly reloads: readonly number[] };

  const endpointOf = (region: number): string => skerry.region(region).nodes[0]?.clientUrl ?? '';
  const releases = (): unknown[] => servers.map(({ release }) => release);
  const newReloads = (): number[] => servers.map(({ reloads }, i) => reloads - (before.reloads[i] ?? 0));
  /** While a reload is in progress, the old and the new worker can take turns. */
  const servedBy = (server: WebServer): string[] => [...new Set(server.served)];

  function apply(site: string, flags: readonly string[] = [], region = 0): Program {
    writeFileSync(join(directory, 'config', 'site.conf'), site);
    const words = ['apply', 'config', '--prefix', 'shop/', '-m', 'a test', '--endpoint', endpointOf(region), ...flags];
    return startCli(words, { cwd: directory, input: '' });
  }

  async function exitOf(program: Program, code: number): Promise<string> {
    expect((await program.ended).code, program.describe()).toBe(code);
    return program.stdout + program.stderr;
  }

  async function untilHealthy(): Promise<void> {
    await until('all agents to be healthy', () => servers.every((server) => server.isHealthyOnStoredValues));
  }

  beforeAll(async () => {
    directory = createTestDirectory('nginx');
    mkdirSync(join(directory, 'config'));
    skerry = await Skerry.start({ sizes: [1, 1, 1], protocols: ['etcd'] });
    await until('the cluster to finalize', async () => (await apply(siteConfig('first')).ended).code === 0);
    await skerry.cluster.level();
    const ports = await freePorts(4);
    servers = ports.map((port, i) => {
      const name = `web-${i + 1}`;
      return new WebServer({ name, port, directory: join(directory, name), endpoint: endpointOf(i % 3) });
    });
    await Promise.all(servers.map((server) => server.start()));
  });

  beforeEach(async () => {
    onTestFailed(() => console.error(servers.map(({ name, log }) => `${name}\n${log}`).join('\n')));
    await untilHealthy();
    await until('the replaced workers to exit', () => servers.every(({ isSettled }) => isSettled));
    await skerry.cluster.level();
    for (const server of servers) server.served.length = 0;
    await until('all servers to respond', () => !releases().includes(undefined));
    before = { release: servers[0]?.release ?? '', reloads: servers.map(({ reloads }) => reloads) };
  });

  afterAll(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    await skerry.stop();
    await endProcessesIn(directory);
    removeTestDirectory(directory);
  });

  test('a file that fails nginx -t is served by no instance', async () => {
    const output = await exitOf(apply(`${siteConfig('broken')}nonsense on;\n`, ['--stages', '1,100%']), 2);
    expect(output).toMatch(/web-\d.*unknown directive "nonsense"/);
    expect(servers.map(servedBy)).toEqual(servers.map(() => [before.release]));
    expect(newReloads()).toEqual([0, 0, 0, 0]);
  });

  test('a file that fails the health check is served only by the first instance, and the rollout is aborted', async () => {
    const output = await exitOf(apply(siteConfig('unhealthy', 502), ['--stages', '1,100%', '--bake', '10s']), 2);
    const canaries = servers.filter((server) => servedBy(server).includes('unhealthy'));
    expect(canaries).toHaveLength(1);
    expect(output).toMatch(new RegExp(`${canaries[0]?.name}.*health check returned 502`));
    await expect.poll(releases, { timeout: 5_000 }).toEqual(servers.map(() => before.release));
    expect(newReloads()).toEqual(servers.map((server) => (server === canaries[0] ? 2 : 0)));
  });

  test('the first instance recovers within five seconds while its region is cut off and the controller is dead', async () => {
    // The health check of this release fails only once the file exists, which is after the faults have begun.
    const trigger = join(directory, 'trigger');
    const site = siteConfig('delayed').replace('/healthz {', `/healthz { if (-f ${trigger}) { return 502; }`);
    const controller = apply(site, ['--stages', '1,100%', '--bake', '60s']);
    onTestFinished(() => controller.kill());
    const canary = await controller.until('a canary', () => servers.find(({ release }) => release === 'delayed'));
    await controller.kill();
    await skerry.cluster.isolate(skerry.region(servers.indexOf(canary) % 3));
    await until('the replaced worker to exit', () => canary.isSettled);
    await expect.poll(() => canary.release).toBe('delayed');

    writeFileSync(trigger, '');
    await expect.poll(() => canary.release, { timeout: 5_000 }).toBe(before.release);
    await skerry.cluster.heal();
    await skerry.cluster.level();
    const resume = new Program([
      process.execPath,
      skerryBin,
      'rollout',
      'resume',
      'shop/',
      '--endpoint',
      endpointOf(0),
    ]);
    expect(await exitOf(resume, 2)).toMatch(new RegExp(`${canary.name}.*health check returned 502`));
    expect(servers.map(servedBy)).toEqual(
      servers.map((server) => (server === canary ? [before.release, 'delayed'] : [before.release])),
    );
  });

  test('a good file reaches every instance with one reload and no failed request, and etcd clients see it only once the rollout is promoted', async () => {
    const etcd = new Etcd3({ hosts: skerry.endpoints('etcd') });
    onTestFinished(() => etcd.close());
    const site = siteConfig('good');
    await exitOf(apply(site, ['--stages', '1,50%,100%', '--bake', '700ms', '--hold']), 0);
    await expect.poll(releases).toEqual(servers.map(() => 'good'));
    expect(await etcd.getAll().strings()).toEqual({ 'shop/site.conf': siteConfig(before.release) });

    await skerry.command(['rollout', 'promote', 'shop/']);
    expect(await etcd.getAll().strings()).toEqual({ 'shop/site.conf': site });
    await untilHealthy();
    expect(newReloads()).toEqual([1, 1, 1, 1]);
    expect(servers.map(servedBy)).toEqual(servers.map(() => [before.release, 'good']));
  });

  test('with one region down, a rollout completes in the other two, and the third follows when it returns', async () => {
    const [lost] = skerry.region(2).nodes;
    await lost?.kill();
    expect(await exitOf(apply(siteConfig('outage'), ['--stages', '1,100%', '--bake', '700ms']), 0)).toContain(
      'region-3',
    );
    await expect.poll(() => releases().toSpliced(2, 1)).toEqual(['outage', 'outage', 'outage']);

    lost?.start();
    await expect.poll(releases, { timeout: 30_000 }).toEqual(servers.map(() => 'outage'));
    expect(newReloads()).toEqual([1, 1, 1, 1]);
    expect(servers.map(servedBy)).toEqual(servers.map(() => [before.release, 'outage']));
  });
});
