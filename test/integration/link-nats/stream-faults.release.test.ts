import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Admin, logSubject, streamName } from './admin.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { block, closeParties, type Party, range, twoRegions, until } from './party.ts';

describe.skipIf(!hasNatsServer)('a stream (skipped without nats-server)', () => {
  let server: NatsServer;
  let admin: Admin;
  let one: Party;
  let two: Party;
  beforeEach(async () => {
    server = await NatsServer.start({ config: 'single.conf' });
    admin = await Admin.connect(server);
    [one, two] = await twoRegions({ servers: [server.url], limits: { duplicateWindowMs: 100 } });
  });
  afterEach(async () => {
    await admin.close();
    await closeParties();
    await removeServers();
  });

  async function publishAndRead(count: number): Promise<void> {
    two.read(one, 1);
    one.publishEach(1, count);
    await until('read', () => two.lastEntry === count && one.published === count);
  }

  test('that is purged has a gap for late readers, and still delivers new entries', async () => {
    one.publishEach(1, 100);
    await until('acknowledged', () => one.published === 100);
    await admin.streams.purge(streamName);
    two.read(one, 51);
    await until('it looked', () => two.metric('log_seeks_total') > 0);
    one.publishEach(101, 110);
    await until('the new came', () => two.lastEntry === 110);
    expect(two.entries).toEqual(range(101, 110));
  });

  test('that is deleted is recreated by its publisher, and readers resume by log position, not by stream sequence', async () => {
    await publishAndRead(100);
    await admin.streams.delete(streamName);
    one.publishEach(101, 110);
    await until('the new came', () => two.lastEntry === 110);
    expect(two.entries).toEqual(range(1, 110));
    const { state } = await admin.streams.info(streamName);
    expect(state.last_seq).toBe(10);
  });

  test('that another client recreated with more messages is read from the correct log position', async () => {
    await publishAndRead(100);
    const { config } = await admin.streams.info(streamName);
    await admin.streams.delete(streamName);
    await admin.streams.add({ name: config.name, subjects: config.subjects });
    // Sequence 101, where the old reader would resume, holds entry 51 in this stream.
    await admin.repeat(one, [...range(1, 50), ...range(1, 200)]);
    await until('the new came', () => two.lastEntry === 200);
    expect(two.entries.slice(0, 100)).toEqual(range(1, 100));
    expect(two.entries.slice(100)).toEqual(range(101, 200));
  });

  test('gets its configured limits back when the publisher reconnects, and keeps its messages', async () => {
    await publishAndRead(10);
    await admin.streams.update(streamName, { max_bytes: 5_000_000 });
    await server.kill();
    await server.start();
    one.publish(11);
    await until('published', () => one.published === 11);
    await admin.close();
    admin = await Admin.connect(server);
    const { config, state } = await admin.streams.info(streamName);
    expect(config.max_bytes).toBe(1024 ** 3);
    expect(state.messages).toBe(11);
  });

  test('delivers duplicates unchanged if they fall outside its duplicate window', async () => {
    await publishAndRead(10);
    await admin.repeat(one, [4, 5, 6]);
    one.publish(11);
    await until('the new came', () => two.lastEntry === 11);
    expect(two.entries).toEqual([...range(1, 10), 4, 5, 6, 11]);
    // A late repetition at the end does not mislead one who begins.
    await admin.repeat(one, [2, 3]);
    two.batches.length = 0;
    two.read(one, 9);
    await until('it came', () => two.entries.includes(11));
    expect(two.entries).toEqual(expect.arrayContaining([9, 10, 11]));
  });

  test('with a gap delivers the entries after the gap', async () => {
    one.publishEach(1, 5);
    one.publishEach(9, 12);
    await until('acknowledged', () => one.metric('log_batches_published_total') === 9);
    // The replica skips entries that it has trimmed, and waits for no acknowledgment of them.
    expect(one.published).toBe(12);
    two.read(one, 7);
    await until('it came', () => two.lastEntry === 12);
    expect(two.entries).toEqual(range(9, 12));
  });

  test('that rejects a large message still accepts later small ones', async () => {
    one.publish(1);
    await until('acknowledged', () => one.published === 1);
    await admin.streams.update(streamName, { max_msg_size: 10_000 });
    one.publish(2, 2, new Uint8Array(300_000));
    await until('refused', () => one.metric('log_batches_refused_total') === 1);
    one.publish(3);
    await until('the small one is taken', () => one.metric('log_batches_published_total') === 2);
  });

  test('with malformed messages counts them and delivers the valid ones', async () => {
    one.publishEach(1, 3);
    await until('acknowledged', () => one.published === 3);
    await admin.publish(logSubject(one), 'garbage');
    one.publishEach(4, 6);
    two.read(one, 1);
    await until('all came', () => two.lastEntry === 6);
    expect(two.entries).toEqual(range(1, 6));
    expect(two.metric('log_malformed_total')).toBe(1);
  });

  test('resumes at the log position of a reader that was paused while its consumer was removed', async () => {
    await publishAndRead(20);
    for await (const { name } of admin.consumers.list(streamName)) await admin.consumers.delete(streamName, name);
    one.publishEach(21, 30);
    await until('acknowledged', () => one.published === 30);
    block(2500);
    await until('the new came', () => two.lastEntry === 30);
    expect(two.entries).toEqual(range(1, 30));
  });
});
