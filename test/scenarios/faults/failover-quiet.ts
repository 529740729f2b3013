import type { Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { joined, report, spread, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

const writeMsMax = 800;
const quietHeartbeatMs = 500;
/** A shorter lease keeps its partition awake. */
const quietTtlMsMin = 10_000;
/** Longer than a partition without requests takes to fall quiet. */
const restMs = 1_600;

type Variant = (region: Region, context: ScenarioContext) => Promise<Report>;

/** Each has a freeze of its own, because one client's request would wake the partition for the others. */
const variants: Readonly<Record<string, Variant>> = {
  'write through a follower': (region, context) => timeWrites(region, 'a follower', context),
  'write through the leader': (region, context) => timeWrites(region, 'the leader', context),
  'leases of 10 s': (region, context) => keepLeases(region, quietTtlMsMin, context),
  'leases of 2 s': (region, context) => keepLeases(region, 2_000, context),
};

export const failoverQuiet: Scenario = {
  name: 'failover-quiet',
  summary: 'SIGSTOP of the leader of an idle region; a write completes through any node, and leases and locks survive',
  trials: 10,
  run: (context) =>
    withRegion({}, async (region) => {
      await region.finalized();
      const reports: Report[] = [];
      for (const [name, run] of Object.entries(variants))
        if (name.includes(context.only ?? '')) reports.push(await run(region, context));
      return joined(reports);
    }),
};

async function timeWrites(
  region: Region,
  through: 'a follower' | 'the leader',
  { trials, say }: ScenarioContext,
): Promise<Report> {
  const timesMs: number[] = [];
  const violations: string[] = [];
  for (let trial = 1; trial <= trials; trial++) {
    const leader = await region.leader();
    const db = await clientOf(region, through === 'the leader' ? leader : (region.others(leader)[0] as RegionNode));
    await untilQuiet(region);
    await whileFrozen(region, leader, async () => {
      const startMs = performance.now();
      const { outcome } = await db.set('key', `${trial}`, { blocking: false, timeoutMs: 10_000 });
      timesMs.push(performance.now() - startMs);
      if (outcome !== 'applied') violations.push(`trial ${trial}: the write through ${through} is ${outcome}`);
    });
    await db.close();
    say(`trial ${trial}: a write through ${through} took ${timesMs.at(-1)?.toFixed(0)} ms`);
  }
  return report(spread(`a write through ${through}`, timesMs, { max: writeMsMax }), violations);
}

/** A client of each node holds a lease with a key, and a lock. */
async function keepLeases(region: Region, ttlMs: number, { trials, short, say }: ScenarioContext): Promise<Report> {
  const violations: string[] = [];
  for (let trial = 1; trial <= trials; trial++) {
    const leader = await region.leader();
    const holders = await Promise.all(
      region.nodes.map(async (node) => {
        const db = await clientOf(region, node);
        const key = `${ttlMs}-${trial}-${node.name}`;
        const hold = await lock(db, key, { ttlMs });
        const lease = await db.lease(ttlMs, { key });
        await db.set(key, 'v', { lease: lease.id });
        return { db, key, lease, hold, role: node === leader ? 'the leader' : 'a follower' };
      }),
    );
    // A short lease must prevent the quiet, so there is no event to wait for.
    await (ttlMs < quietTtlMsMin ? pause(restMs) : untilQuiet(region));
    // The freeze begins anywhere between two renewals.
    if (short !== true) await pause((Math.random() * ttlMs) / 3);
    await whileFrozen(region, leader, async () => {
      await region.leader(region.others(leader));
      // The full variant outlasts every renewal that the frozen leader has committed.
      await Promise.all([...holders.map(({ lease }) => lease.renewed()), pause(short === true ? 0 : ttlMs)]);
      for (const { db, key, lease, hold, role } of holders) {
        const problem = `trial ${trial}: the client of ${role} has lost its`;
        if (!lease.held || (await db.get(key)).value !== 'v') violations.push(`${problem} lease of ${ttlMs} ms`);
        if (!hold.held || !(await hold.release())) violations.push(`${problem} lock of ${ttlMs} ms`);
        await lease.revoke();
      }
    });
    await Promise.all(holders.map(({ db }) => db.close()));
    say(`trial ${trial}: ${violations.length} leases and locks of ${ttlMs} ms lost so far`);
  }
  return report(
    [{ name: `lost leases and locks of ${ttlMs} ms`, value: violations.length, unit: 'count' }],
    violations,
  );
}

/** A client with the default settings, which connects to `node` first. */
function clientOf(region: Region, node: RegionNode): Promise<Client> {
  return region.client([node, ...region.others(node)]);
}

async function untilQuiet({ nodes }: Region): Promise<void> {
  await until('the region to fall quiet', async () => {
    const counts = await Promise.all(nodes.map((node) => node.metric('skerry_partitions_quiet')));
    return counts.every((count) => count === 1);
  });
  // The freeze begins anywhere between two heartbeats.
  await pause(Math.random() * quietHeartbeatMs);
}

async function whileFrozen(region: Region, leader: RegionNode, action: () => Promise<void>): Promise<void> {
  leader.pause();
  await action();
  leader.resume();
  await region.settled();
}
