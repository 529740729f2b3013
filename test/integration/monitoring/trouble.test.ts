import { followPrefix, type FollowPrefixOptions } from '@skerry/config';
import { plan, promoteRollout, readOverview, rolloutStatus, startRollout } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { prefixesText } from '../../../packages/apps/cli/src/delivery/shared/rollout/delivery-status.ts';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';

const prefix = 'shop/';
const settings = {
  stages: [{ count: 1 }],
  bakeMs: 1,
  deadlineMs: 60_000,
  tolerate: { count: 0 },
  hasGate: false,
  hold: true,
};

/** A cluster whose nodes record vanished instances, as servers do. Its instances are unhealthy on the value `bad`. */
async function startScene(options: Parameters<typeof startCli>[0] = {}) {
  const cli = await startCli(options);
  const { cluster, db } = cli;
  onTestFinished(() => cluster.close());
  const machines = cluster.regions.flatMap((region) => [...region.machines.values()]);
  for (const { node } of machines) node?.trackDepartures();
  await db.set(`${prefix}app`, 'good');
  const start = async (
    instance: string,
    { region = 'region-1', ...rest }: Partial<FollowPrefixOptions> & { region?: string } = {},
  ) => {
    const client = await cluster.connect(region);
    let value = '';
    const follower = followPrefix(client, {
      prefix,
      instance,
      activate: async ({ values }) => void (value = Buffer.from(values.get('app') ?? []).toString()),
      health: () => value !== 'bad',
      ...rest,
    });
    await cluster.finish(follower.synced);
    await cluster.advance(100);
    return { stop: () => cluster.finish(follower.close()), kill: () => cluster.disconnect(client) };
  };
  const restart = async (name: string): Promise<void> => {
    await cluster.restart(name);
    for (const { node } of machines.filter((one) => one.name === name || one.region === name)) node?.trackDepartures();
  };
  const vanished = async (): Promise<string[]> =>
    (await cluster.finish(rolloutStatus(db, prefix))).vanished?.latest.map(({ name }) => name) ?? [];
  /** The lines of `skerry status`. */
  const status = async (): Promise<string> =>
    prefixesText((await cluster.finish(readOverview(db, { namesUnhealthy: true }))).prefixes);
  const leader = (): string =>
    machines.find(({ node }) => node?.core?.status.node().partitions[0]?.role === 'leader')?.name ?? '';
  return { cli, cluster, db, start, restart, vanished, status, leader };
}

test('a killed instance shows in both status commands, across a failover and a restart, until a new instance replaces it', async () => {
  const { cli, cluster, start, restart, vanished, status, leader } = await startScene({ nodes: [3], partitions: 2 });
  const [first, second] = [await start('web-1'), await start('web-2'), await start('web-3')];
  await cluster.advance(6_000);
  first.kill();
  second.kill();
  // The leader dies after the first report has expired, and before it has stored that.
  while ((await rolloutStatus(cli.db, prefix)).headcount.registered === 3) await cluster.advance(500);
  expect(await vanished()).toEqual([]);
  cluster.stop(leader());
  await cluster.advance(6_000);
  // The new leader notices both at once, so either can come first.
  const names = await vanished();
  expect(names.toSorted()).toEqual(['web-1', 'web-2']);
  expect(await status()).toMatch(
    new RegExp(`^Vanished instances: shop/: 2 .* ${names[0]} \\(since .*Z\\), ${names[1]}`),
  );
  expect((await cli.line('rollout status shop/')).out).toMatch(/^Vanished instances: .* web-1/m);

  await restart('region-1');
  await cluster.advance(3_000);
  expect(await vanished()).toEqual(names);
  await start('web-4');
  await cluster.advance(2_000);
  expect(await vanished()).toEqual(names.slice(1));
  cluster.moveClock(86_400_000);
  await cluster.advance(11_000);
  expect(await status()).toBe('');
});

test('rolling and surge deployments and a scale-down store no record, also if they kill the old instances', async () => {
  const { cluster, db, start } = await startScene();
  const versions: string[] = [];
  const watch = db.watch(rolloutKeys(prefix).departures('region-1'), { cursor: '' });
  void (async () => {
    for await (const { events } of watch) versions.push(...events.map(({ version }) => version));
  })().catch(() => {});
  let fleet = [await start('a-0'), await start('a-1')];
  for (const [round, isSurge, end] of [
    ['b', false, 'stop'],
    ['c', true, 'stop'],
    ['d', false, 'kill'],
    ['e', true, 'kill'],
  ] as const) {
    await cluster.advance(25_000);
    const next = [];
    for (const [at, old] of fleet.entries()) {
      if (!isSurge) await old[end]();
      next.push(await start(`${round}-${at}`));
      await cluster.advance(2_000);
      if (isSurge) await old[end]();
    }
    fleet = next;
  }
  await fleet[0]?.stop();
  await cluster.advance(20_000);
  expect(versions).toEqual([]);
  fleet[1]?.kill();
  await cluster.advance(20_000);
  expect(versions).toHaveLength(1);
});

