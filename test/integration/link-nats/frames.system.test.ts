import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, range, twoRegions, until } from './party.ts';

let server: NatsServer;
afterEach(async () => {
  await closeParties();
  await removeServers();
});

describe.skipIf(!hasNatsServer)('frames over NATS (skipped without nats-server)', () => {
  beforeEach(async () => {
    server = await NatsServer.start({ config: 'single.conf' });
  });

  test('all go to the same node of the target region, and to another node once that one stops', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    const others = [
      two,
      new Party('region-2', { servers: [server.url] }),
      new Party('region-2', { servers: [server.url] }),
    ];
    for (const other of others) other.knows(one);
    await until('the others are connected', () => others.every((party) => party.metric('connected') === 1));
    for (const n of range(1, 100)) one.send(two, String(n));
    await until('all came', () => others.reduce((sum, party) => sum + party.frames.length, 0) === 100);
    expect(two.texts).toEqual(range(1, 100).map(String));

    await two.close();
    const rest = others.slice(1);
    await until('one of the others gets them', () => {
      one.send(two, 'on');
      return rest.some((party) => party.texts.includes('on'));
    });
    expect(one.news).toEqual(['+region-2']);
  });

  test('count as keepalives, so that fewer pings are sent', async () => {
    const [one, two] = await twoRegions({ servers: [server.url], timing: { pingMs: 200 } });
    const [before, startMs] = [one.metric('pings_sent_total'), performance.now()];
    await until('six ping intervals have passed', () => {
      one.send(two, 'frame');
      two.send(one, 'frame');
      return performance.now() - startMs > 1_300;
    });
    expect(one.metric('pings_sent_total') - before).toBeLessThan(3);
    expect(one.news).toEqual(['+region-2']);
  });

  test('are split if they exceed the NATS message size, and are reassembled', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    const bytes = Uint8Array.from({ length: 3_000_000 }, (_, i) => (i * 7) % 251);
    one.link.send(two.region, bytes);
    one.send(two, 'after');
    await until('both came', () => two.frames.length === 2);
    expect(Buffer.compare(two.frames[0]?.bytes ?? new Uint8Array(), bytes)).toBe(0);
    expect(two.texts[1]).toBe('after');
  });

  test('are dropped and counted if they are too large or the send queue is full', async () => {
    const limits = { bytesMax: 10_000, partBytesMax: 1000, unsentBytesMax: 20_000 };
    const [one, two] = await twoRegions({ servers: [server.url], limits });
    one.link.send(two.region, new Uint8Array(10_001));
    expect(one.metric('frames_dropped_oversized_total')).toBe(1);
    for (const _ of range(1, 3)) one.link.send(two.region, new Uint8Array(9000));
    expect(one.metric('frames_dropped_unsent_total')).toBe(1);
    await until('the two that fitted came', () => two.frames.length === 2);
    expect(two.frames.every(({ bytes }) => bytes.length === 9000)).toBe(true);
  });

  test('are ignored if they come from another cluster or an unknown region', async () => {
    const [one, two] = await twoRegions({ servers: [server.url] });
    const foreign = new Party('region-1', { servers: [server.url], cluster: 'other' });
    const stranger = new Party('region-9', { servers: [server.url] });
    foreign.knows(two);
    stranger.knows(two);
    await until('the strangers are there', () => stranger.metric('connected') + foreign.metric('connected') === 2);
    foreign.send(two, 'foreign');
    stranger.send(two, 'stranger');
    await until('it was refused', () => two.metric('frames_unwelcome_total') === 1);
    one.send(two, 'known');
    await until('the known one came', () => two.frames.length > 0);
    expect(two.texts).toEqual(['known']);
    expect([...foreign.news, ...stranger.news]).toEqual([]);
  });
});
