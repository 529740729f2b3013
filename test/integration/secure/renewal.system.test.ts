import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { lock } from '@skerry/recipes';
import { expect, onTestFinished, test } from 'vitest';
import { KeyServer } from '../../../packages/apps/server/src/testing/key-server.ts';
import { bootstrapToken, SecureRegion } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { startAgent, startCli } from '../../support/harness/cli.ts';
import type { Program } from '../../support/harness/program.ts';
import { pause, until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { endProcessesIn } from '../../support/leftover-processes.ts';

const tokenMs = 3_000;
/** Every token that is in use at the start expires within this time. */
const durationMs = tokenMs + 500;

// The watch is wider than the role, so that the node filters its events by the current rights.
test('while their tokens expire, a watch and a lock keep working, and so do skerry watch and the agent with a token file', async () => {
  const [provider, secure] = await Promise.all([KeyServer.start(), SecureRegion.start(['a'], { partitions: 1 })]);
  const directory = createTestDirectory('renewal');
  const programs: Program[] = [];
  onTestFinished(async () => {
    await Promise.all(programs.map((program) => program.kill()));
    provider.stop();
    await secure.region.stop();
    await endProcessesIn(directory);
    removeTestDirectory(directory);
  });
  const rules = ['shop/', 'skerry/lock/'].map((prefix) => ({ prefix, allow: ['read', 'write', 'watch'] }));
  await secure.trust(provider, rules);
  const accessToken = (): Promise<string> => provider.sign({ exp: (Date.now() + tokenMs) / 1_000 });
  const endpoints = [secure.server.clientUrl];
  const [db, admin] = [
    await connect({ endpoints, accessToken }),
    await connect({ endpoints, accessToken: bootstrapToken }),
  ];
  onTestFinished(async () => void (await Promise.all([db.close(), admin.close()])));

  const file = join(directory, 'token');
  const rewrite = async (): Promise<void> => {
    writeFileSync(`${file}.new`, `${await accessToken()}\n`);
    renameSync(`${file}.new`, file);
  };
  await rewrite();
  await admin.set('shop/count', '0');
  const env = { SKERRY_ENDPOINTS: secure.server.clientUrl, SKERRY_ACCESS_TOKEN_FILE: file };
  const cli = startCli(['watch', 'shop/count', '--from-state'], { cwd: directory, env });
  const agent = startAgent(['--prefix', 'shop/', '--dir', 'current'], { cwd: directory, env });
  programs.push(cli, agent);
  await until('the commands', () => rewrite().then(() => cli.stdout !== '' && agent.stdout + agent.stderr !== ''));

  const hold = await lock(db, 'job', { ttlMs: tokenMs });
  const seen: string[] = [];
  const watching = (async () => {
    for await (const { events, reset } of db.watch('', { prefix: true, cursor: '' }))
      for (const { key, value } of events) if (key === 'shop/count') seen.push(`${value}${reset ? ' (state)' : ''}`);
  })().catch((error: unknown) => seen.push(String(error)));
  await until('the state', () => seen.length > 0);

  const expected = ['0 (state)'];
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    const value = String(expected.length);
    await Promise.all([(expected.length % 2 === 0 ? db : admin).set('shop/count', value), rewrite()]);
    expected.push(value);
    // Fifty events a second fall into any gap between two tokens.
    await pause(20);
  }
  const last = expected.at(-1) ?? '';
  await until('the last event', () => seen.length >= expected.length);
  expect(seen).toEqual(expected);
  expect([hold.lost.aborted, await lock(admin, 'job', { wait: false })]).toEqual([false, null]);
  await cli.until('the last event', () => cli.stdout.trim().split('\n').length >= expected.length);
  await agent.until('the last value', () => readFileSync(join(directory, 'current', 'count'), 'utf8') === last);
  // Each token was replaced in time, on its connection.
  const metrics = await (await secure.fetch('GET /metrics', { port: 'admin' })).text();
  expect(metrics.split('\n').filter((line) => /UNAUTHENTICATED|jwt_refusals/.test(line))).toEqual([]);
  await db.close();
  await watching;
});
