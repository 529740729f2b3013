import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ciphertextPattern, sopsFile } from '../../../packages/apps/cli/src/testing/encrypted-files.ts';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';

interface Listed {
  readonly revision: number;
  readonly time: string;
  readonly value: string | null;
  readonly message: string | null;
}

const txnOperationsMax = 8;
let region: HttpRegion;
let alice: string;

beforeAll(async () => {
  region = await HttpRegion.start(['a'], { partitions: 1, limits: { txnOperationsMax } });
  alice = await region.secure.token('alice', [{ prefix: '', allow: ['read', 'write'] }]);
});
afterAll(() => region.stop());

function run(line: string, ...more: string[]): Promise<CommandResult> {
  const env = { SKERRY_ACCESS_TOKEN: line.startsWith('history') ? bootstrapToken : alice };
  return skerry(region.secure.server.clientUrl, [...line.split(' '), ...more], { env });
}

async function historyOf(words: string): Promise<Listed[]> {
  return JSON.parse((await run(`kv history ${words} -o json`)).out) as Listed[];
}

/** The time of the key's last change. It returns once the region commits with a later time, so that a point separates the two. */
async function markAfter(key: string): Promise<string> {
  const time = (await historyOf(key))[0]?.time ?? '';
  await expect
    .poll(
      async () => {
        await run('kv set clock', String(Math.random()));
        return ((await historyOf('clock --limit 1'))[0]?.time ?? '') > time;
      },
      { timeout: 15_000 },
    )
    .toBe(true);
  return time;
}

