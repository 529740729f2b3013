import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import type { ConfigProblem } from '@skerry/config';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { twoClusters } from './two-clusters.ts';
import { bind, patience } from './whole-versions.ts';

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
