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

describe.skipIf(!hasNatsServer)('a link to NATS (skipped without nats-server)', () => {
  test('leaves a server that hangs with megabytes pending for the next of its list', async () => {
    const hanging = await NatsServer.start({ config: 'single.conf' });
    const next = await NatsServer.prepare({ config: 'single.conf' });
    const [one, two] = await twoRegions({ servers: [hanging.url, next.url] });
    await next.start();
    // On a busy machine, a party can reconnect before this point, so only what follows the pause counts.
    const connects = (party: Party): number => party.metric('connects_total');
    const [oneBefore, twoBefore, newsBefore] = [connects(one), connects(two), one.news.length];
    hanging.pause();
    for (let i = 0; i < 12; i++) one.link.send(two.region, new Uint8Array(1_000_000));
    await until('region-1 is connected to the next', () => connects(one) > oneBefore);
    await until('region-2 is connected to the next', () => connects(two) > twoBefore);
    await until('regions meet there', () => one.news.slice(newsBefore).includes('+region-2'));
    hanging.resume();
  });

  test('refuses a server without TLS that is given as tls://, and says nothing to it in clear', async () => {
    const server = await NatsServer.start({ config: `${listen}authorization { user: me, password: secret }` });
    const one = new Party('region-1', { servers: [server.url.replace('nats://', 'tls://me:secret@')] });
    await until('it was tried', () => one.metric('connect_failures_total') > 1);
    expect(one.metric('connected')).toBe(0);
  });

  test.each([
    ['a:b:c', 'a:b:c'],
    ['a:b@c/d%e', 'a%3Ab%40c%2Fd%25e'],
  ])('enters with the password %s, written as %s', async (password, written) => {
    const server = await NatsServer.start({ config: `${listen}authorization { user: me, password: "${password}" }` });
    const one = new Party('region-1', { servers: [server.url.replace('nats://', `nats://me:${written}@`)] });
    await until('it is in', () => one.metric('connected') === 1);
  });

  test('makes its log in a cluster whose servers have less room than asked for', { tags: 'slow' }, async () => {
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

  test('asks of many logs together no more than the server holds for it', { tags: 'slow' }, async () => {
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
  });
});
