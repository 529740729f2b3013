import { mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client, type Txn } from '@skerry/client';
import { followPrefix } from '@skerry/config';
import { plan, rolloutStatus, startRollout } from '@skerry/delivery';
import { deliveryPrefix, encodeSchemaRecord, rolloutKeys, schemaKeys } from '@skerry/delivery-records';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ConsulClient } from '../../../packages/apps/server/src/testing/consul-client.ts';
import { HttpRegion } from '../../../packages/apps/server/src/testing/http-region.ts';
import { bootstrapToken } from '../../../packages/apps/server/src/testing/secure-region.ts';
import { GrpcClient } from '../../../packages/store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../packages/store/etcd/src/testing/reflection.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { repository } from '../packages/project.ts';

/* I31 for a token with only `read`, `watch` and `bypass`. The tests continue each other, and the commands come from the manual's table. */

const page = readFileSync(join(repository, 'docs', 'protect.md'), 'utf8');
const table = Array.from(page.matchAll(/^\| .* \| `skerry (.*)` \|$/gm), ([, line = '']) => line);
const [undo = '', rollback = '', staged = '', direct = '', remove = ''] = table;
const [prefix, app] = ['prod/shop/', 'prod/shop/app.yaml'];
const [keys, schemas] = [rolloutKeys(prefix), schemaKeys(prefix)];
const patience = { timeout: 60_000 };
const bypass = 'drill';

const root = createTestDirectory('emergency');
const service = join(root, 'services', 'shop');
let region: HttpRegion;
let admin: Client;
let onCall: Client;
let token: string;
let firstSchemas: string | null;

/** Writes the service's file, and a schema that accepts values up to `limit`. */
function writeService(value: number, limit = 100): void {
  writeFileSync(join(service, 'app.yaml'), `n: ${value}\n`);
  const schema = { type: 'object', properties: { n: { type: 'integer', maximum: limit } } };
  writeFileSync(join(root, 'app.schema.json'), JSON.stringify(schema));
}

function cli(line: string, as = token): Promise<CommandResult> {
  const file = line.startsWith('apply') && !line.includes('--prefix') ? ['--file', join(root, 'skerry.yaml')] : [];
  return skerry(region.secure.server.clientUrl, [...line.split(' '), ...file], { env: { SKERRY_ACCESS_TOKEN: as } });
}

async function succeed(line: string, as = token): Promise<void> {
  expect({ line, ...(await cli(line, as)) }).toEqual({
    line,
    code: 0,
    out: expect.any(String),
    err: expect.any(String),
  });
}

/** The audit lines that `run` causes. */
async function audited(run: () => Promise<unknown>): Promise<Record<string, unknown>[]> {
  const { logLines } = region.secure.region;
  const from = logLines.length;
  await run();
  const lines = logLines.slice(from).map((line) => JSON.parse(line) as Record<string, unknown>);
  return lines.filter((line) => line['audit'] === true);
}

/** The versions of all keys and records, except for the reports that come and go by themselves. */
async function versions(): Promise<Map<string, string>> {
  const pages = await Promise.all(['', deliveryPrefix].map((under) => admin.list(under, { keysOnly: true })));
  const entries = pages
    .flatMap((one) => one.entries)
    .filter(({ key }) => !/\0(?:instance|stopped|heartbeat|departures)\b/.test(key));
  return new Map(entries.map(({ key, version }) => [key, version]));
}

/** Runs a command of the table. Without a reason it changes nothing, and with one, the audit log names every key and record that changes. */
async function runEmergency(line: string): Promise<void> {
  const before = await versions();
  const refused = await cli(line);
  expect([line, refused.code, refused.out + refused.err]).toEqual([
    line,
    2,
    expect.stringMatching(/frozen|protected/i),
  ]);
  expect(await versions()).toEqual(before);
  const lines = await audited(() => succeed(`${line} --bypass ${bypass}`));
  const after = await versions();
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter((key) => before.get(key) !== after.get(key));
  const allowed = lines.filter(
    (one) => one['bypass'] === bypass && !('refused' in one) && one['what'] !== 'permission check with a bypass',
  );
  expect(changed).toContain(app);
  expect(allowed.flatMap((one) => one['keys'])).toEqual(expect.arrayContaining(changed));
  expect(lines.filter((one) => !String(one['who']).startsWith('alice') || 'refused' in one)).toEqual([]);
}

const stored = async (key = app): Promise<string | null> => (await admin.get(key)).value;

beforeAll(async () => {
  mkdirSync(service, { recursive: true });
  writeFileSync(
    join(root, 'skerry.yaml'),
    `rollout: { stages: [100%], bake: 10ms, minInstances: 0 }
targets:
  - { prefix: 'prod/{service}/', from: ['services/{service}/'], schemas: { app.yaml: app.schema.json } }
`,
  );
  region = await HttpRegion.start(['a'], { etcdPort: 0, consulPort: 0 });
  await region.untilFinalized();
  const allow = ['read', 'watch', 'bypass'];
  token = await region.secure.token('alice', [
    { prefix: 'prod/', allow },
    { prefix: 'staging/', allow: ['read'] },
  ]);
  const endpoints = [region.secure.server.clientUrl];
  admin = await connect({ endpoints, accessToken: bootstrapToken });
  onCall = await connect({ endpoints, accessToken: token });
  await succeed('protect set prod --keys prod/shop/** --no-stages --min-bake 0s', bootstrapToken);
});

