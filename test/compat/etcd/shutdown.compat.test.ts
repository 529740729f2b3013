import { expect } from 'vitest';
import { outputOf } from '../../support/harness/program.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest, type Sandbox } from '../lib/scenario.ts';

const row = { client: 'etcd Go client', needs: ['etcd-writers'] };

/** Runs `stop` while 16 writers put keys, and expects that no put fails. */
async function underLoad(sandbox: Sandbox, endpoints: readonly string[], stop: () => Promise<void>): Promise<void> {
  const writers = sandbox.start([programPath('etcd-writers'), ...endpoints]);
  const untilProgress = async (): Promise<void> => {
    const { length } = writers.stderr;
    await writers.until('more puts', () => writers.stderr.length > length + 2 * 'progress'.length);
  };
  await untilProgress();
  await stop();
  await untilProgress();
  writers.signal('SIGINT');
  const { puts, failures } = JSON.parse(await outputOf(writers)) as { puts: number; failures: object };
  sandbox.report(`${puts} puts`);
  expect(failures).toEqual({});
}

for (const role of ['leader', 'follower'] as const)
  compatTest({ ...row, scenario: `loses no put when the ${role} gets SIGTERM` }, 'skerry', async (sandbox) => {
    const skerry = await sandbox.skerry({ protocols: ['etcd'] });
    const leader = await skerry.region().leader();
    const [follower = leader] = skerry.region().others(leader);
    const endpoints = [leader, follower].map((node) => skerry.endpointOf('etcd', node));
    await underLoad(sandbox, endpoints, async () => expect(await { leader, follower }[role].stop()).toBe(0));
  });
