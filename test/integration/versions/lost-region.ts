// The fixture `release-VERSION-discarded`: a region that has discarded its part of a transaction, because the other part was lost.
import { randomBytes } from 'node:crypto';
import { onTestFinished } from 'vitest';
import { k1, k2, partitionCount } from '../../../packages/store/replica/src/testing/spanning.ts';
import { binOf, loadConnect, type Release } from '../../support/harness/builds.ts';
import type { RegionOptions } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { Line } from '../../support/line.ts';
import { pack, runCli, writeJson } from './folders.ts';
import { startRegion } from './regions.ts';

export const survivingRegion: RegionOptions = {
  name: 'region-2',
  nodes: 1,
  settings: { partitions: partitionCount, journalFileBytes: 65_536 },
};

/** The key whose part of the transaction arrived. */
export const discarded = { key: k1, partition: 1 };

/** The tokens of a session in the lost region, before and after that transaction. */
export type Sessions = Readonly<Record<'before' | 'after', string>>;

/** Kills region-1 when the small part of its transaction has crossed a slow link, and the large part has not. */
export async function recordLostRegion(fixture: string, release: Release): Promise<void> {
  const [bin, connect] = [await binOf(release), await loadConnect(release)];
  // The data keeps these addresses, so they are outside the range from which other tests take their ports.
  const ports = [1, 2].map((region) => [0, 1, 2].map((use) => 10_700 + 10 * region + use));
  const lines = await Promise.all(ports.map(([, peer]) => Line.to(`ws://127.0.0.1:${peer}`, { mbitPerSecond: 1 })));
  for (const line of lines) onTestFinished(() => line.close());
  const urlOf = (index: number): string => `ws://127.0.0.1:${lines[index]?.port}`;
  const start = (own: number, other: number) =>
    startRegion({
      name: `region-${own + 1}`,
      nodes: 1,
      bin,
      connect,
      ports: ports[own] ?? [],
      advertise: (_, { clientUrl }) => ({ clientUrl, peerUrl: urlOf(own) }),
      settings: { ...survivingRegion.settings, regions: [{ region: `region-${other + 1}`, urls: [urlOf(other)] }] },
    });
  const [lost, survivor] = await Promise.all([start(0, 1), start(1, 0)]);
  await until('the cluster version', async () => (await survivor.nodes[0]?.status())?.upgrade?.state === 'finalized');

  const db = await lost.client(lost.nodes, { failover: false });
  await db.txn({ then: [k1, k2].map((key) => ({ set: key, value: 'old' })) }, { regions: 'all' });
  const before = db.token();
  const passedBytes = (): number => lines.reduce((sum, { passed }) => sum + passed.there + passed.back, 0);
  const startBytes = passedBytes();
  await db.txn({
    then: [
      { set: k1, value: 'new' },
      { set: k2, value: randomBytes(500_000) },
    ],
  });
  const after = db.token();
  await until('a part of the large value', () => passedBytes() > startBytes + 150_000);
  await lost.nodes[0]?.kill();

  for (const line of ['region evict region-1 --yes --force', 'region remove region-1'])
    await runCli(bin, survivor, line.split(' '));
  const reader = await survivor.client();
  await until('the ledger entry', async () => (await reader.conflicts(k1)).entries.length > 0, 90_000);
  await survivor.nodes[0]?.stop();
  pack(survivor, fixture);
  writeJson(fixture, 'recorded.json', { before, after } satisfies Sessions);
}
