// Global calls beside the programs of 0.7, which know none, and the fixtures `*-global`.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { binOf, type Release } from '../../support/harness/builds.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import type { Cluster } from '../../support/harness/cluster.ts';
import { withRegion, type Region, type RegionOptions } from '../../support/harness/region.ts';
import { releasedClient } from './expiry-beside-release.ts';
import { deadlineMs } from './expiry.ts';
import { fixturePath, pack, runCli, writeJson } from './folders.ts';
import { binOfVersion, librariesOf, type Version } from './service.ts';

const eventually = { timeout: 30_000 };
const global = { regions: 'global' } as const;

/** Below cluster version 0.8, every node refuses a global call, whichever release it runs, and writes nothing. */
export async function expectGlobalCallsRefused(region: Region): Promise<void> {
  for (const node of region.nodes) {
    const db = await region.pinned(node);
    const refusal = { code: 'UPGRADE_FIRST', definite: true };
    await expect(db.swap('name/ana', 'u1', null, global), node.name).rejects.toMatchObject(refusal);
    await expect(db.get('name/ana', global), node.name).rejects.toMatchObject(refusal);
    expect((await db.list('name/')).entries).toEqual([]);
    await db.close();
  }
}

/** The released client, CLI and agent see the global writes of another region as ordinary ones, and back them up. */
export async function expectGlobalKeysFollowed(cluster: Cluster, release: Release): Promise<void> {
  const [home, other] = cluster.regions as readonly [Region, Region, ...Region[]];
  const [bin, db, old] = [await binOf(release), await other.client(), await releasedClient(home, release)];
  const cwd = temporaryDirectory();
  await db.swap('name/ana', 'u1', null, global);
  const env = { SKERRY_ENDPOINTS: home.nodes[0]?.clientUrl ?? '' };
  killedAtEnd(startAgent(['--prefix', 'name/', '--dir', 'files'], { bin, cwd, env }));
  const file = join(cwd, 'files', 'ana');
  const watch = old.watch('name/', { prefix: true, cursor: '' });
  const expectSeen = async (value: string | null): Promise<void> => {
    for (let isSeen = false; !isSeen;) {
      const { value: batch } = await watch.next();
      if (batch === undefined) throw new Error('the watch has ended');
      isSeen = batch.events.some((event) => event.key === 'name/ana' && event.value === value);
    }
    expect((await old.get('name/ana', { regions: 'majority' })).value).toBe(value);
    expect((await old.history('name/ana')).entries[0]).toMatchObject({ value, deleted: value === null });
    await expect.poll(() => (existsSync(file) ? readFileSync(file, 'utf8') : null), eventually).toBe(value);
  };
  await expectSeen('u1');
  await db.set('name/bo', 'u2', global);
  await db.swap('name/ana', 'u3', 'u1', global);
  await expectSeen('u3');

  const backup = join(cwd, 'backup.jsonl');
  const [read, watched, saved] = await Promise.all([
    runCli(bin, home, ['kv', 'get', 'name/ana']),
    runCli(bin, home, ['kv', 'watch', 'name/ana', '--from-state', '--count', '1']),
    runCli(bin, home, ['backup', 'save', backup, '--prefix', 'name/']),
  ]);
  for (const output of [read, watched]) expect(output).toContain('u3');
  expect(saved).toContain('saved 2 keys');
  await db.delete('name/ana', global);
  await expectSeen(null);
  await runCli(bin, home, ['backup', 'restore', backup, '--prefix', 'name/', '--mode', 'merge']);
  await expectSeen('u3');
  await watch.return();
  await expect(old.swap('name/cy', 'u4', null, global)).rejects.toThrow('regions: expected');
}

export const globalRegion: RegionOptions = {
  nodes: 1,
  // The outcomes must outlast the fixture.
  settings: { partitions: 1, journalFileBytes: 65_536, timing: { sessionIdleMs: 40 * 365 * 86_400_000 } },
};

/** Makes two claims of one name over HTTP, and returns their responses. A repetition gets the stored outcomes. */
export async function claimTwice({ nodes }: Region): Promise<unknown[]> {
  const url = `${nodes[0]?.clientUrl.replace('ws:', 'http:')}/v1/kv/name/deleted/swap?regions=global`;
  const responses = [];
  for (const user of ['u1', 'u2']) {
    const headers = { 'content-type': 'application/json', 'idempotency-key': user, connection: 'close' };
    const body = JSON.stringify({ newValue: user, oldValue: null });
    responses.push(await (await fetch(url, { method: 'POST', headers, body })).json());
  }
  return responses;
}

export async function recordGlobalCalls(fixture: string, version: Version): Promise<void> {
  mkdirSync(fixturePath(fixture));
  const [bin, { connect }] = [await binOfVersion(version), await librariesOf(version)];
  await withRegion({ ...globalRegion, bin, connect }, async (region) => {
    await runCli(bin, region, ['upgrade', 'finalize']);
    const db = await region.client();
    writeJson(fixture, 'claims.json', await claimTwice(region));
    await db.delete('name/deleted', global);
    await db.set('name/expiring', 'u3', { ...global, expiresAtMs: deadlineMs });
    await db.swap('name/kept', 'u4', null, global);
    await region.stop();
    pack(region, fixture);
  });
}
