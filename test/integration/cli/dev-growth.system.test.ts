import { connect } from '@skerry/client';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { freeBasePort } from '../../lib/ports.ts';
import { runOn } from './dev-commands.ts';
import { DevProcess } from './dev-process.ts';

const partitions = 6;
const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
let dev: DevProcess;

beforeAll(async () => {
  const flags = ['--regions', '1', '--nodes', '2', '--replication', '2', '--partitions', `${partitions}`];
  const basePort = await freeBasePort();
  dev = new DevProcess(basePort, flags);
  await dev.ready();
  const db = await connect({ endpoints: [`ws://127.0.0.1:${basePort + 110}`] });
  await Promise.all(keys.map((key) => db.set(key, `of ${key}`)));
  await db.close();
});

afterAll(() => dev?.stop());

async function sharesOf(): Promise<Record<string, number>> {
  const { out } = await runOn(dev, 'member', 'ls', '-o', 'json');
  const members = JSON.parse(out) as { readonly node: string; readonly partitions?: readonly number[] }[];
  return Object.fromEntries(members.map(({ node, partitions: held }) => [node, held?.length ?? partitions]));
}

async function expectKeys(): Promise<void> {
  const { out } = await runOn(dev, 'kv', 'ls', 'k', '-o', 'json');
  for (const key of keys) expect(out).toContain(`of ${key}`);
}

describe('a dev cluster with --replication', { timeout: 120_000 }, () => {
  test.each(['for the first time', 'and again under the same name'])(
    'moves partitions to an added node, and back when that node is removed: %s',
    async () => {
      expect(await runOn(dev, 'chaos', 'add-node', 'region-1')).toEqual({
        code: 0,
        out: 'added region-1-3\n',
        err: '',
      });
      // Every node hosts partition 0. Each other partition has replicas on two of the three nodes.
      await vi.waitFor(
        async () => {
          const shares = await sharesOf();
          expect(shares['region-1-3']).toBeGreaterThan(1);
          expect(Object.values(shares).reduce((sum, share) => sum + share, 0)).toBe(3 + 2 * (partitions - 1));
        },
        { timeout: 60_000, interval: 200 },
      );
      await expectKeys();
      expect(await runOn(dev, 'chaos', 'remove-node', 'region-1-1')).toMatchObject({
        code: 2,
        err: "skerry: region-1-1 is one of the cluster's initial nodes; only added nodes can be removed\n",
      });
      expect(await runOn(dev, 'chaos', 'remove-node', 'region-1-3')).toMatchObject({
        code: 0,
        out: 'removed region-1-3\n',
      });
      expect(Object.keys(await sharesOf())).toEqual(['region-1-1', 'region-1-2']);
      expect(dev.nodes().map(({ name }) => name)).toEqual(['region-1-1', 'region-1-2']);
      await expectKeys();
    },
  );
});