test('an instance that vanished in one region shows in the other, where a new instance replaces it', async () => {
  const { cluster, start, vanished } = await startScene({ nodes: [1, 1] });
  await cluster.converged();
  (await start('far', { region: 'region-2' })).kill();
  await cluster.advance(20_000);
  expect(await vanished()).toEqual(['far']);
  await start('near');
  await cluster.advance(3_000);
  expect(await vanished()).toEqual([]);
});

test('a hotfix that does not start shows with its message throughout the retries, although the instances are healthy between them', async () => {
  const { cluster, db, start, status } = await startScene();
  for (const name of ['web-1', 'web-2'])
    await start(name, { maxUnavailable: 1, minHealthyMs: 500, startTimeoutMs: 500 });
  await cluster.advance(5_000);
  await db.set(`${prefix}app`, 'bad', { message: 'hotfix' });
  await cluster.advance(10_000);
  for (let count = 0; count < 10; count++) {
    expect(await status()).toMatch(
      /^Failed starts: shop\/: .* on web-\d.*\nLatest change: .* changed shop\/app: hotfix$/m,
    );
    await cluster.advance(3_000);
  }
  await db.set(`${prefix}app`, 'good');
  await cluster.advance(10_000);
  expect(await status()).toBe('');
});

test.each([
  [true, /changed shop\/app: hotfix$/m],
  [false, /shop\/app was written; the history does not have this change$/m],
])('a hotfix after a rollout is named next to the unhealthy instances, with history: %s', async (history, change) => {
  const { cli, cluster, db, start, status } = await startScene({ history });
  await start('web-1');
  const wallClock = (): number => cluster.wallMs;
  const planned = await plan(db, new Map([['other', Buffer.from('1')]]), { prefix });
  await cluster.finish(startRollout(db, planned, { settings, message: 'pipeline', wallClock }));
  await cluster.finish(promoteRollout(db, prefix, { force: true, wallClock }));
  expect((await cli.line('rollout status shop/')).out).not.toContain('Latest change');
  await cluster.advance(600);
  await db.set(`${prefix}app`, 'bad', { message: 'hotfix' });
  await cluster.advance(10_000);
  const { out } = await cli.line('rollout status shop/');
  expect(out).toMatch(/: pipeline\n.*^The keys have changed since this rollout/ms);
  for (const text of [await status(), out]) {
    expect(text).toMatch(/unhealthy.*\nLatest change: shop\/: /i);
    expect(text).toMatch(change);
  }
});

test('the writes of a promotion are no later change, although the clock of its controller is behind', async () => {
  const { cli, cluster, db, start } = await startScene({ partitions: 4 });
  await start('web-1');
  const wallClock = (): number => cluster.wallMs - 5_000;
  const planned = await plan(db, new Map(['other', 'more'].map((key) => [key, Buffer.from('1')])), { prefix });
  await cluster.finish(startRollout(db, planned, { settings, wallClock }));
  await cluster.finish(promoteRollout(db, prefix, { force: true, wallClock }));
  await start('web-2', { health: () => false });
  await cluster.advance(10_000);
  const { out } = await cli.line('rollout status shop/');
  expect(out).toContain('Latest change');
  expect(out).not.toContain('The keys have changed');
});

test('the advice on a crash loop does not blame a change that followed the last exit', async () => {
  const { cli, cluster, db, start } = await startScene();
  for (let count = 0; count < 3; count++) {
    (await start('web-1')).kill();
    await cluster.advance(20_000);
  }
  const advice = async (): Promise<string | undefined> =>
    /^Crash-looping.*\n(.*)/m.exec((await cli.line('rollout status shop/')).out)?.[1];
  expect(await advice()).toMatch(/^Read their logs, and check the changes before the first exit/);
  await db.set(`${prefix}app`, 'fixed');
  expect(await advice()).toMatch(/^No exit has been recorded since the latest change/);
});

test('a command on a mistyped prefix suggests the right one on standard error, and keeps its result', async () => {
  const { cli, start } = await startScene();
  await start('web-1');
  const typo = await cli.line('rollout status shpo/ -o json');
  expect(typo).toMatchObject({ code: 0, err: 'Did you mean shop/ instead of shpo/?\n' });
  const unrelated = await cli.line('rollout status billing/ -o json');
  expect(unrelated).toEqual({ code: 0, out: typo.out.replace('shpo/', 'billing/'), err: '' });
  for (const line of ['status shop', 'status shop/eu/', 'abort shpo/', 'undo shpo/', 'diff shpo/ r1'])
    expect((await cli.line(`rollout ${line}`)).err).toContain('Did you mean shop/ ');
  expect((await cli.line('rollout abort shop/')).err).not.toContain('Did you mean');
});
