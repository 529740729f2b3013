import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import { binOf, loadConnect, whyNoBuilds } from '../../support/harness/builds.ts';
import { fixturePath, runCli } from '../versions/folders.ts';
import { startRegion } from '../versions/regions.ts';
import { invalid, runMatrix } from './matrix.ts';
import { ways } from './ways.ts';

// Skipped where the release cannot be built, as in a shallow clone.
describe.skipIf(whyNoBuilds('0.3') !== null)(
  'version 0.3 (skipped without the git history)',
  { timeout: 300_000 },
  () => {
    const backup = join(fixturePath('format-9-schemas'), 'backup.jsonl');

    test('I21: a 0.3 client whose write violates a schema gets BAD_REQUEST and keeps its connection', async () => {
      const connectEarlier = await loadConnect('0.3');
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

    test('the 0.3 CLI restores the keys of a backup that has schemas', async () => {
      const region = await startRegion({ nodes: 1 });
      expect(await runCli(await binOf('0.3'), region, ['backup', 'restore', backup, '--as', 'new'])).toBe(
        'restored 2 keys\n',
      );
    });
  },
);
