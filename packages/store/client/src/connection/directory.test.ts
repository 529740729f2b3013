import { inspect } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import type { Client } from '../client.ts';
import { connectWith, type ConnectOptions } from '../connect.ts';
import { applied, FakeCluster, track } from '../testing/fake-cluster.ts';
import { ledRegion, sets } from '../testing/led-region.ts';

const layout = { 'region-1': ['a', 'b'], 'region-2': ['d', 'e'] };

/** The fake nodes advertise `ws://` addresses, and also accept `wss://`, as behind a proxy that ends TLS. */
async function connectTo(
  cluster: FakeCluster,
  options: Partial<ConnectOptions>,
): Promise<{ db: Client; warnings: string[] }> {
  const warnings: string[] = [];
  return { db: await cluster.connect({ ...options, onWarning: (message) => warnings.push(message) }), warnings };
}

describe('a client that was given only TLS endpoints (I17)', () => {
  it.each(['wss://a', 'https://a', 'WSS://a'])(
    'stays with %s when its node fails, and warns once',
    async (endpoint) => {
      const cluster = new FakeCluster(layout);
      const { db, warnings } = await connectTo(cluster, { endpoints: [endpoint] });
      cluster.onRequest = () => applied;
      cluster.dead.add('a');
      cluster.cut('a');
      const sent = track(db.set('k', 'v', { blocking: true }));
      await cluster.host.advance(60_000);
      expect(new Set(cluster.dials)).toEqual(new Set(['a']));
      cluster.dead.delete('a');
      await cluster.host.advance(5_000);
      expect(sent.value?.outcome).toBe('applied');
      expect(warnings).toEqual([expect.stringContaining('Skipping ws://a/')]);
    },
  );

  it.each(['ws://b', 'http://b', 'WS://b', 'b:7110', 'wss:7110'])('dials no leader at %s', async (clientUrl) => {
    const region = ledRegion(['b', 'b', 'b', 'b']);
    const members = [{ node: 'b' as never, role: 'voter' as const, clientUrl, adminUrl: '' }];
    region.welcome = (node) => region.welcomeOf(node, { members, leaders: ['b', 'b', 'b', 'b'] as never, regions: [] });
    const { db } = await connectTo(region, { endpoints: ['wss://a'] });
    await sets(region, db, 100);
    expect(region.dials).toEqual(['a']);
  });

  it('opens no plaintext connection for inRegion', async () => {
    const cluster = new FakeCluster(layout);
    const { db } = await connectTo(cluster, { endpoints: ['wss://a'] });
    track(db.inRegion('region-2').get('k'));
    await cluster.host.advance(5_000);
    expect(cluster.dials).toEqual(['a']);
  });

  it('fails over to a listed endpoint of another region', async () => {
    const cluster = new FakeCluster(layout);
    const { db } = await connectTo(cluster, { endpoints: ['wss://a', 'wss://d'], region: 'region-1' });
    cluster.kill('region-1');
    await cluster.host.advance(5_000);
    expect([db.connection?.url, new Set(cluster.dials)]).toEqual(['wss://d/', new Set(['a', 'd'])]);
  });

  it('still follows the advertised addresses that use TLS', async () => {
    const cluster = new FakeCluster(layout);
    const regions = [{ region: 'region-1' as never, clientUrls: ['ws://e', 'wss://b'] }];
    cluster.welcome = (node) => cluster.welcomeOf(node, { regions });
    const { db } = await connectTo(cluster, { endpoints: ['wss://a'] });
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(1_000);
    expect([db.connection?.url, cluster.dials.includes('e')]).toEqual(['wss://b/', false]);
  });

  it('warns once although the application connects again, and not without discovery', async () => {
    const cluster = new FakeCluster(layout);
    const warnings: string[] = [];
    const options = { endpoints: ['wss://a'], onWarning: (message: string) => warnings.push(message) };
    await cluster.connect({ ...options, discover: false });
    expect(warnings).toEqual([]);
    await cluster.connect(options);
    await cluster.connect(options);
    expect(warnings).toHaveLength(1);
  });
});

it('one plaintext endpoint accepts all advertised addresses', async () => {
  const cluster = new FakeCluster(layout);
  const { db, warnings } = await connectTo(cluster, { endpoints: ['wss://a', 'ws://b'] });
  cluster.kill('region-1');
  await cluster.host.advance(5_000);
  expect([db.connection?.region, warnings]).toEqual(['region-2', []]);
});

const tls = { ca: '-----BEGIN CERTIFICATE-----' };

it.each(['ws://me:SECRET@a', 'http://a', 'WS://a', 'a:7110'])('certificates with %s are refused', async (url) => {
  const { host } = new FakeCluster();
  const openSocket = vi.spyOn(host, 'openSocket');
  const connecting = connectWith(host, { endpoints: ['wss://b', url], tls }).catch((error: unknown) => error);
  await host.advance(100);
  expect(openSocket).not.toHaveBeenCalled();
  expect(String(await connecting)).toMatch(/^TypeError: .* does not use TLS.* allowPlaintext/);
  expect(inspect(await connecting)).not.toContain('SECRET');
});

it('allowPlaintext accepts an endpoint without TLS despite certificates', async () => {
  const { db, warnings } = await connectTo(new FakeCluster(), { endpoints: ['ws://a'], tls, allowPlaintext: true });
  expect([db.connection?.url, warnings]).toEqual(['ws://a/', []]);
});

it.each(['ws://me:SECRET@a', 'ws://a/?token=SECRET', 'ftp://me:SECRET@a', 'ws://me:SECRET/@a'])(
  'the error about the endpoint %s does not contain its secret',
  async (endpoint) => {
    const cluster = new FakeCluster();
    cluster.dead.add('a');
    const failed = cluster.connect({ endpoints: [endpoint] }).catch((error: unknown) => error);
    await cluster.host.advance(11_000);
    expect(await failed).toBeInstanceOf(Error);
    expect(inspect(await failed)).not.toContain('SECRET');
  },
);
