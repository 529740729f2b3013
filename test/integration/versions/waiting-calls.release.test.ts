import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { Cluster } from '../../faults/lib/cluster.ts';
import { hasNatsServer } from '../../faults/lib/nats-broker.ts';
import { skerry } from '../cli/in-process.ts';

const both = ['region-1', 'region-2'];

for (const link of ['direct', 'nats'] as const) {
  // Skipped where the release cannot be built, as in a shallow clone, or where nats-server is missing.
  describe.skipIf(whyNoBuilds('0.2') !== null || (link === 'nats' && !hasNatsServer))(
    `over ${link} links (skipped without the git history or the link's server)`,
    () => {
      let cluster: Cluster;
      beforeAll(async () => {
        const bin = await binOf('0.2');
        const ofRegion = (name: string): { bin?: string } => (name === 'region-2' ? { bin } : {});
        cluster = await Cluster.start({ sizes: [1, 1], link, settings: { partitions: 2 }, ofRegion });
      }, 300_000);
      afterAll(async () => {
        await cluster.stop();
        cluster.remove();
      });

      test('a region of 0.2 counts for writes once it has them, and not for reads', async () => {
        const [current, old] = [cluster.region(0), cluster.region(1)];
        const [db, far] = [await current.client(), await old.client()];
        expect(await db.set('k', 'v', { regions: 'all' })).toMatchObject({ valid: true, replicatedTo: both });
        expect((await far.get('k')).value).toBe('v');
        await expect(db.get('k', { regions: 'all' })).rejects.toMatchObject({ code: 'UPGRADE_FIRST' });
        await cluster.cut(current, old);
        const late = await db.set('k', 'w', { regions: 'all', blocking: false, timeoutMs: 700 });
        expect(late.valid).toBe(false);
        await db.set('k', 'x');
        await cluster.heal();
        expect(await db.replicated({ regions: 'all' })).toMatchObject({ valid: true, replicatedTo: both });
        expect((await far.get('k')).value).toBe('x');
      });

      test('a node of 0.2 never turns a call with regions into a plain write', async () => {
        const old = cluster.region(1);
        const endpoint = old.nodes[0]?.clientUrl ?? '';
        const [db, byDefault] = [await old.client(), await old.client(old.nodes, { regions: 'majority' })];
        const refusal = { code: 'UPGRADE_FIRST', definite: true };
        await expect(db.set('refused', 'v', { regions: 2 })).rejects.toMatchObject(refusal);
        await expect(byDefault.set('refused', 'v')).rejects.toMatchObject(refusal);
        await expect(db.replicated()).rejects.toMatchObject(refusal);
        const url = `${endpoint.replace('ws', 'http')}/v1/kv/refused?regions=majority`;
        expect((await fetch(url, { method: 'PUT', body: 'v' })).status).toBe(400);
        for (const line of ['kv set refused v --wait-regions majority', 'region sync']) {
          const { code, err } = await skerry(endpoint, line.split(' '));
          expect([code, err]).toEqual([1, expect.stringContaining('requires version 0.3')]);
        }
        expect((await db.get('refused')).value).toBeNull();
      });
    },
  );
}