describe('the command line', () => {
  test('describes encrypted files in tables and diffs, and returns their values in JSON if asked', async () => {
    const key = 'vault/db.sops.yaml';
    const values = ['password: hunter2', sopsFile(['old'], ['age1alice']), sopsFile(['new'], ['age1alice'])];
    await run('kv set vault/db.yaml hunter2');
    for (const value of values) await run(`kv set ${key}`, value);
    await run('kv del vault/db.yaml');
    const entries = await historyOf(`${key} --show-secrets`);
    expect(entries.map(({ value }) => value)).toEqual(values.toReversed());
    const first = entries.at(-1)?.revision;
    for (const [line, expected] of [
      [`kv history ${key} --show-secrets`, /\(encrypted with SOPS, \d+ bytes\)\n.*\(not encrypted with SOPS; hidden\)/],
      [`kv diff ${key} --show-secrets`, /-field old\n\+field new/],
      [`kv rollback ${key} --dry-run`, /-field new\n\+field old/],
      [`kv rollback ${key} --dry-run --show-secrets --revision ${first}`, /The new value is not encrypted with SOPS/],
      [`kv diff vault/ --prefix --revision ${first}`, /vault\/db.yaml \(now, absent\)\nSecret values differ/],
      [`kv history ${key} -o json`, /"hidden":true/],
      [`kv swap ${key} other next`, /The value is hidden/],
    ] as const) {
      const { out, err } = await run(line);
      expect(out + err, line).toMatch(expected);
      expect(out + err, line).not.toMatch(ciphertextPattern);
      expect(out + err, line).not.toContain('hunter2');
    }
  });

  test('lists changes with their author and message, and reads and compares old values', async () => {
    await run('kv set app/mode fast');
    await run('kv set app/mode slow -m', 'incident 4711');
    await run('kv del app/mode -m cleanup');
    const entries = await historyOf('app/mode');
    expect(entries).toMatchObject([
      { value: null, deleted: true, message: 'cleanup', author: 'alice', region: 'region-1' },
      { value: 'slow', message: 'incident 4711' },
      { value: 'fast', message: null },
    ]);
    expect((await run('kv history app/ --prefix --since 2h --limit 2')).out.split('\n')).toEqual([
      expect.stringMatching(/^REVISION +TIME +REGION +AUTHOR +MESSAGE +KEY +VALUE$/),
      expect.stringMatching(/^ +\d+ +\S+Z +region-1 +alice +cleanup +app\/mode +\(deleted\)$/),
      expect.stringMatching(/ incident 4711 +app\/mode +slow$/),
      '',
    ]);
    const first = entries[2]?.revision;
    expect(await run(`kv get app/mode --revision ${first}`)).toEqual({ code: 0, out: 'fast\n', err: '' });
    expect((await run('kv diff app/mode')).out).toMatch(
      /^--- app\/mode .*\n\+\+\+ app\/mode \(now, absent\)\n-slow\n$/,
    );
    expect(JSON.parse((await run(`kv diff app/mode --revision ${first} -o json`)).out)).toEqual([
      { key: 'app/mode', from: 'fast', to: null },
    ]);
    expect(await run('kv history app/')).toMatchObject({
      code: 2,
      err: expect.stringContaining('add --prefix') as string,
    });
  });

  test('rolls a key back to its previous value, as a new change', async () => {
    for (const value of ['1', '2']) await run('kv set one', value);
    expect(await run('kv rollback one')).toEqual({
      code: 0,
      out: 'rolled back 1 key to the previous value\n',
      err: '',
    });
    const entries = await historyOf('one');
    expect(entries.map(({ value }) => value)).toEqual(['1', '2', '1']);
    expect((await run(`kv rollback one --to ${entries[2]?.revision}`)).out).toMatch(/^nothing to roll back/);
    expect((await run('kv rollback nothing')).code).toBe(2);
    expect((await run('kv rollback one --to 2999-01-01')).err).toContain('is in the future');
  });

  test('skips writes that repeated the current value when kv rollback and kv diff look for the previous value', async () => {
    for (const value of ['good', 'bad', 'bad', 'bad', 'bad']) await run('kv set repeated', value);
    expect((await run('kv diff repeated')).out).toMatch(/-good\n\+bad\n$/);
    expect((await run('kv rollback repeated')).code).toBe(0);
    expect((await run('kv get repeated')).out).toBe('good\n');
    for (const value of ['same', 'same']) await run('kv set constant', value);
    expect(await run('kv rollback constant')).toMatchObject({
      code: 2,
      err: expect.stringContaining('no previous value') as string,
    });
  });

  test('says why a rollback would delete its key, and asks on a terminal', async () => {
    await run('kv set doomed 1');
    const words = ['kv', 'rollback', 'doomed', '--to', String(((await historyOf('doomed'))[0]?.revision ?? 0) - 1)];
    const answering = (reply: string | null, ...more: string[]): Promise<CommandResult> =>
      skerry(region.secure.server.clientUrl, [...words, ...more], { env: { SKERRY_ACCESS_TOKEN: alice }, reply });
    const why = 'deletes doomed in all regions, because it did not exist at revision \\d+ of region-1';
    expect(await answering('')).toMatchObject({ code: 2, err: expect.stringMatching(`${why}.*\\[y/N\\]`) as string });
    expect(await answering(null)).toMatchObject({ code: 2, err: expect.stringMatching(`${why}.*--yes`) as string });
    expect((await run('kv get doomed')).out).toBe('1\n');
    for (const [reply, ...flags] of [['y'], ['n', '--yes'], [null, '--yes']] as const) {
      expect(await answering(reply, ...flags)).toMatchObject({ code: 0, err: expect.stringMatching(why) as string });
      expect((await run('kv get doomed')).code).toBe(2);
      await run('kv set doomed 1');
    }
    expect((await run('kv rollback doomed --dry-run')).err).toContain('it was deleted before it got its current value');
  });

  test('names the region whose revisions it lists', async () => {
    await run('kv set named 1');
    expect((await run('kv history named')).err).toContain('the revisions of region-1');
    expect(await historyOf('named')).toMatchObject([{ revisionRegion: 'region-1' }]);
  });

  test('rolls a prefix back to a time in one revision, and a dry run writes nothing', async () => {
    for (const key of ['p/changed', 'p/same', 'p/deleted']) await run(`kv set ${key} old`);
    const time = await markAfter('p/deleted');
    for (const line of ['set p/changed new', 'del p/deleted', 'set p/created new']) await run(`kv ${line}`);
    expect((await run(`kv diff p/ --prefix --since ${time}`)).out.match(/^--- \S+/gm)).toHaveLength(3);
    expect((await run(`kv rollback p/ --prefix --to ${time} --dry-run`)).out).toMatch(
      /-new\n\+old\n[^]*would roll back 3 keys/,
    );
    expect((await run('kv get p/changed')).out).toBe('new\n');
    expect((await run(`kv rollback p/ --prefix --to ${time}`)).code).toBe(0);
    expect(new Set((await historyOf('p/ --prefix --limit 3')).map(({ revision }) => revision)).size).toBe(1);
    expect(await run(`kv diff p/ --prefix --since ${time}`)).toMatchObject({ code: 0, out: '' });
    expect((await run('kv rollback --prefix --to 1h', '')).err).toContain('add --all');
  });

  test('refuses a time before the history began, and a prefix without --prefix', async () => {
    await run('kv set young/k 1');
    expect((await run('kv rollback young/ --prefix --to 1970-01-02')).err).toContain('before the history began');
    expect((await region.call('POST /v1/rollback?prefix=young&time=1d')).status).toBe(410);
    expect((await run('kv diff young/ --prefix --since 1d')).out).toContain('+1');
    for (const line of ['rollback young/ --to 0s', 'rollback young/', 'diff young/ --since 1d', 'diff young/'])
      expect(await run(`kv ${line}`)).toMatchObject({
        code: 2,
        err: expect.stringContaining('add --prefix') as string,
      });
  });

  test('skips and lists the keys that are leased or hold another type', async () => {
    await region.call('PUT /v1/kv/t%2Fwas-leased?ttl=1h', { body: 'old' });
    for (const key of ['t/counter', 't/leased', 't/plain']) await run(`kv set ${key} old`);
    const time = await markAfter('t/plain');
    for (const line of ['kv del t/counter', 'counter add t/counter 1', 'kv set t/plain new', 'kv set t/was-leased new'])
      await run(line);
    await region.call('PUT /v1/kv/t%2Fleased?ttl=1h', { body: 'new' });
    expect((await region.call(`POST /v1/rollback?prefix=t%2F&time=${time}&dryRun=true`)).body).toMatchObject({
      changes: [{ key: 't/plain' }],
      skipped: [
        { key: 't/counter', reason: 'otherType' },
        { key: 't/leased', reason: 'leased' },
        { key: 't/was-leased', reason: 'leased' },
      ],
    });
    const line = `kv rollback t/ --prefix --to ${time}`;
    expect(await run(line)).toMatchObject({
      code: 0,
      out: expect.stringContaining('rolled back 1 key') as string,
      err: expect.stringMatching(
        /^skipped t\/counter: .*type\nskipped t\/leased: .*\nskipped t\/was-leased: /,
      ) as string,
    });
    expect((await run(line)).out).toBe('nothing to roll back: skipped 3 keys, and no other value differs\n');
    expect((await run(`kv diff t/counter --since ${time}`)).out).toContain('(now, not a register)');
    for (const words of ['--dry-run', `--to ${time}`])
      expect((await run(`kv rollback t/counter ${words}`)).err).toMatch(/WRONG_TYPE.*t\/counter/);
  });

  test('says before it starts that a large rollback is not atomic', async () => {
    const time = await markAfter('clock');
    for (let i = 0; i <= txnOperationsMax; i++) await run(`kv set many/${i} x`);
    const line = `kv rollback many/ --prefix --to ${time}`;
    expect(await run(line)).toMatchObject({
      code: 2,
      err: expect.stringContaining('9 keys exceeds the transaction limit') as string,
    });
    expect(await historyOf('many/ --prefix')).toHaveLength(9);
    expect(await run(line, '--yes')).toMatchObject({ code: 0, err: expect.stringContaining('not atomic') as string });
    expect((await run('kv ls many/ --keys-only')).out).toBe('');
  });

  test('purges old values, and says that the current one stays', async () => {
    for (const value of ['hunter2', 'rotated']) await run('kv set password', value);
    expect(await run('kv purge password')).toMatchObject({
      code: 0,
      err: expect.stringContaining('current value was kept') as string,
    });
    expect(await run('kv purge pasword')).toMatchObject({
      out: '',
      err: expect.stringContaining('has no history of pasword') as string,
    });
    const entries = await historyOf('password');
    expect(entries).toMatchObject([{ value: 'rotated' }, { purged: true }]);
    for (const line of [`kv get password --revision ${entries[1]?.revision}`, 'kv rollback password'])
      expect((await run(line)).err).toContain('purged');
    expect((await run('kv diff password')).out).toMatch(/, purged\)\n.*\n\+rotated\n$/);
  });
});

