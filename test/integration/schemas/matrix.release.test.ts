import { join } from 'node:path';
import { partitionOf, schemaKeys } from '@skerry/protocol';
import { describe, expect, onTestFinished, test } from 'vitest';
import { schemaPrefix } from '../../../packages/server/src/access/records.ts';
import { Skerry } from '../../compat/lib/skerry.ts';
import { binOf, clientOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { until } from '../../faults/lib/until.ts';
import { skerry } from '../cli/in-process.ts';
import { fixturePath, runCli } from '../versions/folders.ts';
import { startRegion } from '../versions/regions.ts';
import { invalid, runMatrix } from './matrix.ts';
import { ways } from './ways.ts';

test.each([
  ['an operator', `${schemaPrefix}app`, false],
  ['a manifest', schemaKeys('app/').current, true],
])(
  'I21: a node that hosts no replica of the schema of %s still enforces it',
  { timeout: 120_000 },
  async (_source, key, isOfPrefix) => {
    const servers = await Skerry.start({ sizes: [4], protocols: [], settings: { partitions: 3, replication: 3 } });
    onTestFinished(() => servers.stop());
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

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.3') !== null)(
  'version 0.3 (skipped without the git history)',
  { timeout: 300_000 },
  () => {
    const backup = join(fixturePath('format-9-schemas'), 'backup.jsonl');

    test('I21: a 0.3 client whose write violates a schema gets BAD_REQUEST and keeps its connection', async () => {
      const connectEarlier = await clientOf('0.3');
      const servers = await Skerry.start({ sizes: [2], protocols: [] });
      onTestFinished(() => servers.stop());
      await runMatrix(servers, { connectEarlier, ways: ways.filter(({ api }) => api === 'client') });
      const db = await connectEarlier({ endpoints: [servers.region().nodes[0]?.clientUrl ?? ''], discover: false });
      onTestFinished(() => db.close());
      // A client that cannot decode a response closes its connection before it settles the call.
      const refusal = await db
        .set('app/again', invalid)
        .catch((error: unknown) => ({ error, connection: db.connection }));
      expect(refusal).toMatchObject({
        error: { code: 'BAD_REQUEST', definite: true },
        connection: { node: 'region-1-1' },
      });
    });

    test('0.3 nodes serve the history and restore commands of the current CLI, and refuse schemas', async () => {
      const region = await startRegion({ nodes: 1, bin: await binOf('0.3') });
      const run = (...words: string[]) => skerry(region.nodes[0]?.clientUrl ?? '', words);
      const db = await region.client();
      await until('history', async () => (await db.historyStatus()).enabled);
      for (const value of ['one', 'two']) await db.set('key', value);
      expect(await run('kv', 'history', 'key')).toMatchObject({ code: 0, out: expect.stringMatching(/two\n.*one\n$/) });
      expect(await run('kv', 'diff', 'key')).toMatchObject({ code: 0, out: expect.stringContaining('-one\n+two') });
      expect(await run('schema', 'ls')).toMatchObject({ code: 2, err: expect.stringContaining('UPGRADE_FIRST') });
      expect(await run('backup', 'restore', backup, '--mode', 'merge', '--other-cluster')).toMatchObject({
        code: 4,
        out: 'restored 2 keys\n',
        err: expect.stringMatching(/apply record.*UPGRADE_FIRST[^]*schema app.*UPGRADE_FIRST/),
      });
    });

    test('the 0.3 CLI restores the keys of a backup that has schemas', async () => {
      const region = await startRegion({ nodes: 1 });
      expect(await runCli(await binOf('0.3'), region, ['backup', 'restore', backup, '--as', 'new'])).toBe(
        'restored 2 keys\n',
      );
    });
  },
);
