import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { flagsOf, writeRelease } from '../../scenarios/lib/delivery.ts';
import { askOnce } from '../../scenarios/lib/kept-extras.ts';
import { cleanedUp, killedAtEnd } from '../../support/harness/cleanup.ts';
import { skerryBin, startAgent } from '../../support/harness/cli.ts';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { Region } from '../../support/harness/region.ts';
import { deliveryRegion, lease, listingsOf, unpackAgent, type Recorded } from './delivery.ts';
import { fixturePath, readJson, releasesFrom, unpack } from './folders.ts';
import { bootstrapToken } from './linked-regions.ts';
import { floor, startRegion } from './regions.ts';

const options = { ...deliveryRegion, launcher: inThisProcess };

const run = (region: Region, line: string, token = bootstrapToken): Promise<string> =>
  outputIn(region, [...line.split(' '), '--access-token', token]);

describe.each(releasesFrom('0.4'))('data written by version %s', { timeout: 120_000 }, (release) => {
  const fixture = `release-${release}-delivery`;
  const { user, listings } = readJson<Recorded>(fixture, 'recorded.json');
  const pipeline = { bin: skerryBin, accessToken: user.accessToken };

  /** The JWT is accepted, the schema is enforced, and the apply record matches the stored release. */
  async function expectRelease(region: Region, stored: number): Promise<void> {
    const db = await region.client(region.nodes, { accessToken: user.accessToken });
    expect((await db.get('shop/app.json')).value).toBe(JSON.stringify({ release: stored }));
    await expect(db.set('shop/app.json', '{"release":"none"}')).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    writeRelease(region, stored + 1);
    const line = `plan ${join(region.folder, 'config')} --prefix shop/ -o json`;
    expect(JSON.parse(await run(region, line, user.accessToken))).toMatchObject({
      entries: [{ key: 'shop/app.json', action: 'update' }],
    });
  }

  test('lets a node and an agent continue with their issuer, schema, lease and open rollout', async () => {
    const region = cleanedUp(await Region.plan({ ...options, folder: unpack(fixture) }));
    const directory = unpackAgent(fixture, region.folder);
    const file = (): string => readFileSync(join(region.folder, directory, 'app.json'), 'utf8');
    expect(file()).toBe('{"release":2}');
    const flags = [...`--prefix shop/ --dir ${directory} --reload true`.split(' '), ...flagsOf(region, pipeline)];
    const agent = killedAtEnd(startAgent(flags, { cwd: region.folder }));
    // The node is still down, so the agent leaves the candidate for the stored version on its disk.
    await agent.prints('reloaded');
    expect(file()).toBe('{"release":1}');

    region.node('n1').start();
    await region.ready();
    expect(await listingsOf((line) => run(region, line))).toMatchObject(listings);
    const status: unknown = JSON.parse(await run(region, 'upgrade status -o json'));
    expect(status).toMatchObject({ state: 'waiting', clusterVersion: floor });
    await expectRelease(region, 1);

    await run(region, 'upgrade finalize');
    await run(region, 'rollout promote shop/ --force', user.accessToken);
    await expectRelease(region, 2);
    await agent.until('the promoted release', () => file() === '{"release":2}');
    const db = await region.client(region.nodes, { accessToken: user.accessToken });
    expect((await db.get(lease.key)).value).toBe('on a lease');
    await askOnce(region, { kind: 'leaseRevoke', ...lease }, user.accessToken);
    expect((await db.get(lease.key)).value).toBeNull();
    region.requireNoCrash();
  });

  test('includes a backup that restores the issuer, schema and apply record', async () => {
    const region = await startRegion(options);
    await run(region, `backup restore ${join(fixturePath(fixture), 'backup.jsonl')} --as new --with-access`);
    await expectRelease(region, 1);
  });
});