describe('the HTTP API', () => {
  const entriesAt = async (path: string): Promise<Listed[]> =>
    (await region.call(`GET ${path}`)).body['entries'] as Listed[];

  test('lists changes in pages, and reads at a revision', async () => {
    await region.call('PUT /v1/kv/web%2Fk?message=first+try', { body: 'a', token: alice });
    await region.call('POST /v1/kv/web%2Fk/swap?message=swap', { body: { oldValue: 'a', newValue: 'b' } });
    await region.call('DELETE /v1/kv/web%2Fk?message=gone', { headers: { 'if-match': '*' } });
    const { body } = await region.call('GET /v1/history/web%2Fk?limit=2');
    expect(body['entries']).toMatchObject([
      { deleted: true, message: 'gone' },
      { value: 'b', message: 'swap' },
    ]);
    const rest = await entriesAt(`/v1/history/web%2Fk?before=${encodeURIComponent(String(body['next']))}`);
    expect(rest).toMatchObject([{ value: 'a', author: 'alice', message: 'first try' }]);
    expect(await entriesAt('/v1/history?prefix=web%2F&since=1h')).toHaveLength(3);
    expect((await region.call(`GET /v1/kv/web%2Fk?revision=${rest[0]?.revision}`)).body['value']).toBe('a');
  });

  test('rolls a key back only if If-Match has its current version, and purges its old values', async () => {
    const old = await region.call('PUT /v1/kv/h', { body: '1' });
    const now = await region.call('PUT /v1/kv/h', { body: '2' });
    const rollBack = ({ headers }: typeof old): Promise<typeof old> =>
      region.call('POST /v1/rollback/h', { headers: { 'if-match': headers.get('etag') ?? '' } });
    expect((await rollBack(old)).status).toBe(412);
    expect((await rollBack(now)).body).toMatchObject({
      outcome: 'applied',
      changes: [{ key: 'h', from: '2', to: '1' }],
    });
    expect((await rollBack(now)).status).toBe(412);
    expect((await region.call('POST /v1/purge/h')).status).toBe(200);
    const entries = await entriesAt('/v1/history/h');
    expect(entries.map(({ value }) => value)).toEqual(['1', undefined, undefined]);
    expect((await region.call(`GET /v1/kv/h?revision=${entries[1]?.revision}`)).status).toBe(410);
  });

  test('returns the same 412 response when a rollback is repeated with the same Idempotency-Key', async () => {
    await region.untilFinalized();
    await run('kv set guarded 1');
    await run('kv set guarded 2');
    const headers = { 'if-none-match': '*', 'idempotency-key': 'k' };
    const first = await region.call('POST /v1/rollback/guarded', { headers });
    await run('kv del guarded');
    expect([first.status, (await region.call('POST /v1/rollback/guarded', { headers })).body]).toEqual([
      412,
      first.body,
    ]);
  });

  test('returns changes that take several chunks', async () => {
    const time = await markAfter('clock');
    const values = ['\0', 'é', '"'].map((character) => character.repeat(150_000));
    for (const [at, body] of values.entries()) await region.call(`PUT /v1/kv/long/${at}`, { body });
    const { body } = await region.call(`POST /v1/rollback?prefix=long/&time=${time}&dryRun=true`);
    expect(body).toMatchObject({ outcome: 'planned', changes: values.map((from) => ({ from, to: null })) });
  });

  test('rolls a prefix back', async () => {
    await run('kv set q/a old');
    const path = `POST /v1/rollback?prefix=q%2F&time=${await markAfter('q/a')}`;
    await region.call('POST /v1/kv/q%2Fa/swap', { body: { oldValue: 'b2xk', newValue: '/w==', encoding: 'base64' } });
    const changes = [{ key: 'q/a', from: '/w==', to: 'b2xk', encoding: 'base64' }];
    expect((await region.call(`${path}&dryRun=true`)).body).toMatchObject({ outcome: 'planned', applied: 0, changes });
    expect((await region.call(`${path}&regions=all`)).body).toMatchObject({ outcome: 'applied', applied: 1, changes });
  });

  test.each([
    ['POST /v1/rollback/h', { dryRun: true }, 'takes no body'],
    ['POST /v1/rollback?prefix=&time=1h', undefined, 'set all=true'],
    ['POST /v1/rollback?prefix=q', undefined, 'time'],
    ['POST /v1/rollback/h?revision=2&time=1h', undefined, 'revision'],
    ['GET /v1/history/h?since=2026-12-24T09:00', undefined, 'with a zone'],
  ])('%s is rejected', async (request, body, detail) => {
    expect((await region.call(request, { body })).body).toMatchObject({
      status: 400,
      detail: expect.stringContaining(detail) as string,
    });
  });
});

test('skerry history disables and enables history, which then starts afresh', async () => {
  await run('kv set kept 1');
  const [{ revision } = { revision: 0 }] = await historyOf('kept');
  await run('kv set kept 2');
  expect((await run('history status')).out).toMatch(/^history is enabled in region-1\nPARTITION/);
  expect(await run('history disable')).toMatchObject({ code: 2, err: expect.stringContaining('--yes') as string });
  expect((await run('history disable --yes')).out).toBe('history is disabled in region-1\n');
  expect((await run('kv history kept')).err).toContain('HISTORY_DISABLED');
  expect((await run('history enable')).code).toBe(0);
  expect((await run('kv history kept --since 1d')).err).toMatch(
    /^Warning: changes before .* oldest revision kept is \d+/,
  );
  expect(await historyOf('kept')).toMatchObject([{ value: '2', baseline: true }]);
  expect((await run(`kv get kept --revision ${revision}`)).err).toMatch(/HISTORY_TRIMMED.*oldest/);
});
