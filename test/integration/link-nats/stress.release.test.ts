import { setTimeout as delay } from 'node:timers/promises';
import { partitionId, regionId } from '@skerry/base';
import { afterEach, describe, expect, test } from 'vitest';
import { Admin } from './admin.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, freeze, historyOf, partition0, Party, range, twoRegions, until } from './party.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const base = 'port: $NATS_PORT\nhost: 127.0.0.1\njetstream { store_dir: $NATS_STORE }\n';

// Skipped without nats-server.
describe.skipIf(!hasNatsServer)('during a fault that outlasts all its timeouts, a link', () => {
  test.each([
    ['its event loop is blocked again and again', false],
    ['the machine is paused again and again, with the server', true],
  ])('keeps its connection and its regions while %s', async (_, pausesServer) => {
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

  test('delivers a whole log to a slow reader, without a reconnect', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [server.url] });
    const bytes = new Uint8Array(100_000);
    for (const entry of range(1, 300)) one.publish(entry, entry, bytes);
    await until('acknowledged', () => one.published === 300);
    // 4.5 s in all, longer than a server or a client may be silent.
    two.blockMs = 15;
    two.read(one, 1);
    await until('all came', () => two.lastEntry === 300);
    expect(two.entries).toEqual(range(1, 300));
    expect(two.metric('connects_total')).toBe(1);
  });
});

// Skipped without nats-server.
describe.skipIf(!hasNatsServer)('with many logs, a link', () => {
  test('reads many logs concurrently without exceeding the max_pending limit of the server', async () => {
    const server = await NatsServer.start({ config: `${base}max_pending: 8MB` });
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
  });

  test('sends no request that crashes nats-server 2.9.10 (nil pointer) while 120 streams are being created', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [server.url] });
    const admin = await Admin.connect(server);
    const reader = new Party('region-3', { servers: [server.url], timing: { retryMsMin: 1, retryMsMax: 2 } });
    const names = range(100, 219).map((n) => `region-${n}`);
    for (const name of names) {
      const region = regionId(name);
      reader.link.log.subscribe(partition0, { region, origin: one.origin }, 1);
    }
    await until('all ask', () => reader.metric('log_read_failures_total') > 2 * names.length);
    for (const name of names) {
      await admin.streams.add({ name: `SKERRY_test_${name}`, subjects: [`skerry.test.log.${name}.>`] });
    }
    await admin.close();
    // The server's end by itself fails the test when it is removed.
    two.read(one, 1);
    one.publishEach(1, 10);
    await until('the entries arrive', () => two.lastEntry === 10);
  });
});
