import { describe, expect, test } from 'vitest';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { Region } from '../../faults/lib/region.ts';
import { unpack } from './folders.ts';
import { cleanedUp, filesOf, startRegion } from './regions.ts';

/** Checks the exit code and that the files are unchanged, and resolves to the features that 0.2 cannot read. */
async function obstaclesOf(node: RegionNode, code = 0): Promise<string[]> {
  const before = filesOf(node);
  expect(await node.downgrade()).toBe(code);
  expect(filesOf(node)).toEqual(before);
  expect(node.log).toContain(code === 0 ? 'is ready for version 0.4 or 0.3 and' : 'the cluster version of');
  return node.log.match(/(?<=^ {2})\w+(?=: )/gm) ?? [];
}

describe('server --downgrade', { timeout: 120_000 }, () => {
  test('names every feature that 0.2 cannot read', async () => {
    const region = cleanedUp(await Region.plan({ nodes: 1, folder: unpack('format-9-front-ends') }));
    expect(await obstaclesOf(region.node('n1'))).toEqual(['flags', 'lockRegions', 'revisions']);
  });

  test('accepts a data directory of cluster version 0.4 unchanged, and reports that versions before 0.4 cannot open it', async () => {
    const region = cleanedUp(await Region.plan({ nodes: 1, folder: unpack('release-0.4-access') }));
    const node = region.node('n1');
    node.start({ args: ['--partitions', '1'] });
    await region.ready();
    await node.kill();
    const before = filesOf(node);
    expect([await node.downgrade(), filesOf(node)]).toEqual([0, before]);
    expect(node.log).toContain('is ready for version 0.4 and needed no conversion. Earlier versions cannot open it');
  });

  test('refuses a finalized directory', async () => {
    const region = cleanedUp(await Region.plan({ nodes: 1, folder: unpack('format-9-front-ends') }));
    const node = region.node('n1');
    node.start({ args: ['--partitions', '1'] });
    await region.ready();
    await node.order('/admin/upgrade', { finalize: true });
    await node.kill();
    expect(await obstaclesOf(node, 1)).toEqual([]);
  });

  test('finds an idempotency key that only the journal of a killed node has', { tags: 'slow' }, async () => {
    const region = await startRegion({ nodes: 1, settings: { history: false, clusterVersion: '0.3' } });
    const node = region.node('n1');
    const url = `${node.clientUrl.replace('ws:', 'http:')}/v1/kv/k`;
    expect((await fetch(url, { method: 'PUT', body: 'v', headers: { 'Idempotency-Key': 'once' } })).ok).toBe(true);
    await node.kill();
    expect(await obstaclesOf(node)).toEqual(['idempotency']);
    node.start();
    await region.ready();
    expect((await (await region.client()).get('k')).value).toBe('v');
  });
});
