// The fixtures `*-global`: a node with the values, outcomes and sequence of global calls.
import { mkdirSync } from 'node:fs';
import { withRegion, type Region, type RegionOptions } from '../../support/harness/region.ts';
import { deadlineMs } from './expiry.ts';
import { fixturePath, pack, runCli, writeJson } from './folders.ts';
import { binOfVersion, librariesOf, type Version } from './service.ts';

const global = { regions: 'global' } as const;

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