afterAll(async () => {
  await Promise.all([admin.close(), onCall.close()]);
  await region.stop();
  removeTestDirectory(root);
});

test('the audit log says that a promotion has set the schemas, and not that it has deleted any', async () => {
  writeService(1, 1);
  await succeed('apply --no-stages --bypass setup', bootstrapToken);
  firstSchemas = await stored(schemas.current);
  writeService(2);
  const lines = await audited(() => succeed('apply', bootstrapToken));
  expect(lines.map((line) => line['what'])).toEqual([
    'stored the candidate schemas of a rollout',
    'set the schemas of a prefix',
    'stored the schemas for an undo',
  ]);
});

test('an undo restores the keys and the schemas during a freeze, and no other schemas pass for an undo', async () => {
  expect(table).toHaveLength(5);
  await succeed('freeze set launch --keys prod/shop/** --until 1h', bootstrapToken);
  const id = (await rolloutStatus(admin, prefix)).summaries[0]?.id ?? '';
  const mark = keys.controller(`undone/${id}`);
  const forged = {
    if: [{ key: mark, version: null }],
    then: [{ set: mark, value: '{}' }, { delete: schemas.current }],
  };
  const refusal = { code: 'FORBIDDEN', details: { action: 'schema' } };
  const lines = await audited(() => expect(onCall.txn(forged, { bypass })).rejects.toMatchObject(refusal));
  expect(lines.map((line) => line['what'])).toEqual(['txn with a bypass', 'tried to delete the schemas of a prefix']);

  await runEmergency(undo);
  expect([await stored(), await stored(schemas.current)]).toEqual(['n: 1\n', firstSchemas]);
});

test('a fix cannot change the schemas, and is applied directly, rolled back, and rolled out to an instance', async () => {
  writeService(0, 50);
  expect((await cli(`${direct} --drift overwrite --bypass ${bypass}`)).err).toContain('a role that allows "schema"');
  writeService(0, 1);
  await runEmergency(`${direct} --drift overwrite`);
  expect(await stored()).toBe('n: 0\n');
  await runEmergency(rollback);
  expect(await stored()).toBe('n: 1\n');

  const instance = followPrefix(admin, { prefix, instance: 'web-1', health: () => true, activate: () => {} });
  onTestFinished(() => instance.close());
  const states = async (): Promise<unknown[]> =>
    (await rolloutStatus(admin, prefix)).regions.flatMap(({ groups }) => groups.map(({ state }) => state));
  await expect.poll(states, patience).toEqual(['healthy']);
  await expect.poll(() => stored(keys.seen), patience).not.toBeNull();
  writeService(-1, 1);
  const lines = await audited(() => runEmergency(`${staged} --drift overwrite`));
  expect(await stored()).toBe('n: -1\n');
  expect(lines.flatMap((line) => line['keys'])).toContainEqual(expect.stringContaining(keys.selection('')));
  expect(lines.map((line) => line['what'])).toContain('leaseGrant for a rollout');
});

test('a rollout is aborted without a reason, which is audited, but is neither advanced nor aborted after its end', async () => {
  await succeed('freeze rm launch', bootstrapToken);
  const planned = await plan(admin, new Map([['app.yaml', Buffer.from('n: -2\n')]]), { prefix });
  const settings = { stages: [{ count: 1 }], bakeMs: 1, deadlineMs: 60_000, tolerate: { count: 0 }, minInstances: 0 };
  await startRollout(admin, planned, { settings: { ...settings, hasGate: false, hold: true } });
  const before = await versions();
  for (const line of ['promote prod/shop/ --force', 'promote prod/shop/', 'resume prod/shop/'])
    expect((await cli(`rollout ${line}`)).err, line).toMatch(/FORBIDDEN.*--bypass REASON/);
  expect((await cli('rollout resume prod/shop/')).err).toContain('skerry rollout resume prod/shop/ --bypass REASON');
  expect(await versions()).toEqual(before);

  const lines = await audited(() => succeed('rollout abort prod/shop/'));
  const { id, state } = (await rolloutStatus(admin, prefix)).summaries[0] ?? { id: '' };
  const who = expect.stringContaining('alice');
  expect([state, lines]).toMatchObject(['aborted', [{ who, what: 'aborted a rollout', prefix, rollout: id }]]);
  const late = { then: [{ set: keys.abort('ended'), value: '{"code":"operator"}' }] };
  expect(await audited(() => expect(onCall.txn(late)).rejects.toMatchObject({ code: 'FORBIDDEN' }))).toMatchObject([
    { what: 'tried to abort a rollout' },
  ]);
});

