import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { sessionStore } from '@skerry/express';
import session from 'express-session';
import { expect, onTestFinished, test } from 'vitest';
import { cleanedUp, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { exceptSynchronization, untilReady } from '../../support/harness/readiness.ts';
import type { Region } from '../../support/harness/region.ts';

function untilStarted({ name, nodes }: Region): Promise<void> {
  return untilReady(name, () => nodes[0]!.readiness().then(exceptSynchronization));
}

test('two new regions work once one is declared the first, although the third has never run, and say what they wait for', async () => {
  const started = cleanedUp(await Cluster.plan({ sizes: [1, 1, 1] })).regions.slice(0, 2);
  for (const region of started) region.found();
  await untilStarted(started[0]!);
  const endpoint = started[0]!.nodes[0]!.clientUrl;
  const run = (line: string) => skerry(endpoint, line.split(' '));
  expect(await run('region declare-first')).toMatchObject({ code: 0 });
  for (const region of started) await region.ready();
  const db = await connect({ endpoints: [endpoint] });
  onTestFinished(() => db.close());
  const missing = /region-3 has not connected; .*skerry region evict region-3 --force/;

  await db.map('user').update({ name: 'Ana' }, { expiresInMs: 60_000 });
  expect((await db.map('user').get()).value).toEqual({ name: 'Ana' });
  await expect(db.set('k', 'v', { regions: 'majority' })).rejects.toThrow(missing);
  const status = await run('status');
  expect(status.out + status.err).toMatch(missing);

  const store = sessionStore(session, db);
  expect(await store.get('an-unknown-session')).toBeNull();

  const source = temporaryDirectory();
  writeFileSync(join(source, 'app.json'), '{}');
  expect(await run(`apply ${source} --prefix app/`)).toMatchObject({ code: 0 });
  expect((await db.get('app/app.json')).value).not.toBeNull();
});

test('a new region that is alone says why it refuses calls, and continues by the steps of the manual', async () => {
  const [region] = cleanedUp(await Cluster.plan({ sizes: [1, 1] })).regions;
  region!.found();
  await untilStarted(region!);
  const run = (line: string) => skerry(region!.nodes[0]!.clientUrl, line.split(' '));
  for (const line of ['kv ls', 'kv swap k v --absent'])
    expect((await run(`${line} --timeout 300`)).err, line).toContain('run skerry region declare-first');
  expect((await run('upgrade status')).out).toContain('evict it, and run: skerry upgrade finalize');
  const steps = ['region evict region-2 --force --yes', 'region declare-first', 'upgrade finalize'];
  for (const line of [...steps, 'rollout ls', 'kv set k v --wait-regions majority'])
    expect(await run(line), line).toMatchObject({ code: 0 });
});
