import { utf8Decode } from '@skerry/base';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, range, twoRegions, until } from './party.ts';

let server: NatsServer;
afterEach(async () => {
  await closeParties();
  await removeServers();
});

describe.skipIf(!hasNatsServer)('a region log in JetStream (skipped without nats-server)', () => {
  beforeEach(async () => {
    server = await NatsServer.start({ config: 'single.conf' });
  });

  test('is published in order, acknowledged, and read from its beginning', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    two.read(one, 1);
    one.publishEach(1, 1000);
    await until('acknowledged', () => one.published === 1000);
    await until('read', () => two.lastEntry === 1000);
    expect(two.entries).toEqual(range(1, 1000));
    expect(two.batches.every(({ first, bytes }) => utf8Decode(bytes) === `${first}-${first}`)).toBe(true);
    expect(two.batches[0]).toMatchObject({ region: 'region-1', origin: one.origin, partition: 0 });
  });

  test.each([2, 731, 1000, 1001])('can be read from entry %d, followed by newly published entries', async (from) => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    for (const n of range(1, 500)) one.publish(2 * n - 1, 2 * n);
    await until('acknowledged', () => one.published === 1000);
    two.read(one, from);
    await until('it looked', () => two.metric('log_seeks_total') === 1 && (from > 1000 || two.lastEntry === 1000));
    one.publish(1001, 1002);
    await until('the added came', () => two.lastEntry === 1002);
    const begin = from % 2 === 0 ? from - 1 : from;
    expect(two.entries).toEqual(range(begin, 1002));
    expect(two.metric('log_seeks_total')).toBe(1);
  });

  test('leaves no request timer that would delay the exit, when its reader is closed', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    two.read(one, 1);
    one.publish(1);
    await until('read', () => two.lastEntry === 1);
    const [started, cleared] = [vi.spyOn(globalThis, 'setTimeout'), vi.spyOn(globalThis, 'clearTimeout')];
    onTestFinished(() => void vi.restoreAllMocks());
    await two.link.close();
    await closeParties();
    const timers = started.mock.results.filter((_, call) => started.mock.calls[call]?.[1] === 60_000);
    expect(timers).not.toHaveLength(0);
    expect(timers.filter(({ value }) => !cleared.mock.calls.some(([timer]) => timer === value))).toHaveLength(0);
  });

  test('accepts batches that exceed the NATS message size', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    const bytes = Uint8Array.from({ length: 2_500_000 }, (_, i) => (i * 13) % 241);
    one.publish(1);
    one.publish(2, 9, bytes);
    one.publish(10);
    await until('acknowledged', () => one.published === 10);
    two.read(one, 5);
    await until('read', () => two.batches.length === 2);
    expect(Buffer.compare(two.batches[0]?.bytes ?? new Uint8Array(), bytes)).toBe(0);
    expect(two.entries).toEqual(range(2, 10));
  });

  test('resumes at its position after a network partition heals', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    two.read(one, 1);
    one.publishEach(1, 10);
    await until('read', () => two.lastEntry === 10);
    two.link.cut(one.region);
    one.publishEach(11, 500);
    await until('acknowledged', () => one.published === 500);
    expect(two.lastEntry).toBe(10);
    two.link.heal(one.region);
    await until('read', () => two.lastEntry === 500);
    expect(two.entries).toEqual(range(1, 500));
  });

  test('acknowledges nothing beyond a dropped batch until that batch is published again', async () => {
    const one = new Party('region-1', {
      servers: [server.url],
      limits: { publishQueueBytesMax: 1000, partBytesMax: 1000 },
    });
    one.publish(1, 1, new Uint8Array(900));
    one.publish(2, 2, new Uint8Array(900));
    one.publish(3, 3, new Uint8Array(90));
    expect(one.metric('log_batches_dropped_total')).toBe(1);
    await until('the two were taken', () => one.metric('log_batches_published_total') === 2);
    expect(one.published).toBe(1);
    one.publish(2);
    one.publish(3);
    await until('all are claimed', () => one.published === 3);
  });

  test('works on a server that has less storage than the stream requests', async () => {
    await server.remove();
    const config = 'port: $NATS_PORT\njetstream { store_dir: $NATS_STORE, max_file_store: 300MB }';
    server = await NatsServer.start({ config });
    const [one, two] = await twoRegions({ servers: [server.url] });
    two.read(one, 1);
    one.publishEach(1, 10);
    await until('read and acknowledged', () => two.lastEntry === 10 && one.published === 10);
    expect(two.entries).toEqual(range(1, 10));
  });
});