test('the token changes nothing else through any port, not even a key that no rule covers', async () => {
  const key = 'prod/open/key';
  await admin.set(key, 'stays');
  const instanceLease = await admin.lease(60_000, { key: keys.report('p') });
  onTestFinished(() => instanceLease.stop());
  const before = await versions();
  const value = 'changed';
  const withReason: Txn['then'][] = [
    [{ set: 'staging/key', value }],
    [{ set: keys.failure('r', 'web-1'), value }],
    [{ set: keys.stopped('p'), value }],
    [{ delete: keys.report('p') }],
    [{ delete: schemas.current }],
    [{ set: schemas.replaced, value: encodeSchemaRecord({ schemas: [], rollout: 'r' }) }],
    [
      { set: key, value },
      { set: rolloutKeys('staging/shop/').current, value },
    ],
  ];
  const calls: (() => Promise<unknown>)[] = [
    () => onCall.set(key, value),
    () => onCall.set(key, value, { consistent: false }),
    () => onCall.delete(key),
    () => onCall.deletePrefix('prod/open/'),
    () => onCall.expire(key, 1),
    () => onCall.counter('prod/open/count').add(1),
    () => onCall.purge(key),
    () => onCall.lease(1_000, { key }),
    () => onCall.lease(1_000, { key: keys.report('p') }),
    () => onCall.set(keys.heartbeat('r', 'c'), value, { lease: instanceLease.id, bypass }),
    () => onCall.set(keys.selection('p'), value),
    () => onCall.deleteChangeRule({ kind: 'protection', name: 'prod' }),
    () => onCall.set(key, value, { bypass, skipSchema: true }),
    ...withReason.map((then) => () => onCall.txn({ then: then ?? [] }, { bypass })),
  ];
  for (const [at, call] of calls.entries())
    await expect(call(), `call ${at}`).rejects.toMatchObject({ code: 'FORBIDDEN' });
  for (const line of [`apply --forget --prefix ${prefix}`, `apply --forget --prefix ${prefix} --bypass ${bypass}`])
    expect((await cli(line)).err, line).toMatch(/FORBIDDEN|--bypass/);

  for (const route of [`PUT /v1/kv/${key}`, `DELETE /v1/kv/${key}`, `POST /v1/purge/${key}`])
    expect((await region.call(route, { token })).status, route).toBe(403);
  const { server } = region.secure;
  const consul = new ConsulClient(server, { token });
  for (const route of [`PUT /v1/kv/${key}`, `DELETE /v1/kv/${key}`, 'PUT /v1/session/create'])
    expect(await consul.outcome(route), route).toMatch(/^403 /);
  const etcd = new GrpcClient(server.etcdUrl ?? '');
  onTestFinished(() => etcd.close());
  const responses = await Promise.all([
    etcd.call('Put', { key: base64(key), value: base64(value) }, { token }),
    etcd.call('DeleteRange', { key: base64(key) }, { token }),
    etcd.call('LeaseGrant', { TTL: 60 }, { token }),
  ]);
  expect(responses.map(({ code }) => code)).toEqual([7, 7, 7]);
  expect(await versions()).toEqual(before);

  const put = async (): Promise<void> =>
    expect((await region.call(`PUT /v1/kv/${key}?bypass=${bypass}`, { token, body: value })).status).toBe(200);
  expect(await audited(put)).toMatchObject([{ what: 'set with a bypass', keys: [key], bypass }]);
});

test('a directory is applied with a bypass also where no rule applies', async () => {
  const line = `apply ${service} --prefix prod/other/`;
  expect((await cli(line)).err).toContain('--bypass REASON');
  const lines = await audited(() => succeed(`${line} --bypass ${bypass}`));
  expect(lines).toMatchObject([{ bypass, keys: expect.arrayContaining(['prod/other/app.yaml']) }]);
});

test('the deletion of an apply record is audited', async () => {
  const lines = await audited(() => succeed('apply --forget --prefix prod/other/', bootstrapToken));
  expect(lines).toMatchObject([{ what: 'deleted the apply record of a prefix', prefix: 'prod/other/' }]);
});

test('a service is removed with its schemas and its records', async () => {
  rmSync(join(service, 'app.yaml'));
  rmdirSync(service);
  mkdirSync(join(root, 'services', 'next'));
  writeFileSync(join(root, 'services', 'next', 'app.yaml'), 'n: 1\n');
  await runEmergency(`${remove} --force`);
  expect([await stored(), await stored(schemas.current), await stored(keys.seen)]).toEqual([null, null, null]);
});

test("the manual's role for the person on call writes only the kill switch without a bypass", async () => {
  await succeed(/^skerry (access role set on-call .*)$/m.exec(page)?.[1] ?? '', bootstrapToken);
  const own = (await cli('access token create bob --role on-call', bootstrapToken)).out.trim();
  const setSwitch = async () => (await cli('kv set prod/shop/kill-switch.json {}', own)).code;
  await succeed('protect rm prod', bootstrapToken);
  await expect.poll(setSwitch, patience).toBe(0);
  expect((await cli('apply --stages 100% --bake 1ms --hold', own)).err).toMatch(/FORBIDDEN.*--bypass REASON/);
});
