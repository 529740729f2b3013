import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import type { ConfigProblem } from '@skerry/config';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { binOf, whyNoBuilds } from '../../support/harness/builds.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import { twoClusters } from './two-clusters.ts';
import { bind, Host, patience } from './whole-versions.ts';

test('a binding reports another cluster while it runs, and follows it with a report after a restart', async () => {
  const { endpoint, switchTo } = await twoClusters();
  const open = async (): Promise<Client> => {
    const db = await connect({ endpoints: [endpoint] });
    onTestFinished(() => db.close());
    return db;
  };
  const options = { prefix: 'shop/', cache: join(temporaryDirectory(), 'cache') };
  const running = await bind(await open(), options);
  await switchTo('test');
  await expect.poll(() => running.problem?.code, patience).toBe('WRONG_CLUSTER');
  await switchTo('prod');
  await expect.poll(() => running.problem, patience).toBeNull();
  await running.close();

  await switchTo('test');
  const problems: ConfigProblem[] = [];
  const restarted = await bind(await open(), { ...options, onProblem: (problem) => problems.push(problem) });
  await expect.poll(() => restarted.value, patience).toEqual({ db: 'test' });
  expect(problems.filter(({ message }) => message.includes('cluster test instead of prod'))).toMatchObject([
    { kind: 'reset' },
  ]);
}, 60_000);

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds('0.5') !== null)(
  'an agent learns the name for a directory of 0.5 from its own cluster or from --cluster, and 0.5 still opens it (skipped without the git history)',
  async () => {
    const bin = await binOf('0.5');
    const { endpoint, switchTo } = await twoClusters();
    const runEarlier = ({ root }: Host, ...flags: string[]): Promise<string> =>
      outputOf(
        startAgent(['--prefix', 'shop/', '--dir', 'files', '--once', '--endpoint', endpoint, ...flags], {
          bin,
          cwd: root,
        }),
      );
    const [named, unnamed] = [new Host('shop/'), new Host('shop/')];
    for (const host of [named, unnamed]) await runEarlier(host);
    await outputOf(named.agent(endpoint, '--once'));
    await switchTo('test');
    expect(await outputOf(named.agent(endpoint, '--once'))).toContain('expects cluster prod');
    expect(await outputOf(unnamed.agent(endpoint, '--once'))).toContain('without the name of their cluster');
    expect([named.files(), unnamed.files()]).toEqual([{ db: 'prod' }, { db: 'prod' }]);
    await outputOf(unnamed.agent(endpoint, '--once', '--cluster', 'test'));
    expect(unnamed.files()).toEqual({ db: 'test' });
    // It would take the values of `test` after three seconds.
    expect(await runEarlier(named, '--timeout', '1s')).toContain('keeping the version on disk');
    expect(named.files()).toEqual({ db: 'prod' });
  },
  600_000,
);
