import { schemaKeys } from '@skerry/delivery-records';
import { partitionOf } from '@skerry/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { schemaPrefix } from '../../../packages/apps/node/src/callers/records.ts';
import { Skerry, type SkerryOptions } from '../../compat/lib/skerry.ts';
import { skerry } from '../../support/harness/in-process.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { until } from '../../support/harness/until.ts';
import { invalid, runMatrix, setSchema, sopsRule } from './matrix.ts';
import { password, ways } from './ways.ts';

async function start(options: SkerryOptions): Promise<Skerry> {
  const servers = await Skerry.start(options);
  onTestFinished(() => servers.stop());
  return servers;
}

test('I21: no API stores, quotes or logs a plaintext value for a key that a manifest requires to be encrypted, with or without a quorum', async () => {
  const servers = await start({ sizes: [2], settings: { auditPrefixes: ['app/'], logLevel: 'debug' } });
  await runMatrix(servers, { ways, rule: sopsRule, isOfPrefix: true });
  const logs = servers.cluster.nodes.map(({ log }) => log).join('');
  expect(logs).toMatch(/"audit":true.*app\/invalid\/healthy\/etcd-put/);
  expect(logs).not.toContain(password);
});

test.each([
  ['an operator', `${schemaPrefix}app`, false],
  ['a manifest', schemaKeys('app/').current, true],
])(
  'I21: a node that hosts no replica of the schema of %s still enforces it',
  { timeout: 120_000 },
  async (_source, key, isOfPrefix) => {
    const servers = await start({ sizes: [3], protocols: [], settings: { partitions: 3, replication: 2 } });
    const { nodes } = servers.region();
    const partition = partitionOf(key, 3);
    const node = await until('a node that does not host the schema', async () => {
      const statuses = await Promise.all(nodes.map((one) => one.status()));
      return nodes.find((_, at) => statuses[at]?.partitions[partition]?.role === 'elsewhere');
    });
    await runMatrix(servers, { node, isOfPrefix, ways: ways.filter(({ api }) => api !== 'etcd' && api !== 'consul') });
    expect(await servers.command(['schema', 'check'])).toMatch(/; 0 invalid/);
  },
);

test(
  'a violating value from a region that did not know the schema converges, and schema check lists it',
  { timeout: 120_000 },
  async () => {
    const { cluster } = await start({ sizes: [1, 1], protocols: [] });
    const nodes = cluster.nodes as [RegionNode, RegionNode];
    const [knowing, unaware] = nodes;
    for (const { clientUrl } of nodes)
      await expect
        .poll(async () => (await skerry(clientUrl, ['upgrade', 'status', '-o', 'json'])).out, { timeout: 20_000 })
        .toContain('"finalized"');
    await cluster.isolate(cluster.region(1));
    await setSchema(knowing);
    expect(await skerry(unaware.clientUrl, ['kv', 'set', 'app/late', invalid])).toMatchObject({ code: 0 });
    await cluster.heal();
    const out = 'app/late, line 1: /timeoutMs must be an integer (schema "app")\nchecked 1 value; 1 invalid\n';
    for (const { clientUrl } of nodes) {
      await expect
        .poll(() => skerry(clientUrl, ['schema', 'check']), { timeout: 30_000 })
        .toEqual({ code: 2, out, err: '' });
      expect(await skerry(clientUrl, ['kv', 'get', 'app/late'])).toMatchObject({ out: `${invalid}\n` });
      expect(await skerry(clientUrl, ['kv', 'set', 'app/late', invalid])).toMatchObject({ code: 2 });
    }
  },
);
