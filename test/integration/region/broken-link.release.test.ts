import { execFile } from 'node:child_process';
import type { Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { Cluster } from '../../faults/lib/cluster.ts';
import { crossRegionChecks, formed } from '../../faults/lib/many-regions.ts';
import { hasNatsServer } from '../../faults/lib/nats-broker.ts';
import { RawCaller } from '../../faults/lib/raw-caller.ts';
import { skerryBin, type RegionNode } from '../../faults/lib/region-node.ts';
import { pause } from '../../faults/lib/until.ts';

const eventually = { timeout: 20_000, interval: 200 };
/** Longer than the silence after which a region counts as down. */
const settleMs = 4_000;
const settings = { timing: { tombstoneKeepMs: 500 } };

/** The state of a whole watch includes tombstones, which the client library hides. */
async function hasTombstone(node: RegionNode, key: string): Promise<boolean> {
  const { caller } = await RawCaller.connect(node.clientUrl);
  const whole = { prefixes: [], sync: false, seen: [] };
  const answer = await caller.ask({ operation: { kind: 'watch', key, prefix: false, cursor: '', whole } });
  caller.close();
  if (!('events' in answer)) throw new Error(`the watch returned ${JSON.stringify(answer)}`);
  return answer.events.length > 0;
}

/** Runs a command without a terminal, as a script does. */
function run(node: RegionNode, line: string, bin = skerryBin): Promise<{ code: unknown; out: string; err: string }> {
  return new Promise((resolve) => {
    const args = [bin, ...line.split(' '), '--endpoint', node.clientUrl];
    execFile(process.execPath, args, (error, out, err) => resolve({ code: error === null ? 0 : error.code, out, err }));
  });
}

describe.for(['direct', 'nats'] as const)('over the link %s', (link) => {
  // NATS needs a real nats-server.
  describe.skipIf(link === 'nats' && !hasNatsServer)(
    'with only the link between region-1 and region-3 broken (skipped without nats-server)',
    () => {
      let cluster: Cluster;
      let first: RegionNode;
      let third: RegionNode;
      let near: Client;
      let far: Client;

      beforeAll(async () => {
        cluster = await Cluster.start({ link, sizes: [1, 1, 1], settings });
        await formed(cluster, 3);
        [first, , third] = cluster.nodes as [RegionNode, RegionNode, RegionNode];
        near = await cluster.region(0).client([first], { failover: false });
        far = await cluster.region(2).client([third], { failover: false });
        await cluster.cut(cluster.region(0), cluster.region(2));
        await pause(settleMs);
      });

      afterAll(async () => {
        await cluster.stop();
        for (const region of cluster.regions) region.requireNoCrash();
        cluster.remove();
      });

      test('the CLI, the client, the HTTP API and the metrics report region-3 as indirect', async () => {
        expect((await run(first, 'region ls')).out).toMatch(/^region-3 +up \(indirect\) .* region-2$/m);
        const expected = [
          { region: 'region-1', state: 'self' },
          { region: 'region-2', state: 'up' },
          { region: 'region-3', state: 'up', indirect: { via: ['region-2'] } },
        ];
        expect(await near.regions()).toMatchObject(expected);
        const response = await fetch(new URL('/v1/regions', first.clientUrl.replace(/^ws/, 'http')));
        expect(await response.json()).toMatchObject({ regions: expected });
        const isIndirect = (name: string) => first.metric('skerry_region_indirect', `remote_region="${name}"`);
        expect([await isIndirect('region-2'), await isIndirect('region-3')]).toEqual([0, 1]);
      });

      // Skipped where the release cannot be built, as in a shallow clone.
      test.skipIf(whyNoBuilds('0.4') !== null)(
        'the CLI of 0.4 shows region-3 as up (skipped without the git history)',
        async () => {
          const bin = await binOf('0.4');
          const [list, status] = [await run(first, 'region ls', bin), await run(first, 'status -o json', bin)];
          expect(list).toMatchObject({ code: 0, out: expect.stringMatching(/^region-3 +up +1 /m) });
          expect(status.code).toBe(0);
          expect(JSON.parse(status.out)).toMatchObject([
            { status: { regions: [{}, {}, { region: 'region-3', state: 'up' }] } },
          ]);
          expect(await run(first, 'status', bin)).toMatchObject({ code: 0, out: expect.stringContaining('leader') });
        },
      );

      test('a write that waits for all regions succeeds from both region-1 and region-3', async () => {
        const options = { regions: 'all', blocking: false, timeoutMs: eventually.timeout } as const;
        const expected = { valid: true, replicatedTo: ['region-1', 'region-2', 'region-3'] };
        expect(await near.set('from-first', 'value', options)).toMatchObject(expected);
        expect(await far.set('from-third', 'value', options)).toMatchObject(expected);
        expect([(await far.get('from-first')).value, (await near.get('from-third')).value]).toEqual(['value', 'value']);
      });

      test('a rollout from region-1 includes region-3', async () => {
        await expect(crossRegionChecks.rollout(cluster)).resolves.toBeUndefined();
      });

      test('region evict says that region-3 is alive, and leaves its locks held', async () => {
        const signal = AbortSignal.timeout(60_000);
        const holds = [await lock(far, 'local', { signal }), await lock(far, 'global', { scope: 'global', signal })];
        const holder = async (): Promise<unknown> => (await near.get('skerry/lock/local')).value;
        await expect.poll(holder, eventually).not.toBeNull();

        const { code, err } = await run(first, 'region evict region-3');
        expect(err).toContain('region-3 is alive, and reachable through region-2');
        expect(err).toContain('skerry/lock/local');
        expect(code).toBe(2);
        expect(await holder()).not.toBeNull();
        expect(await lock(near, 'global', { scope: 'global', wait: false, signal })).toBeNull();
        for (const hold of holds) expect(await hold.release()).toBe(true);
      });

      test('region-1 and region-3 trim their logs, collect tombstones and have no unconfirmed writes', async () => {
        const ends = [
          { node: first, db: near, other: 'region-3' },
          { node: third, db: far, other: 'region-1' },
        ];
        const retained = (): Promise<object[]> =>
          Promise.all(
            ends.map(async ({ node, other }) => ({
              log: (await node.metric('skerry_region_log_bytes')) > 0,
              tombstone: await hasTombstone(node, `gone/${other}`),
              unconfirmed: (await node.metric('skerry_region_unconfirmed_writes', `remote_region="${other}"`)) !== 0,
            })),
          );
        const atBothEnds = (is: boolean): object[] => ends.map(() => ({ log: is, tombstone: is, unconfirmed: is }));

        // Without the relay, both ends must retain everything. This shows that the probes can see it.
        const relay = cluster.region(1).nodes[0] as RegionNode;
        await relay.cutRegions(['region-3']);
        try {
          for (const { db, other } of ends) {
            await db.set(`gone/${other}`, 'value');
            await db.delete(`gone/${other}`);
          }
          await pause(settleMs);
          expect(await retained()).toEqual(atBothEnds(true));
        } finally {
          await relay.healRegions(['region-3']);
        }
        await expect.poll(retained, eventually).toEqual(atBothEnds(false));
      });

      test('region-3 is direct again once the link works', async () => {
        await cluster.heal();
        const states = async (): Promise<unknown[]> =>
          (await near.regions()).map(({ state, indirect }) => indirect ?? state);
        await expect.poll(states, eventually).toEqual(['self', 'up', 'up']);
      });
    },
  );
});
