import { copyFileSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import type { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';
import { bind, commit, Host, patience } from './whole-versions.ts';

test('application instances keep their values when an empty cluster replaces theirs, and switch completely to a restored backup', async () => {
  const region: TestRegion = await startRegion(['a']);
  const endpoint = endpointOf(region, 'a');
  const warnings: string[] = [];
  const db = await connect({ endpoints: [endpoint], onWarning: (text) => void warnings.push(text) });
  onTestFinished(() => db.close());
  await commit(db, 'shop/', { a: '1' });
  const { out: backup } = await skerry(endpoint, ['backup', 'save', '-']);
  const newer = { a: '2', added: '2' };
  await commit(db, 'shop/', newer);
  const [running, restarted] = [new Host('shop/'), new Host('shop/')];
  const agent = running.agent(endpoint);
  const config = await bind(db, { prefix: 'shop/' });
  await Promise.all([agent.prints('healthy'), restarted.agent(endpoint, '--once').ended]);

  await region.kill('a');
  renameSync(region.node('a').dataFolder, `${region.node('a').dataFolder}.lost`);
  await region.startNode('a', { bootstrap: ['a'] });
  await agent.prints('knows nothing of the data');
  const once = await restarted.agent(endpoint, '--once', '--timeout', '2s').ended;
  expect(once).toMatchObject({ code: 0, stdout: expect.stringContaining('keeping the version on disk') });
  expect([running.files(), restarted.files(), config.value]).toEqual([newer, newer, newer]);

  expect(await skerry(endpoint, ['backup', 'restore', '-', '--as', 'new'], { input: backup })).toMatchObject({
    code: 0,
  });
  await restarted.agent(endpoint, '--once', '--timeout', '30s').ended;
  await agent.prints('the cluster was replaced, or restored from a backup');
  await expect
    .poll(() => [running.files(), restarted.files(), config.value], patience)
    .toEqual(Array(3).fill({ a: '1' }));
  await commit(db, 'shop/', { a: '3' });
  await expect
    .poll(() => [running.files(), config.value, config.problem], patience)
    .toEqual([{ a: '3' }, { a: '3' }, null]);
  expect(warnings).toEqual([expect.stringContaining('Writes that this session made or read were lost')]);
});

test('canaries that restart while Skerry is down keep a direct write that was made during the rollout', async () => {
  const region = await startRegion(['a']);
  const endpoint = endpointOf(region, 'a');
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  const host = new Host('shop/');
  const [source, cache, cacheAtCrash] = ['source', 'cache', 'cache-at-crash'].map((name) => join(host.root, name)) as [
    string,
    string,
    string,
  ];
  const apply = async (mode: string, ...flags: string[]): Promise<void> => {
    writeFileSync(join(source, 'mode'), mode);
    expect(await skerry(endpoint, ['apply', source, '--prefix', 'shop/', ...flags])).toMatchObject({ code: 0 });
  };
  mkdirSync(source);
  await apply('old');
  await commit(db, 'shop/', { payments: 'on' });
  const agent = host.agent(endpoint, '--instance', 'agent');
  const config = await bind(db, { prefix: 'shop/', cache, rollout: { prefix: 'shop/', instance: 'binding' } });
  const status = async (): Promise<string> =>
    (await skerry(endpoint, ['rollout', 'status', 'shop/', '-o', 'json'])).out;
  await expect.poll(status, patience).toMatch(/"agent".*"binding"|"binding".*"agent"/s);
  await apply('new', '--stages', '100%', '--bake', '100ms', '--hold', '--untested', 'warn');
  await commit(db, 'shop/', { payments: 'off' });
  await expect
    .poll(() => [host.files(), config.value], patience)
    .toEqual(Array(2).fill({ mode: 'new', payments: 'off' }));

  copyFileSync(cache, cacheAtCrash);
  await agent.kill();
  await region.kill('a');
  await host.agent(endpoint).prints('switched to stored');
  const restarted = await bind(db, { prefix: 'shop/', cache: cacheAtCrash, startTimeoutMs: 100 });
  expect([host.files(), restarted.value]).toEqual(Array(2).fill({ mode: 'old', payments: 'off' }));
});
