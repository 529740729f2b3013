import { expect, onTestFinished, test } from 'vitest';
import { removeTestDirectory } from '../../support/directories.mjs';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { saveDirectory } from '../../support/harness/snapshots.ts';

const eventually = { timeout: 30_000, interval: 100 };

const run = async ({ clientUrl }: RegionNode, ...words: string[]): Promise<string> => {
  const { out, err } = await skerry(clientUrl, words);
  return `${out}${err}`.trim();
};

export function testOlderDisks(link: LinkKind): void {
  test.skipIf(link === 'nats' && !hasNatsServer)(
    `I40: a region that starts from older disks without a flag loses nothing, over ${link} links`,
    async () => {
      const cluster = await Cluster.start({ sizes: [1, 1], link });
      onTestFinished(async () => {
        await cluster.stop();
        cluster.remove();
      });
      const [first, second] = cluster.nodes as [RegionNode, RegionNode];
      await cluster.region(0).finalized();
      await run(first, 'counter', 'add', 'count', '1');
      await run(first, 'bounded', 'add', 'stock', '10');
      await run(first, 'kv', 'set', 'grant', 'yes');
      await cluster.level();
      await first.stop();
      const restoreSnapshot = saveDirectory(first, 'snapshot');
      const restoreCopy = saveDirectory(first, 'copy');
      first.start();
      await cluster.joined();
      await run(first, 'counter', 'add', 'count', '200');
      await run(first, 'bounded', 'take', 'stock', '4');
      await run(first, 'kv', 'del', 'grant');
      await cluster.level();

      await Promise.all([first.stop(), second.stop()]);
      restoreSnapshot();
      first.start();
      await cluster.region(0).ready();
      expect(await run(first, 'counter', 'add', 'count', '3')).toMatch(/^applied.*\t4$/m);
      second.start();
      await expect.poll(() => run(second, 'counter', 'get', 'count'), eventually).toBe('204');
      await expect
        .poll(() => run(first, 'status'), eventually)
        .toContain('started from older disks, and has recovered');
      await cluster.level();

      await Promise.all([first.stop(), second.stop()]);
      restoreCopy();
      first.start();
      await cluster.region(0).ready();
      expect(await run(first, 'status')).toContain('started from a copied data directory');
      expect(await run(first, 'bounded', 'take', 'stock', '1')).toMatch(/^refused[^]*withholds its share/);
      await first.stop();
      second.start();
      await cluster.region(1).ready();
      first.start();
      await expect.poll(async () => (await first.readiness('synced')).status, eventually).toBe(200);
      expect((await skerry(first.clientUrl, ['kv', 'get', 'grant'])).code).not.toBe(0);
      expect(await run(first, 'counter', 'get', 'count')).toBe('204');
      expect(await run(first, 'bounded', 'get', 'stock', '-o', 'json')).toContain('"total":"6"');
      expect(`${first.log}${second.log}`).not.toMatch(/another region|second region named/);
      expect(first.log).toContain('Region region-1 started from older disks');

      await first.stop();
      removeTestDirectory(first.dataFolder);
      first.start({ args: ['--bootstrap', first.name] });
      await expect.poll(() => run(first, 'status'), eventually).toContain('It has lost its shares of bounded counters');
    },
    120_000,
  );
}
