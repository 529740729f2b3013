import { expect, onTestFinished, test } from 'vitest';
import { Skerry, type SkerryOptions } from '../../compat/lib/skerry.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { skerry } from '../cli/in-process.ts';
import { encryptionRules, invalid, runMatrix, setSchema, type MatrixOptions } from './matrix.ts';
import { password, ways } from './ways.ts';

async function start(options: SkerryOptions): Promise<Skerry> {
  const servers = await Skerry.start(options);
  onTestFinished(() => servers.stop());
  return servers;
}

test.each([
  ['an operator', false],
  ['a manifest', true],
])(
  'I21: no API stores a value that violates the schema of %s, with a quorum, without one, or after a restart without one',
  { tags: 'slow', timeout: 120_000 },
  async (_, isOfPrefix) => {
    const servers = await start({ sizes: [2] });
    await runMatrix(servers, { ways, isOfPrefix });
    expect(await servers.command(['schema', 'check'])).toMatch(/^checked \d+ values; 0 invalid/);
  },
);

async function expectOnlyEncrypted(nodes: number, options: Omit<MatrixOptions, 'ways'>): Promise<void> {
  const servers = await start({ sizes: [nodes], settings: { auditPrefixes: ['app/'], logLevel: 'debug' } });
  await runMatrix(servers, { ways, ...options });
  const logs = servers.cluster.nodes.map(({ log }) => log).join('');
  expect(logs).toMatch(/"audit":true.*app\/invalid\/healthy\/etcd-put/);
  expect(logs).not.toContain(password);
}

test(
  'I21: no API stores, quotes or logs a plaintext value for a key whose schema requires the format sops',
  { timeout: 60_000 },
  () => expectOnlyEncrypted(1, { rule: encryptionRules.sops, isHealthyOnly: true }),
);

test.each([
  ['age', 'an operator', false],
  ['sops', 'a manifest', true],
] as const)(
  'I21: no API stores, quotes or logs a plain value under the format %s of %s, with or without a quorum',
  { tags: 'slow', timeout: 120_000 },
  (format, _, isOfPrefix) => expectOnlyEncrypted(2, { rule: encryptionRules[format], isOfPrefix }),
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
