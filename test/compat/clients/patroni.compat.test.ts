import { expect } from 'vitest';
import { compatTest, onBothServers } from '../lib/scenario.ts';
import { leaderTtlSeconds, PatroniMember } from './patroni-member.ts';

const client = { client: 'Patroni', needs: ['patroni', 'postgres'] };

for (const protocol of ['etcd', 'consul'] as const) {
  const failover = { ...client, scenario: `fails over when the primary crashes (${protocol} API)` };
  onBothServers(protocol, failover, async (sandbox, { endpoints }) => {
    const first = await PatroniMember.start(sandbox, { name: 'first', protocol, endpoints });
    await first.becomesPrimary();
    const second = await PatroniMember.start(sandbox, { name: 'second', protocol, endpoints: endpoints.toReversed() });
    await first.createTable('before_failover');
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
    const skerry = await sandbox.skerry({ sizes: [1, 1], protocols: [protocol] });
    const prefix = protocol === 'etcd' ? '/service/pg/' : 'service/pg/';
    await skerry.command(['lock-region', 'set', prefix, 'region-1']);
    await skerry.command(['lock-region', 'set', `${prefix}members/`, 'any']);
    await skerry.cluster.level();
    const home = await PatroniMember.start(sandbox, {
      name: 'home',
      protocol,
      endpoints: skerry.endpoints(protocol, 0),
    });
    await home.becomesPrimary();
    const remote = await PatroniMember.start(sandbox, {
      name: 'remote',
      protocol,
      endpoints: skerry.endpoints(protocol, 1),
    });
    await home.createTable('before_cut');
    await remote.hasTable('before_cut');

    // A cut alone proves little, because region 2 keeps seeing the leader key. So the key is released before the cut,
    // and both members then compete for it, each in its own region.
    await home.stop();
    await skerry.cluster.level();
    await skerry.cluster.cut(skerry.region(0), skerry.region(1));
    home.restart();
    await home.becomesPrimary();
    await home.createTable('during_cut');
    const refusals = (): number =>
      remote.log.match(/failing to obtain lock|Error communicating with DCS/g)?.length ?? 0;
    const refusalsBefore = refusals();
    await remote.until('to try for the leader key twice more', async () => {
      expect(await remote.isWritable()).toBe(false);
      return refusals() >= refusalsBefore + 2;
    });

    await skerry.cluster.heal();
    await remote.hasTable('during_cut');
    expect(remote.log).not.toContain('promoted self');
    expect([await home.isWritable(), await remote.isWritable()]).toEqual([true, false]);
  });
}
