import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/harness/cluster.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { freePorts } from '../../support/ports.ts';
import { Admin, streamName } from './admin.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, twoRegions, until } from './party.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const mib = 1024 * 1024;
const listen = 'port: $NATS_PORT, host: 127.0.0.1\n';
const eventually = { timeout: 20_000, interval: 20 };

// Skipped without nats-server.
describe.skipIf(!hasNatsServer)("JetStream's limits", () => {
  test('a region without a stream reports the remedy, and gets its stream when another region shrinks its own', async () => {
    const server = await NatsServer.start({
      config: `${listen}jetstream { store_dir: $NATS_STORE, max_file_store: 8MB }`,
    });
    const other = (streamBytesMax: number): Party =>
      new Party('region-9', { servers: [server.url], limits: { streamBytesMax } });
    const greedy = other(8 * mib);
    await until('all storage is reserved', () => greedy.metric('log_writable') === 1);
    await greedy.close();
    const settings = { link: 'nats', natsServers: [server.url], natsStreamBytesMax: 3 * mib };
    const cluster = await Cluster.start({ sizes: [1], settings, launcher: inThisProcess });
    onTestFinished(async () => {
      await cluster.stop();
      cluster.remove();
    });
    const node = cluster.nodes[0]!;
    const status = async (): Promise<string> => JSON.stringify(await node.status(60_000));
    await expect.poll(status, eventually).toMatch(/no storage left for the stream SKERRY_.*Lower natsStreamBytesMax/);
    expect(await node.metric('skerry_link_log_unavailable')).toBe(1);

    other(4 * mib);
    const admin = await Admin.connect(server);
    onTestFinished(() => admin.close());
    const sizes = async (): Promise<number[]> =>
      (await admin.streams.list().next()).map(({ config }) => config.max_bytes).sort();
    await expect.poll(sizes, eventually).toEqual([3 * mib, 4 * mib]);
    await expect.poll(status, eventually).not.toContain('no storage left');
  });

  test("a region's stream stays in its own NATS cluster, although another has more storage", async () => {
    const ports = await freePorts(4);
    const address = (at: number): string => `127.0.0.1:${ports[at]}`;
    const gateways = `[{ name: small, url: "nats://${address(1)}" }, { name: large, url: "nats://${address(3)}" }]`;
    const start = (name: string, at: number, size: string): Promise<NatsServer> =>
      NatsServer.start({
        config: `${listen}server_name: ${name}
          jetstream { store_dir: $NATS_STORE, max_file_store: ${size} }
          cluster { name: ${name}, listen: "${address(at)}", routes: ["nats://${address(at)}"] }
          gateway { name: ${name}, listen: "${address(at + 1)}", gateways: ${gateways} }`,
      });
    const [small] = await Promise.all([start('small', 0, '5MB'), start('large', 2, '64MB')]);
    const party = new Party('region-1', { servers: [small.url], limits: { streamBytesMax: 8 * mib } });
    await expect.poll(() => party.metric('log_writable'), { ...eventually, timeout: 60_000 }).toBe(1);
    const admin = await Admin.connect(small);
    onTestFinished(() => admin.close());
    expect(await admin.streams.info(streamName)).toMatchObject({
      cluster: { name: 'small' },
      config: { max_bytes: 4 * mib },
    });
  });

  test("the server's default limit of consumers does not apply, and a reader reports an operator's limit", async (context) => {
    const server = await NatsServer.start({ config: 'single.conf' });
    // Earlier servers have no default limit, and cannot change the limit of a stream.
    context.skip(!/Version: +2\.(1[5-9]|[2-9]\d)\./.test(server.log), 'nats-server has the default limit from 2.15');
    const [one, two] = [
      new Party('region-1', { servers: [server.url] }),
      new Party('region-2', { servers: [server.url] }),
    ];
    const admin = await Admin.connect(server);
    onTestFinished(() => admin.close());
    const limit = async (): Promise<number> => (await admin.streams.info(streamName)).config.max_consumers;
    await expect.poll(limit, eventually).toBeGreaterThan(1_000);

    await admin.streams.update(streamName, { max_consumers: 1 } as object);
    await admin.consumers.add(streamName, { name: 'other' });
    one.publish(1);
    two.read(one, 1);
    await until('the reader is refused', () => two.metric('log_unavailable') === 1);
    expect(two.link.streamProblems()).toMatchObject([{ todo: expect.stringContaining('Raise max_consumers') }]);
    await admin.streams.update(streamName, { max_consumers: 10 } as object);
    await until('the entry arrives', () => two.lastEntry === 1);
    expect(two.link.streamProblems()).toEqual([]);
  });
});

// Skipped without nats-server.
describe.skipIf(!hasNatsServer)('a stream that stays unreadable', () => {
  const timing = { retryMsMax: 40, auditMs: 60 };

  test('is reported with its domain, but only while its region is up', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [server.url], timing, domains: { 'region-1': 'elsewhere' } });
    two.read(one, 1);
    await until('the stream is reported', () => two.metric('log_unavailable') === 1);
    // One failure is not enough.
    expect(two.metric('log_read_failures_total')).toBeGreaterThan(1);
    expect(two.link.streamProblems()).toEqual([
      {
        what: expect.stringMatching(/^region-1 is up, but .* SKERRY_\S+ in the JetStream domain elsewhere \(.+\)/),
        todo: expect.stringContaining('remove domain'),
      },
    ]);
    await one.close();
    await until('the region is down', () => two.news.at(-1) === '-region-1');
    expect(two.link.streamProblems()).toEqual([]);
  });

  test('is reported if its consumers send nothing, until they do', async () => {
    const config = (denied: string): string =>
      `${listen}jetstream { store_dir: $NATS_STORE }\nno_auth_user: u\n` +
      `authorization { users: [{ user: u, password: p, permissions: { publish: { deny: "${denied}" } } }] }`;
    const server = await NatsServer.start({ config: config('$JS.API.CONSUMER.MSG.NEXT.>') });
    const [one, two] = await twoRegions({ servers: [server.url], timing });
    await until('the stream exists', () => one.metric('log_writable') === 1);
    two.read(one, 1);
    await until('the stream is reported', () => two.metric('log_unavailable') === 1);
    expect(two.link.streamProblems()).toMatchObject([{ what: expect.stringContaining('its consumer sends nothing') }]);
    server.write('nats.conf', config('nothing'));
    server.reload();
    one.publish(1);
    await until('the entry arrives', () => two.lastEntry === 1);
    expect(two.link.streamProblems()).toEqual([]);
  });
});
