import { expect } from 'vitest';
import { compatTest, onBothServers, type Sandbox } from '../lib/scenario.ts';
import type { Protocol } from '../lib/servers.ts';
import { leaderTtlSeconds, PatroniMember } from './patroni-member.ts';

const client = { client: 'Patroni', needs: ['patroni', 'postgres'] };

/** Patroni logs one of these when it has tried to take the leader key and was refused. */
const refusedLock = /failing to obtain lock|Error communicating with DCS/g;

for (const protocol of ['etcd', 'consul'] as const) {
  const failover = { ...client, scenario: `fails over when the primary crashes (${protocol} API)` };
  onBothServers(protocol, failover, async (sandbox, { endpoints }) => {
    const first = await PatroniMember.start(sandbox, { name: 'first', protocol, endpoints });
    await first.becomesPrimary();
    const second = await PatroniMember.start(sandbox, { name: 'second', protocol, endpoints: endpoints.toReversed() });
    await first.createTable('before_failover');
    await second.becomesReplica();
    await second.hasTable('before_failover');
    expect(await second.isWritable()).toBe(false);

    const crashMs = performance.now();
    await first.crash();
    await second.becomesPrimary();
    const seconds = (performance.now() - crashMs) / 1_000;
    // Patroni gives Consul half of its TTL, and relies on the session lasting twice as long.
    expect(seconds).toBeGreaterThan(leaderTtlSeconds * 0.6);
    sandbox.report(`${Math.round(seconds)} s`);
    await second.hasTable('before_failover');
    await second.createTable('after_failover');
  });

  const cut = { ...client, scenario: `has one primary while regions are cut apart (${protocol} API)` };
  compatTest(cut, 'skerry', async (sandbox) => {
    const { home, remote, heal, moveLockRegion } = await competeAcrossCut(sandbox, protocol, 'region-1');
    await home.createTable('during_cut');
    const refusals = (): number => remote.log.match(refusedLock)?.length ?? 0;
    const refusalsBefore = refusals();
    await remote.until('to try for the leader key twice more', async () => {
      expect(await remote.isWritable()).toBe(false);
      return refusals() >= refusalsBefore + 2;
    });

    await heal();
    await remote.hasTable('during_cut');
    expect(remote.log).not.toContain('promoted self');
    expect([await home.isWritable(), await remote.isWritable()]).toEqual([true, false]);

    // Only an operator can move the primary to the other region.
    await home.stop();
    await moveLockRegion();
    await remote.becomesPrimary();
  });
}

// This control shows that the lock region, and nothing else in the test above, prevents the second primary.
compatTest(
  { ...client, scenario: 'has two primaries under the lock region "any" (control)' },
  'skerry',
  async (sandbox) => {
    const { home, remote } = await competeAcrossCut(sandbox, 'etcd', 'any');
    await remote.becomesPrimary();
    expect(await home.isWritable()).toBe(true);
  },
);

interface CutCluster {
  readonly home: PatroniMember;
  readonly remote: PatroniMember;
  readonly heal: () => Promise<void>;
  readonly moveLockRegion: () => Promise<unknown>;
}

/**
 * Starts a primary in region 1 and a replica in region 2, cuts the regions apart, and waits until region 1 has a primary again.
 * The leader key is released just before the cut. Otherwise region 2 would keep seeing it, and its member would never compete.
 */
async function competeAcrossCut(sandbox: Sandbox, protocol: Protocol, lockRegion: string): Promise<CutCluster> {
  const skerry = await sandbox.skerry({ sizes: [1, 1], protocols: [protocol] });
  const prefix = protocol === 'etcd' ? '/service/pg/' : 'service/pg/';
  await skerry.command(['lock-region', 'set', prefix, lockRegion]);
  await skerry.command(['lock-region', 'set', `${prefix}members/`, 'any']);
  const home = await PatroniMember.start(sandbox, { name: 'home', protocol, endpoints: skerry.endpoints(protocol, 0) });
  await home.becomesPrimary();
  await home.createTable('before_cut');
  const remote = await PatroniMember.start(sandbox, {
    name: 'remote',
    protocol,
    endpoints: skerry.endpoints(protocol, 1),
  });
  await remote.becomesReplica();
  await remote.hasTable('before_cut');

  remote.signal('SIGSTOP');
  await home.stop();
  await skerry.cluster.level();
  await skerry.cluster.cut(skerry.region(0), skerry.region(1));
  for (const member of [home, remote]) member.cut();
  remote.signal('SIGCONT');
  home.restart();
  await home.becomesPrimary();

  const heal = (): Promise<void> => {
    for (const member of [home, remote]) member.heal();
    return skerry.cluster.heal();
  };
  return { home, remote, heal, moveLockRegion: () => skerry.command(['lock-region', 'set', prefix, 'region-2']) };
}
