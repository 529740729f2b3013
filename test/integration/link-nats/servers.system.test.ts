import { setTimeout as delay } from 'node:timers/promises';
import { partitionId } from '@skerry/base';
import { afterEach, describe, expect, test } from 'vitest';
import { freePorts } from '../../lib/ports.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, twoRegions, until } from './party.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const listen = 'port: $NATS_PORT\nhost: 127.0.0.1\n';
const jetstream = 'jetstream { store_dir: $NATS_STORE }\n';

const historyOf = (party: Party): object => ({ connects: party.metric('connects_total'), news: party.news });

/** Blocks the event loop without using the CPU. */
function freeze(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

describe.skipIf(!hasNatsServer)('a link to NATS (skipped without nats-server)', () => {
  test('fails over to the next server when its server hangs with megabytes unsent', async () => {
    const hanging = await NatsServer.start({ config: 'single.conf' });
    const next = await NatsServer.prepare({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [hanging.url, next.url] });
    await next.start();
    hanging.pause();
    for (let i = 0; i < 12; i++) one.link.send(two.region, new Uint8Array(1_000_000));
    await until('the regions meet again', () => one.news.length >= 3 && two.news.length >= 3);
    hanging.resume();
    // No event shows that a link is stable. This wait exceeds the time after which it would leave a server or a region.
    await delay(3500);
    expect([historyOf(one), historyOf(two)]).toEqual([
      { connects: 2, news: ['+region-2', '-region-2', '+region-2'] },
      { connects: 2, news: ['+region-1', '-region-1', '+region-1'] },
    ]);
    expect(one.losses).toEqual(['the server sent nothing for 3000 ms']);
  });

  test('does not count pings as missed while its own process is paused', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [server.url] });
    const missed = one.metric('pings_missed_total');
    one.link.cut(two.region);
    // This sends a ping.
    one.link.heal(two.region);
    freeze(1100);
    await until('the region is up again', () => one.news.length === 3);
    expect(one.metric('pings_missed_total')).toBe(missed);
  });

  test.each([
    ['its event loop is blocked again and again', false],
    ['the machine is paused again and again, with the server', true],
  ])('keeps its connection and its regions while %s', { tags: 'slow' }, async (_, pausesServer) => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [server.url] });
    if (pausesServer) server.pause();
    for (let i = 0; i < 6; i++) {
      freeze(1100);
      // Overdue timers run between the pauses.
      await delay(1);
    }
    server.resume();
    await until('a frame passes', () => {
      one.send(two, 'after');
      return two.frames.length > 0;
    });
    expect([historyOf(one), historyOf(two)]).toEqual([
      { connects: 1, news: ['+region-2'] },
      { connects: 1, news: ['+region-1'] },
    ]);
  });

  test('does not connect to a tls:// address whose server has no TLS', async () => {
    const server = await NatsServer.start({ config: `${listen}authorization { user: me, password: secret }` });
    const one = new Party('region-1', { servers: [server.url.replace('nats://', 'tls://me:secret@')] });
    await until('it was tried', () => one.metric('connect_failures_total') > 1);
    expect(one.metric('connected')).toBe(0);
  });

  test.each([
    ['a:b:c', 'a:b:c'],
    ['a:b@c/d%e', 'a%3Ab%40c%2Fd%25e'],
  ])('authenticates with the password %s, written in the URL as %s', async (password, written) => {
    const server = await NatsServer.start({ config: `${listen}authorization { user: me, password: "${password}" }` });
    const one = new Party('region-1', { servers: [server.url.replace('nats://', `nats://me:${written}@`)] });
    await until('it is in', () => one.metric('connected') === 1);
  });

  test('creates its stream in a NATS cluster that has less storage than requested', { tags: 'slow' }, async () => {
    const ports = await freePorts(3);
    const routes = ports.map((port) => `"nats-route://127.0.0.1:${port}"`).join(', ');
    const servers = await Promise.all(
      ports.map((port, i) =>
        NatsServer.start({
          config: `${listen}server_name: n${i}
            jetstream { store_dir: $NATS_STORE, max_file_store: 100MB }
            cluster { name: c, host: 127.0.0.1, port: ${port}, routes: [${routes}] }`,
        }),
      ),
    );
    const one = new Party('region-1', { servers: servers.map(({ url }) => url) });
    one.publish(1);
    await until('the log takes it', () => one.published === 1, 40_000);
  });

  test(
    'reads many logs concurrently without exceeding the max_pending limit of the server',
    { tags: 'slow' },
    async () => {
      const server = await NatsServer.start({ config: `${listen}${jetstream}max_pending: 8MB` });
      const [one, two] = await twoRegions({ servers: [server.url], limits: { readWindowBytesMax: 2 * 1024 * 1024 } });
      const [partitions, batches] = [6, 80];
      const { region, origin } = one;
      const bytes = new Uint8Array(62_000);
      for (let entry = 1; entry <= batches; entry++) {
        for (let p = 0; p < partitions; p++)
          one.link.log.publish({ partition: partitionId(p), region, origin, first: entry, last: entry, bytes });
      }
      await until('all is in the log', () => one.metric('log_batches_published_total') === partitions * batches);
      two.blockMs = 5;
      for (let p = 0; p < partitions; p++) two.link.log.subscribe(partitionId(p), { region, origin }, 1);
      await until('all came', () => two.batches.length >= partitions * batches);
      expect([two.batches.length, two.metric('connects_total')]).toEqual([partitions * batches, 1]);
    },
  );
});
