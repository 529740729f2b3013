import { afterEach, describe, expect, test } from 'vitest';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, range, twoRegions, until } from './party.ts';
import { Relay } from './relay.ts';

let relay: Relay | null = null;
afterEach(async () => {
  await closeParties();
  relay?.close();
  relay = null;
  await removeServers();
});

/** Regression tests for reported message broker bugs that can affect a link. */
describe.skipIf(!hasNatsServer)('known problems of NATS (skipped without nats-server)', () => {
  test('readers continue after JetStream loses messages that it acknowledged before syncing', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [server.url] });
    two.read(one, 1);
    one.publishEach(1, 100);
    await until('read', () => two.lastEntry === 100 && one.published === 100);
    server.pause();
    server.saveStore();
    server.resume();
    one.publishEach(101, 150);
    await until('read', () => two.lastEntry === 150 && one.published === 150);
    await server.kill();
    server.restoreStore();
    await server.start();

    // The stream now ends at 100. Its reader is ahead of it, and its publisher assumes that it ends at 150.
    one.publishEach(151, 160);
    await until('read on', () => two.lastEntry === 160);
    expect(two.entries).toEqual(range(1, 160));
    const three = new Party('region-3', { servers: [server.url] });
    three.knows(one);
    three.read(one, 91);
    await until('what there is', () => three.lastEntry === 160);
    expect(three.entries).toEqual([...range(91, 100), ...range(151, 160)]);
    // The replica that pulled the gap from its origin may find it in the log later, if that publishes it again.
    one.publishEach(101, 150);
    await until('what was missing', () => three.entries.length === 70);
    expect(three.entries.slice(20)).toEqual(range(101, 150));
  });

  test('a reader detects a stall that reports no lag (nats-server #8630), and resumes', async () => {
    const server = await NatsServer.start({ config: 'single.conf' });
    relay = await Relay.start(server.port);
    const one = new Party('region-1', { servers: [server.url] });
    const two = new Party('region-2', { servers: [relay.url], timing: { auditMs: 200 } });
    two.knows(one);
    two.read(one, 1);
    one.publishEach(1, 10);
    await until('read', () => two.lastEntry === 10);
    relay.swallow = true;
    one.publishEach(11, 20);
    await until('they are swallowed', () => relay?.swallowed === 10);
    await until('it is noticed', () => two.metric('log_stalls_total') > 0);
    expect(two.lastEntry).toBe(10);
    relay.swallow = false;
    await until('read on', () => two.lastEntry === 20);
    expect(two.entries).toEqual(range(1, 20));
    expect(two.metric('connects_total')).toBe(1);
  });
});
