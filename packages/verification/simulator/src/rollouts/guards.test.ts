import type { Client } from '@skerry/client';
import { bindConfig, followPrefix } from '@skerry/config';
import {
  abortRollout,
  promoteRollout,
  rolloutStatus,
  type RepositoryApplyOptions,
  type RolloutChoices,
} from '@skerry/delivery';
import { expect, it } from 'vitest';
import { Pipeline, prefix } from '../testing/pipeline.ts';
import { ScriptedCluster } from '../testing/scripted-cluster.ts';

function startInstance(client: Client): ReturnType<typeof followPrefix> {
  return followPrefix(client, { prefix, instance: 'web-1', health: () => true, activate: () => {} });
}

const timing = { tickMs: 20 };

it('an apply waits for its only instance to restart, and skips the target if that instance is gone', async () => {
  const cluster = new ScriptedCluster(1, { timing, isNew: true });
  const [client, host] = await cluster.clients([1, 1]);
  const pipeline = new Pipeline(cluster, client);
  expect(await pipeline.apply('1', { hold: true })).toMatchObject({ state: 'applied' });
  const first = startInstance(host);
  await cluster.run(1_500);
  await cluster.finish(first.close());
  const waiting = pipeline.start('2');
  await cluster.run(1_500);
  startInstance(host);
  expect(await cluster.finish(waiting)).toMatchObject({ state: 'promoted', rollout: { healthy: 1 } });

  cluster.disconnect(host);
  await cluster.run(17_000);
  expect(await pipeline.apply('3', { hold: true })).toMatchObject({ state: 'skipped', reason: 'missing-instances' });
  expect(await pipeline.apply('3', { minInstances: 0 })).toMatchObject({ state: 'applied', reason: 'no-instances' });
});

it('a hold applies without instances, and its gate runs only once an instance has run the change', async () => {
  const cluster = new ScriptedCluster(1, { timing, isNew: true });
  const [client] = await cluster.clients([1]);
  const pipeline = new Pipeline(cluster, client);
  await pipeline.apply('1');
  const gateOf = () => async (): Promise<string> => 'the gate has run';
  expect(await pipeline.apply('2', { hold: true, gate: 'gate' }, { gateOf })).toMatchObject({ state: 'held' });
  expect(await cluster.finish(client.get(`${prefix}a`))).toMatchObject({ value: '1' });
  startInstance(client);
  await cluster.run(1_500);
  await expect(cluster.finish(promoteRollout(pipeline.db, prefix))).rejects.toThrow('when the gate passed');
});

it('a target without stages does not write a change that an operator has aborted', async () => {
  const cluster = new ScriptedCluster(1, { timing, isNew: true });
  const [client] = await cluster.clients([1]);
  const pipeline = new Pipeline(cluster, client);
  await pipeline.apply('1');
  await pipeline.apply('2', { hold: true });
  await cluster.finish(abortRollout(client, prefix));
  expect(await pipeline.apply('2', { stages: undefined })).toMatchObject({ state: 'skipped', reason: 'rejected' });
  expect(await pipeline.apply('2', { stages: undefined }, { noStages: true })).toMatchObject({ state: 'applied' });
});

it('an apply names a region that is cut off, and does not take its silence for a lack of affected instances', async () => {
  const cluster = new ScriptedCluster(2, { timing, isNew: true });
  const [client] = await cluster.clients([1]);
  const [remote] = await cluster.clients([2]);
  const pipeline = new Pipeline(cluster, client);
  await pipeline.apply('1');
  cluster.set(2, 'cut');
  const named = expect.stringContaining(remote.home);
  // The link still counts as up, so only the attempt to catch up shows the outage.
  expect(await pipeline.apply('1')).toMatchObject({ state: 'unchanged' });
  expect(pipeline.lastPlan).toMatchObject({ unreachable: [remote.home], warnings: [named] });
  expect(await pipeline.apply('2')).toMatchObject({ state: 'applied', message: named });
  expect(await pipeline.apply('3', { minInstances: 1 })).toMatchObject({ reason: 'missing-instances', message: named });

  const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;
  await cluster.finish(
    bindConfig(client, { prefix: `${prefix}other/`, schema, rollout: { prefix, instance: 'unaffected' } }),
  );
  await cluster.run(1_500);
  expect(await pipeline.apply('3')).toMatchObject({ state: 'skipped', reason: 'missing-instances', message: named });
  cluster.set(2, 'heal');
  await cluster.run(5_000);
  expect(await pipeline.apply('3')).toMatchObject({ state: 'applied', reason: 'no-instances' });
});

it('a run that continues an interrupted rollout adds its own safeguards, and keeps those of the rollout', async () => {
  const cluster = new ScriptedCluster(1, { timing, isNew: true });
  const [client] = await cluster.clients([1]);
  const pipeline = new Pipeline(cluster, client);
  await pipeline.apply('1');
  startInstance(client);
  await cluster.run(1_500);
  const interrupt = async (text: string, rollout: RolloutChoices): Promise<void> => {
    const stop = new AbortController();
    const onEvent: RepositoryApplyOptions['onEvent'] = (event) => event.kind === 'progress' && stop.abort();
    await pipeline.apply(text, rollout, { signal: stop.signal, onEvent });
    await cluster.run(500);
  };
  const status = () => cluster.finish(rolloutStatus(client, prefix));

  await interrupt('2', { bakeMs: 400 });
  expect(await pipeline.apply('2', { stages: [{ count: 2 }] })).toMatchObject({ state: 'skipped', reason: 'open' });
  expect(await pipeline.apply('2', { hold: true })).toMatchObject({ state: 'held' });
  expect(await status()).toMatchObject({
    open: { settings: { hold: true, bakeMs: 400 } },
    summaries: [{ state: 'held' }, { reason: 'restarted' }],
  });
  await cluster.finish(promoteRollout(pipeline.db, prefix));

  await interrupt('3', { hold: true });
  const { open } = await status();
  expect(await pipeline.apply('3')).toMatchObject({ state: 'held', rollout: { id: open?.id } });
});
