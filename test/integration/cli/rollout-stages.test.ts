import { bindConfig, followPrefix, type Config, type ConfigOptions } from '@skerry/config';
import {
  abortRollout,
  apply,
  plan,
  rolloutStatus,
  runRollout,
  startRollout,
  type Gate,
  type RolloutSettings,
} from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import { expect, onTestFinished, test } from 'vitest';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';

/* Rollouts whose instances restart, keep stopping, join late or are too few for the stages. */

type Values = Readonly<Record<string, string>>;

const prefix = 'shop/';
const schema: ConfigOptions<Values>['schema'] = {
  '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value: value as Values }) },
};
const usualSettings: RolloutSettings = {
  stages: [{ percent: 100 }],
  bakeMs: 30,
  deadlineMs: 60_000,
  tolerate: { count: 0 },
  hasGate: false,
  hold: false,
};

/** Stores the value `1` under each of these keys. A rollout changes them all to `2`. */
async function startShop(...names: string[]) {
  const cli = await startCli({ partitions: 2 });
  const { cluster, db } = cli;
  onTestFinished(() => cluster.close());
  const options = { wallClock: () => Math.round(cluster.wallMs) };
  const planOf = (value: string) => plan(db, new Map(names.map((name) => [name, Buffer.from(value)])), { prefix });
  await cluster.finish(apply(db, await cluster.finish(planOf('1')), options));

  const bind = async (instance: string, layer = ''): Promise<Config<Values>> => {
    const rollout = { prefix, instance, health: () => true, healthIntervalMs: 100 };
    const config = await cluster.finish(bindConfig(db, { prefix: prefix + layer, schema, format: 'text', rollout }));
    onTestFinished(() => cluster.finish(config.close()));
    await cluster.advance(200);
    return config;
  };
  const start = async (settings: Partial<RolloutSettings>, { retry = false } = {}): Promise<string> =>
    cluster.finish(
      startRollout(db, await cluster.finish(planOf('2')), {
        ...options,
        retry,
        settings: { ...usualSettings, ...settings },
      }),
    );
  const run = (gate?: Gate) => runRollout(db, prefix, { ...options, ...(gate && { gate }) });
  return { cli, cluster, db, bind, start, run };
}

test('a stale health report from the previous process of a restarted instance does not abort a rollout', async () => {
  const { cluster, db, bind, start, run } = await startShop('app');
  for (const name of ['web-0', 'web-1', 'web-2']) await bind(name);
  const { report } = rolloutKeys(prefix);
  const [live] = (await db.list(report(''))).entries;
  const lease = await db.lease(2_000, { key: report('old') });
  await db.set(lease.key, JSON.stringify({ ...JSON.parse(live?.value ?? ''), process: 'old' }), { lease: lease.id });
  lease.stop();
  await start({});
  expect(await cluster.finish(run())).toMatchObject({ state: 'promoted', healthy: 3 });
});

test('if the first instance that uses a changed key joins after the gate command has passed, the gate must run again before promotion', async () => {
  const { cli, cluster, bind, start, run } = await startShop('north/t', 'south/t', 'west/t');
  await bind('north', 'north/');
  await start({ stages: [{ count: 1 }], hold: true, hasGate: true });
  expect(await cluster.finish(run(async () => null))).toMatchObject({ state: 'held' });
  await bind('south', 'south/');
  expect((await cli.line(`rollout promote ${prefix}`)).err).toContain(
    `no instance ran ${prefix}south/t when the gate passed`,
  );
  const gated: string[] = [];
  const gate: Gate = async ({ instances }) => {
    if (gated.push(instances.join()) === 1) await bind('west', 'west/');
    return null;
  };
  await cluster.finish(run(gate));
  expect(gated).toEqual(['north,south', 'north,south,west']);
  expect((await cli.line(`rollout status ${prefix}`)).out).toContain('Now: 3 of 3 healthy');
  expect((await cli.line(`rollout promote ${prefix}`)).code).toBe(0);
});

test('a rollout stage does not pass between the restarts of an instance that the change keeps stopping', async () => {
  const { cluster, db, bind, start, run } = await startShop('t');
  await bind('steady');
  let victim = await bind('victim');
  await start({ bakeMs: 1_000 });
  const running = run();
  const untilCandidate = async (): Promise<void> => {
    for await (const { t } of victim.watch()) if (t === '2') return;
  };
  for (let stops = 1; stops <= 5; stops++) {
    await cluster.finish(untilCandidate());
    await cluster.finish(victim.close());
    // The other instance finishes its bake while this one is away.
    if (stops === 1) {
      await cluster.advance(3_000);
      expect((await cluster.finish(rolloutStatus(db, prefix))).open?.tally.healthy).toBe(1);
    }
    if (stops < 5) victim = await bind('victim');
  }
  expect(await cluster.finish(running)).toMatchObject({ reason: 'too-many-stops', returned: ['steady'] });
});

test('if a rollout stage adds no instance, its gate receives the start time of the previous stage', async () => {
  const { cluster, bind, start, run } = await startShop('t');
  await bind('only');
  const beforeMs = Math.floor(cluster.wallMs);
  await start({ stages: [{ count: 1 }, { percent: 100 }], hasGate: true });
  const starts: number[] = [];
  await cluster.finish(run(async ({ stageStartMs }) => (starts.push(stageStartMs), null)));
  expect(starts).toEqual([starts[0], starts[0]]);
  expect(starts[0]).toBeGreaterThanOrEqual(beforeMs);
});

test('an instance without a health check stops a rollout, unless a gate judges it or the risk is accepted', async () => {
  const { cluster, db, bind, start, run } = await startShop('t');
  await bind('checked');
  const blind = followPrefix(db, { prefix, instance: 'blind', activate: () => {} });
  onTestFinished(() => cluster.finish(blind.close()));
  await cluster.advance(1_000);
  await expect(start({})).rejects.toMatchObject({
    reason: 'untested',
    message: expect.stringMatching(/health check.*: blind .*--untested warn/),
  });
  await start({ untested: 'warn', hold: true });
  expect(await cluster.finish(run())).toMatchObject({ state: 'held', gaps: { instances: [{ name: 'blind' }] } });
  await cluster.finish(abortRollout(db, prefix));
  await start({ hasGate: true }, { retry: true });
  expect(await cluster.finish(run(async () => null))).toMatchObject({ state: 'promoted', gaps: { instances: [] } });
});

test('an instance without a health check that joins a rollout prevents the promotion', async () => {
  const { cluster, db, bind, start, run } = await startShop('t');
  await bind('checked');
  await start({});
  const blind = followPrefix(db, { prefix, instance: 'blind', activate: () => {} });
  onTestFinished(() => cluster.finish(blind.close()));
  await cluster.advance(1_000);
  expect(await cluster.finish(run())).toMatchObject({ state: 'aborted', reason: 'untested' });
});
