import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { freePorts } from '../../support/ports.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest, onBothServers, type Sandbox } from '../lib/scenario.ts';

const client = { client: 'CoreDNS', needs: ['coredns', 'etcdctl'] };

/** Serves the zone `test` from the keys under `/skydns/test/`. CoreDNS has no cache here, so each query reads the store. */
async function startCoreDns(sandbox: Sandbox, endpoints: readonly string[]): Promise<Resolver> {
  const [port] = await freePorts(1);
  const urls = endpoints.map((endpoint) => `http://${endpoint}`).join(' ');
  writeFileSync(
    join(sandbox.directory, 'Corefile'),
    `test:${port} {\n bind 127.0.0.1\n etcd {\n  endpoint ${urls}\n }\n}\n`,
  );
  await sandbox.start([programPath('coredns')]).prints('CoreDNS-');
  // CoreDNS gives up on the store after 5 seconds. The resolver waits longer, and never retries.
  const resolver = new Resolver({ timeout: 20_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  return resolver;
}

function etcdctl(sandbox: Sandbox, endpoints: readonly string[], args: readonly string[]): Promise<string> {
  return sandbox.run([programPath('etcdctl'), `--endpoints=${endpoints.join(',')}`, ...args]);
}

onBothServers('etcd', { ...client, scenario: 'resolves records as they change' }, async (sandbox, { endpoints }) => {
  const dns = await startCoreDns(sandbox, endpoints);
  await etcdctl(sandbox, endpoints, ['put', '/skydns/test/db/a', '{"host":"192.0.2.1"}']);
  expect(await dns.resolve4('db.test')).toEqual(['192.0.2.1']);
  await etcdctl(sandbox, endpoints, ['put', '/skydns/test/db/b', '{"host":"192.0.2.2"}']);
  expect(await dns.resolve4('db.test')).toEqual(['192.0.2.1', '192.0.2.2']);
  await etcdctl(sandbox, endpoints, ['del', '--prefix', '/skydns/test/db/']);
  await expect(dns.resolve4('db.test')).rejects.toMatchObject({ code: 'ENOTFOUND' });
});

for (const role of ['leader', 'follower']) {
  compatTest({ ...client, scenario: `keeps resolving without a quorum, from a ${role}` }, 'skerry', async (sandbox) => {
    const skerry = await sandbox.skerry({
      protocols: ['etcd'],
      settings: { staleReadPrefixes: ['/skydns/test/stale/'] },
    });
    const region = skerry.region();
    const endpoints = skerry.endpoints('etcd');
    for (const zone of ['stale', 'strict'])
      await etcdctl(sandbox, endpoints, ['put', `/skydns/test/${zone}/db`, '{"host":"192.0.2.1"}']);
    const dns = await startCoreDns(sandbox, endpoints);
    expect(await dns.resolve4('db.strict.test')).toEqual(['192.0.2.1']);
    await region.settled();

    const leader = await region.leader();
    const followers = region.others(leader);
    const victims = role === 'leader' ? followers : [leader, ...followers.slice(1)];
    await Promise.all(victims.map((node) => node.kill()));
    // The first query arrives before the survivor has noticed the loss, and the last one afterwards.
    expect(await dns.resolve4('db.stale.test')).toEqual(['192.0.2.1']);
    await expect(dns.resolve4('db.strict.test')).rejects.toMatchObject({
      code: expect.stringMatching(/ESERVFAIL|ETIMEOUT/),
    });
    expect(await dns.resolve4('db.stale.test')).toEqual(['192.0.2.1']);
  });
}
