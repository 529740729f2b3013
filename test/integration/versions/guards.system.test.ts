import { join } from 'node:path';
import { earlierVerdicts, plan } from '@skerry/delivery';
import { describe, expect, test } from 'vitest';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import type { Region } from '../../support/harness/region.ts';
import { deliveryRegion } from './delivery.ts';
import { fixturePath, readJson, releasesFrom, unpack } from './folders.ts';
import type { Recorded } from './guards.ts';
import { bootstrapToken } from './linked-regions.ts';
import { floor, startRegion } from './regions.ts';

const run = (region: Region, line: string): Promise<string> =>
  outputIn(region, [...line.split(' '), '--access-token', bootstrapToken]);

describe.each(releasesFrom('0.6'))('the change rules, bypass rights and dotenv schemas of %s', (release) => {
  const fixture = `release-${release}-guards`;
  const { token, rules } = readJson<Recorded>(fixture, 'recorded.json');

  async function expectEnforced(region: Region): Promise<void> {
    const db = await region.client(region.nodes, { accessToken: bootstrapToken });
    expect(await db.changeRules()).toEqual(rules);
    await expect(db.set('env/app', 'no variable')).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    const onCall = await region.client(region.nodes, { accessToken: token });
    await expect(onCall.set('prod/app', '')).rejects.toMatchObject({ code: 'FROZEN' });
    await expect(onCall.set('prod/switch', '')).rejects.toMatchObject({ code: 'PROTECTED' });
    expect(await onCall.set('prod/app', '', { bypass: 'incident' })).toMatchObject({ valid: true });
  }

  test('stay in force, as does the verdict of a rollout, and can be changed before the upgrade is finalized', async () => {
    const region = await startRegion({ ...deliveryRegion, folder: unpack(fixture), launcher: inThisProcess });
    await expectEnforced(region);
    const log = region.nodes.map((node) => node.log).join();
    const migrated = `the data was migrated from cluster version ${release} to ${floor}; this cannot be undone`;
    expect(log.includes(migrated)).toBe(release !== floor);
    expect(log.includes('the role on-call gains rights')).toBe(release === '0.6');
    const db = await region.client(region.nodes, { accessToken: bootstrapToken });
    const planned = await plan(db, new Map([['app.json', Buffer.from('{"next":1}')]]), { prefix: 'shop/' });
    expect(await earlierVerdicts(db, planned, { commit: undefined })).toMatchObject([
      { code: 'operator', blocks: true },
    ]);

    await run(region, 'schema set more --keys more/* --format dotenv');
    await run(region, 'access role set more --allow bypass:more/');
    await run(region, 'protect set more --keys more/**');
    await db.deleteChangeRule({ kind: 'protection', name: 'more' });
    const status: unknown = JSON.parse(await run(region, 'upgrade status -o json'));
    expect(status).toMatchObject({ state: 'waiting', clusterVersion: floor });

    const accessToken = (await run(region, 'access token create bob --role more')).trim();
    const bypassOnly = await region.client(region.nodes, { accessToken });
    expect(await bypassOnly.set('more/key', 'A=1', { bypass: 'incident' })).toMatchObject({ valid: true });
    await run(region, 'upgrade finalize');
    await expectEnforced(region);
  });

  test('are restored from a backup', async () => {
    const region = await startRegion({ ...deliveryRegion, launcher: inThisProcess });
    await run(region, `backup restore ${join(fixturePath(fixture), 'backup.jsonl')} --as new --with-access`);
    await expectEnforced(region);
  });
});
