import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nkeys } from '@nats-io/transport-node';
import { afterEach, describe, expect, test } from 'vitest';
import { Admin, streamName } from './admin.ts';
import { hasNatsServer, NatsServer, removeServers, samples } from './nats-server.ts';
import { createOperator, seedOf } from './operator.ts';
import { closeParties, Party, twoRegions, until, type PartyOptions } from './party.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const base = 'port: $NATS_PORT\nhost: 127.0.0.1\njetstream { store_dir: $NATS_STORE }\n';
const timing = { pingMs: 50, retryMsMin: 20, retryMsMax: 100 };
const large = new Uint8Array(200_000).fill(7);

async function expectReplication(one: Party, two: Party): Promise<void> {
  two.read(one, 1);
  one.publish(1, 1, large);
  one.link.send(two.region, large);
  await until('the entry and the frame arrive', () => two.lastEntry === 1 && two.frames.length === 1);
  expect([one.link.error(), two.link.error()]).toEqual([null, null]);
}

describe.skipIf(!hasNatsServer)('a credentials file (skipped without nats-server)', () => {
  test.each(['\n', '\r\n'])('authenticates with a JWT, in lines that end with %j', async (newline) => {
    const { config, credentials } = createOperator();
    const server = await NatsServer.start({ config: base + config });
    server.write('user.creds', credentials.replaceAll('\n', newline));
    const credentialsFile = join(server.folder, 'user.creds');
    await expectReplication(...(await twoRegions({ servers: [server.url], credentialsFile })));
  });

  test('authenticates with an NKey seed, and is read again after a refusal', async () => {
    const user = nkeys.createUser();
    const config = `${base}authorization { users: [{ nkey: ${user.getPublicKey()} }] }`;
    const server = await NatsServer.start({ config });
    server.write('user.nk', seedOf(nkeys.createUser()));
    const credentialsFile = join(server.folder, 'user.nk');
    const one = new Party('region-1', { servers: [server.url], credentialsFile, timing });
    await until('the link is refused', () => one.metric('connect_failures_total') > 0);
    expect(one.link.error()).toContain('Authorization Violation');
    server.write('user.nk', `${seedOf(user)}\n`);
    await until('the link is connected', () => one.metric('connected') === 1);
    expect(one.link.error()).toBeNull();
  });
});

describe.skipIf(!hasNatsServer)('a NATS user (skipped without nats-server)', () => {
  const minimal = readFileSync(join(samples, 'permissions.conf'), 'utf8');

  async function restrictedTo(permissions: string): Promise<[NatsServer, PartyOptions]> {
    const users = '{ user: me, password: a, permissions: { include user.inc } }, { user: free, password: a }';
    const server = await NatsServer.prepare({ config: `${base}authorization { users: [${users}] }` });
    server.write('user.inc', permissions);
    await server.start();
    return [server, { servers: [`nats://me:a@127.0.0.1:${server.port}`], timing }];
  }

  const unrestricted = ({ port }: NatsServer): PartyOptions => ({
    servers: [`nats://free:a@127.0.0.1:${port}`],
    timing,
  });

  test('with the documented permissions replicates without a violation', async () => {
    const [server, options] = await restrictedTo(minimal.replaceAll('"skerry.>"', '"skerry.test.>"'));
    await expectReplication(...(await twoRegions(options)));
    expect(server.log).not.toContain('Violation');
  });

  test('that is limited to skerry.> can send large frames, and the link reports JetStream as denied until it is allowed', async () => {
    const [server, options] = await restrictedTo('publish: "skerry.>", subscribe: "skerry.>"');
    const warnings: string[] = [];
    const log = { info: () => {}, warn: (fields: object) => void warnings.push(JSON.stringify(fields)) };
    const [one, two] = await twoRegions({ ...options, log });
    one.link.send(two.region, large);
    await until('the frame arrives', () => two.frames[0]?.bytes.length === large.length);
    await until('it was denied repeatedly', () => one.metric('permission_errors_total') > 3);
    expect(one.link.error()).toMatch(/Permissions Violation for Publish to "\$JS\.API\.(STREAM\.)?INFO/);
    const denials = (): string[] => warnings.filter((line) => line.includes('$JS.API.INFO'));
    await until('both have logged the denial', () => denials().length >= 2);
    expect(denials()).toHaveLength(2);
    server.write('user.inc', minimal);
    server.reload();
    await until('the error ends', () => one.link.error() === null);
  });

  test('that may not publish to one region sees that region as down, and the others as up', async () => {
    const [server, options] = await restrictedTo('publish: { deny: "skerry.test.node.region-2.*.frame" }');
    const one = new Party('region-1', options);
    const [two, three] = [new Party('region-2', unrestricted(server)), new Party('region-3', unrestricted(server))];
    one.knows(two, three);
    for (const other of [two, three]) other.knows(one);
    await until('both are up', () => one.news.length === 2);
    one.send(two, 'denied');
    await until('it was denied repeatedly', () => one.metric('permission_errors_total') > 5);
    expect(one.news.slice(2)).toEqual(['-region-2']);
    expect(one.link.error()).toContain('skerry.test.node.region-2');
    server.write('user.inc', minimal);
    server.reload();
    await until('the region is up again', () => one.news.at(-1) === '+region-2');
    one.send(two, 'allowed');
    await until('the frame arrives', () => two.texts.includes('allowed'));
  });

  test('that may not subscribe to frames is not reported as up until it gets the permission', async () => {
    const [server, options] = await restrictedTo('subscribe: { deny: "skerry.test.node.region-1.*.frame" }');
    const [one, two] = [new Party('region-1', options), new Party('region-2', unrestricted(server))];
    one.knows(two);
    two.knows(one);
    await until('it was denied repeatedly', () => one.metric('permission_errors_total') > 5);
    expect([...one.news, ...two.news]).toEqual([]);
    expect(one.link.error()).toContain('Permissions Violation for Subscription to');
    server.write('user.inc', minimal);
    server.reload();
    await until('the region is up', () => two.news.includes('+region-1'));
    two.send(one, 'allowed');
    await until('the frame arrives', () => one.texts.includes('allowed'));
  });
});

// Needs a real nats-server.
test.skipIf(!hasNatsServer)(
  'a server that limits duplicate_window to 30 s accepts the stream and updates of its limits (skipped without nats-server)',
  async () => {
    const server = await NatsServer.start({ config: base.replace(' }', ', limits { duplicate_window: "30s" } }') });
    await expectReplication(...(await twoRegions({ servers: [server.url] })));
    const next = new Party('region-1', { servers: [server.url], limits: { streamBytesMax: 2 ** 24 } });
    next.publish(2);
    await until('the entry is stored', () => next.published === 2);
    const admin = await Admin.connect(server);
    const { config } = await admin.streams.info(streamName);
    await admin.close();
    expect(config).toMatchObject({ max_bytes: 2 ** 24, duplicate_window: 30e9 });
  },
);
