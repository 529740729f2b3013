import { describe, expect, test } from 'vitest';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { Region } from '../../faults/lib/region.ts';
import { unpack } from './folders.ts';
import { cleanedUp, filesOf, startRegion } from './regions.ts';

/** Checks that the node is refused and its files are unchanged, and resolves to the features that were named. */
async function refusalOf(node: RegionNode): Promise<string[]> {
  const before = filesOf(node);
  expect(await node.downgrade()).toBe(1);
  expect(filesOf(node)).toEqual(before);
  expect(node.log).toContain('Nothing was changed');
  return node.log.match(/(?<=^ {2})\w+(?=: )/gm) ?? [];
}

describe('server --downgrade', { timeout: 120_000 }, () => {
  test('names every feature that 0.2 cannot read', async () => {
    const region = cleanedUp(await Region.plan({ nodes: 1, folder: unpack('format-9-front-ends') }));
    expect(await refusalOf(region.node('n1'))).toEqual(['flags', 'lockRegions', 'revisions']);
  });

  test('finds an idempotency key that only the journal of a killed node has', async () => {
    const region = await startRegion({ nodes: 1, settings: { history: false } });
    const node = region.node('n1');
    const url = `${node.clientUrl.replace('ws:', 'http:')}/v1/kv/k`;
    expect((await fetch(url, { method: 'PUT', body: 'v', headers: { 'Idempotency-Key': 'once' } })).ok).toBe(true);
    await node.kill();
    expect(await refusalOf(node)).toEqual(['idempotency']);
    node.start();
    await region.ready();
    expect((await (await region.client()).get('k')).value).toBe('v');
  });
});
