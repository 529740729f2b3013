import { expect, onTestFinished, test } from 'vitest';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';

test('an agent logs a refused token as a refusal, and not as a loss of contact', async () => {
  const settings = { SKERRY_BOOTSTRAP_TOKEN: 'the-token-to-begin-with' };
  const dev = new DevProcess(await freeBasePort(), ['--nodes', '1', '--regions', '1'], settings);
  onTestFinished(() => dev.stop());
  dev.commandEnv = { SKERRY_ACCESS_TOKEN: settings.SKERRY_BOOTSTRAP_TOKEN };
  await dev.ready();
  const env = { SKERRY_ENDPOINTS: dev.nodes()[0]?.client ?? '', SKERRY_ACCESS_TOKEN: 'a-token-that-was-revoked' };
  const agent = killedAtEnd(startAgent(['--prefix', 'shop/', '--dir', 'files'], { cwd: temporaryDirectory(), env }));
  await agent.prints('the files stay as they are');
  expect(agent.stdout).toContain('Skerry refuses this agent; the files stay as they are');
});
