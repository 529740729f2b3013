import { expect, onTestFinished, test } from 'vitest';
import { Skerry } from '../../compat/lib/skerry.ts';
import { runMatrix } from './matrix.ts';
import { ways } from './ways.ts';

test('I21: no API stores a value that violates the schema of an operator, with a quorum, without one, or after a restart without one', async () => {
  const servers = await Skerry.start({ sizes: [2] });
  onTestFinished(() => servers.stop());
  await runMatrix(servers, { ways });
  expect(await servers.command(['schema', 'check'])).toMatch(/^checked \d+ values; 0 invalid/);
});
