import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, describe, expect, test } from 'vitest';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, freeze, historyOf, Party, twoRegions, until } from './party.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const listen = 'port: $NATS_PORT\nhost: 127.0.0.1\n';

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
});
