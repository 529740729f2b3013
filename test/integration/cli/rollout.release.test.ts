import { setTimeout as delay } from 'node:timers/promises';
import { bindConfig } from '@skerry/config';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { plan, rolloutStatus, runRollout, startRollout, type Gate } from '@skerry/delivery';
import { rolloutKeys } from '@skerry/delivery-records';
import { patience, schema, Shop } from './rollout-shop.ts';

/* Rollouts whose instances restart, keep stopping, join late or are too few for the stages. */

let shop: Shop;

beforeAll(async () => {
  shop = await Shop.start();
});
afterAll(() => shop.stop());

test('a stale health report from the previous process of a restarted instance does not abort a rollout', async () => {
  const prefix = 'shop/restarted/';
  const { applying } = await shop.fleetOf(prefix);
  const { report } = rolloutKeys(prefix);
  const [live] = (await shop.db.list(report(''))).entries;
  const lease = await shop.db.lease(2_000, { key: report('old') });
  await shop.db.set(lease.key, JSON.stringify({ ...JSON.parse(live?.value ?? ''), process: 'old' }), {
    lease: lease.id,
  });
  lease.stop();
  const { code, out } = await shop.run(...applying('new', '--stages 100% --bake 30ms'));
  expect([code, out]).toEqual([0, expect.stringContaining('stage 1 of 1: 3 of 3 instances')]);
});

test('if the first instance that uses a changed key joins after the gate command has passed, the gate must run again before promotion', async () => {
  const prefix = 'shop/gated/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ 'north/t': '1', 'south/t': '1', 'west/t': '1' }));
  await shop.instanceOf(prefix, 'north', ['north/']);
  const flags = ['--stages', '1', '--bake', '30ms', '--hold', '--gate', 'true'];
  expect((await shop.run(...applying({ 'north/t': '2', 'south/t': '2', 'west/t': '2' }), ...flags)).code).toBe(0);
  await shop.instanceOf(prefix, 'south', ['south/']);
  expect((await shop.run('rollout', 'promote', prefix)).err).toContain(
    `no instance ran ${prefix}south/t when the gate passed`,
  );
  const gated: string[] = [];
  const gate: Gate = async ({ instances }) => {
    if (gated.push(instances.join()) === 1) await shop.instanceOf(prefix, 'west', ['west/']);
    return null;
  };
  await runRollout(shop.db, prefix, { gate });
  expect(gated).toEqual(['north,south', 'north,south,west']);
  expect((await shop.run('rollout', 'status', prefix)).out).toContain('Now: 3 of 3 healthy');
  expect((await shop.run('rollout', 'promote', prefix)).code).toBe(0);
});

test('a rollout stage does not pass between the restarts of an instance that the change keeps stopping', async () => {
  const prefix = 'shop/stopping/';
  const applying = shop.applier(prefix);
  await shop.run(...applying({ t: '1' }));
  await shop.instanceOf(prefix, 'steady', ['']);
  let victim = await shop.instanceOf(prefix, 'victim', ['']);
  const applied = shop.run(...applying({ t: '2' }, '--stages 100% --bake 1s -o json'));
  for (let stops = 1; stops <= 5; stops++) {
    for await (const { t } of victim.watch({ signal: AbortSignal.timeout(patience.timeout) })) if (t === '2') break;
    await victim.close();
    // The other instance finishes its bake while this one is away.
    if (stops === 1) {
      await expect.poll(async () => (await rolloutStatus(shop.db, prefix)).open?.tally.healthy, patience).toBe(1);
      // No event shows that the stage does not pass, so this gives it the time to do so.
      await delay(2_000);
    }
    if (stops < 5)
      victim = await bindConfig(shop.db, { prefix, schema, format: 'text', rollout: { prefix, instance: 'victim' } });
  }
  expect(JSON.parse((await applied).out)).toMatchObject({
    reason: 'too-many-stops',
    rollout: { returned: ['steady'] },
  });
});

test('if a rollout stage adds no instance, its gate receives the start time of the previous stage', async () => {
  const prefix = 'shop/small/';
  await shop.run(...shop.applier(prefix)({ t: '1' }));
  await shop.instanceOf(prefix, 'only', ['']);
  const settings = {
    stages: [{ count: 1 }, { percent: 100 }],
    bakeMs: 30,
    deadlineMs: 10_000,
    tolerate: { count: 0 },
  };
  const planned = await plan(shop.db, new Map([['t', Buffer.from('2')]]), { prefix });
  await startRollout(shop.db, planned, { settings: { ...settings, hasGate: true, hold: false } });
  const starts: number[] = [];
  const gate: Gate = ({ stageStartMs }) => {
    starts.push(stageStartMs);
    return Promise.resolve(null);
  };
  await runRollout(shop.db, prefix, { gate });
  expect(starts).toEqual([starts[0], starts[0]]);
  expect(Date.now() - (starts[0] ?? 0)).toBeLessThan(60_000);
});
