/* The CLI's own conditions, and what it says about those of applications (I38). */
import { expect, test } from 'vitest';
import { restore } from '../../../packages/apps/cli/src/commands/backup/restore.ts';
import { explainConditions } from '../../../packages/apps/cli/src/commands/region/warnings.ts';
import { backupOf } from '../../../packages/apps/cli/src/testing/backups.ts';
import { startCli } from '../../../packages/apps/cli/src/testing/test-cli.ts';
import { testTerminal } from '../../../packages/apps/cli/src/testing/test-terminal.ts';

test('history 13: a restore and `kv del` work in a cut-off region', async () => {
  const cli = await startCli({ nodes: [1, 1] });
  cli.cluster.cutReplication('region-1');
  await cli.cluster.advance(6_000);
  // A restore creates a value with flags by a transaction, and any other by a swap.
  const lines = [
    { key: 'flagged', value: 'v', flags: '42', version: '1' },
    { key: 'plain', value: 'v', version: '1' },
  ];
  const terminal = testTerminal({ input: backupOf(lines) });
  const call = { blocking: false, timeoutMs: 2_000, consistent: true, signal: terminal.interrupted } as const;
  const options = { mode: 'merge', prefix: '', isNew: false, keys: lines.length, call } as const;
  await restore({ name: 'the backup', bytes: () => terminal.input() }, await cli.invocation(terminal), options);
  expect(await cli.entries()).toMatchObject([{ key: 'flagged', flags: '42' }, { key: 'plain' }]);
  expect(await cli.line('kv del plain --timeout 2s')).toMatchObject({ code: 0 });
  expect(await cli.keys()).toEqual(['flagged']);
});

test('the notice of `region add` says what a second region changes, and that both must be up', async () => {
  const [cli, terminal] = [await startCli({ nodes: [1, 1] }), testTerminal()];
  await explainConditions(await cli.invocation(terminal));
  expect(terminal.errors()).toMatch(/SCOPE_REQUIRED.*\nWarning: only region-1 and region-2 vote/);
});
