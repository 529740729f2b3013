import type { Client } from '@skerry/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';

const bootstrapToken = 'the-bootstrap-token-of-a-test';
let region: Region;
let admin: Client;
/** Has the token `deploy`, which may read and write under `app/`. */
let db: Client;

async function post(method: string, path: string, body: object): Promise<Record<string, unknown>> {
  const headers = { authorization: `Bearer ${bootstrapToken}`, 'content-type': 'application/json' };
  const url = `${region.nodes[0]?.clientUrl.replace('ws', 'http')}/v1/access/${path}`;
  return (await (await fetch(url, { method, headers, body: JSON.stringify(body) })).json()) as Record<string, unknown>;
}

beforeAll(async () => {
  region = await Region.start({ nodes: 1, settings: { partitions: 2, bootstrapToken, logLevel: 'info' } });
  await post('PUT', 'roles/app', { rules: [{ prefix: 'app/', allow: ['read', 'write'] }] });
  const { token } = await post('POST', 'tokens', { name: 'deploy', roles: ['app'], endMs: null });
  const headers = { authorization: `Bearer ${String(token)}` };
  await until(
    'the token to be known',
    async () => (await fetch(`${region.nodes[0]?.adminUrl}/status`, { headers })).ok,
  );
  admin = await region.client(region.nodes, { accessToken: bootstrapToken });
  db = await region.client(region.nodes, { accessToken: String(token) });
}, 60_000);

afterAll(async () => {
  await region.stop();
  region.remove();
});

test('a client lists, reads and rolls back the values of a key, under the name of its token', async () => {
  await admin.set('app/mode', 'fast', { consistent: false, message: 'launch' });
  const { version } = await db.set('app/mode', 'slow', { message: 'incident 4711' });
  const { entries } = await db.history('app/mode');
  expect(entries).toMatchObject([
    { value: 'slow', author: 'deploy', message: 'incident 4711', region: 'faults', version, time: expect.any(Date) },
    { value: 'fast', author: 'bootstrap', message: 'launch' },
  ]);
  expect((await db.get('app/mode', { revision: entries[1]?.revision ?? 0 })).value).toBe('fast');
  expect(await db.rollback('app/mode', { ifVersion: null })).toMatchObject({ valid: false, outcome: 'refused' });
  expect(await db.rollback('app/mode', { message: 'resolved' })).toMatchObject({
    valid: true,
    changes: [{ from: 'slow', to: 'fast' }],
  });
  expect((await db.history('app/mode', { limit: 1 })).entries).toMatchObject([{ value: 'fast', message: 'resolved' }]);
  await expect(db.set('app/mode', 'x', { message: 'm'.repeat(1_025) })).rejects.toMatchObject({ code: 'BAD_REQUEST' });
});

test('a prefix returns to an earlier time in one transaction over all partitions', async () => {
  const keys = Array.from({ length: 256 }, (_, i) => `app/p/${String(i).padStart(3, '0')}`);
  await Promise.all(keys.slice(1).map((key) => db.set(key, 'good')));
  const time = (await db.history('app/p/', { prefix: true, limit: 1 })).entries[0]?.timeMs ?? 0;
  await until('the clock to advance', () => Date.now() > time + 1);
  await Promise.all(keys.map((key, i) => (i === 1 ? db.delete(key) : db.set(key, 'bad'))));
  const { changes } = await db.diff('app/p/', { prefix: true, time });
  expect(changes.slice(0, 3)).toMatchObject([
    { from: null, to: 'bad' },
    { from: 'good', to: null },
    { from: 'good', to: 'bad' },
  ]);
  expect(await db.rollback('app/p/', { prefix: true, time })).toMatchObject({
    valid: true,
    atomic: true,
    applied: 256,
  });
  expect((await db.diff('app/p/', { prefix: true, time })).changes).toEqual([]);
  expect((await db.history('app/p/', { prefix: true, limit: 256 })).entries.map(({ author }) => author)).toEqual(
    keys.map(() => 'deploy'),
  );
});

test('a rollback rejects a time before the history, an empty prefix and unknown options, and writes nothing', async () => {
  for (const value of ['1', '2']) await db.set('app/guard/k', value);
  const inSeconds = { prefix: true, time: Date.now() / 1_000 };
  await expect(db.rollback('app/guard/', inSeconds)).rejects.toThrow(/before the history began/);
  expect((await db.diff('app/guard/', inSeconds)).changes).toMatchObject([{ from: null, to: '2' }]);
  const everything = { prefix: true, time: Date.now() + 1_000 };
  await expect(admin.rollback('', everything)).rejects.toThrow('{ all: true }');
  expect(await admin.rollback('', { ...everything, all: true })).toMatchObject({ valid: true });
  for (const call of ['rollback', 'diff', 'history', 'purge'] as const)
    await expect((db[call] as Client['diff'])('app/guard/k', { dry_run: true } as object)).rejects.toThrow(
      'has no option "dry_run"',
    );
  await expect(db.rollback('app/guard/k', { prefix: 'no' } as object)).rejects.toThrow('prefix: expected a boolean');
  expect((await db.history('app/guard/k')).entries).toMatchObject([{ value: '2' }, { value: '1' }]);
});

test('a diff and a rollback return a value that is not text as bytes', async () => {
  const binary = Uint8Array.of(255);
  for (const value of [binary, 'text']) await db.set('app/binary', value);
  const revision = (await db.history('app/binary')).entries[1]?.revision ?? 0;
  expect((await db.diff('app/binary', { revision })).changes).toMatchObject([{ from: binary, to: 'text' }]);
  expect((await db.rollback('app/binary')).changes).toMatchObject([{ from: 'text', to: binary }]);
});

test('a token sees only the history of its own keys, and a purge is audited', async () => {
  for (const value of ['hunter2', 'rotated']) await db.set('app/password', value);
  await admin.set('other/key', 'hidden');
  expect((await db.history('', { prefix: true, limit: 1 })).entries).toMatchObject([{ key: 'app/password' }]);
  const revision = (await db.history('app/password')).entries[1]?.revision ?? 0;
  expect(await db.purge('app/password')).toMatchObject({ valid: true, version: expect.any(String) });
  await expect(db.get('app/password', { revision })).rejects.toMatchObject({ code: 'HISTORY_TRIMMED' });
  await expect(db.rollback('app/password')).rejects.toMatchObject({ code: 'HISTORY_TRIMMED' });
  await until('the audit record', () => /deploy \(\w+\): purge/.test(region.nodes[0]?.log ?? ''));
});
