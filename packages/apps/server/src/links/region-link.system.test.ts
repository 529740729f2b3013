import { nodeId, partitionId, regionId, replicaId, type RegionId } from '@skerry/base';
import type { LinkEvents, RegionDirectoryEntry, RegionLink } from '@skerry/replica';
import { afterEach, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { contactsOf, LinkedRegions } from './region-link.ts';
import { silentLog } from '../../../node/src/testing/logs.ts';
import { TestRegion } from '../testing/region.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

const regions: TestRegion[] = [];
const servers: TestServer[] = [];
afterEach(async () => {
  for (const region of regions.splice(0)) {
    await region.stop();
    expect(region.fatals).toEqual([]);
  }
  for (const server of servers.splice(0)) await server.kill();
});

const [r1, r2, r3] = ['region-1', 'region-2', 'region-3'].map(regionId) as [RegionId, RegionId, RegionId];

function entry(region: RegionId, change: Partial<RegionDirectoryEntry> = {}): RegionDirectoryEntry {
  return { region, self: false, evicted: false, nodes: [], urls: [`ws://${region}:1`], ...change };
}

/** A link that records the calls that it receives. */
function fakeLink(): { links: LinkedRegions; told: unknown[]; heard: unknown[]; events: () => LinkEvents } {
  const told: unknown[] = [];
  const heard: unknown[] = [];
  let given: LinkEvents | null = null;
  const link: RegionLink = {
    send: (...args) => told.push(['send', ...args]),
    log: {
      publish: (...args) => told.push(['publish', ...args]),
      subscribe: (...args) => told.push(['subscribe', ...args]),
    },
    setRegions: (...args) => told.push(['setRegions', ...args]),
    cut: (region) => told.push(['cut', region]),
    heal: (region) => told.push(['heal', region]),
    metrics: () => ({ link_anything: 1 }),
    close: async () => void told.push(['close']),
  };
  const make = (events: LinkEvents) => {
    given = events;
    return {
      link,
      upgrade: null,
      refusals: () => new Map(),
      error: () => null,
      reportRejection: () => {},
      removedBy: () => [],
      via: () => null,
      terminate: () => {},
    };
  };
  const links = new LinkedRegions(
    make,
    {
      receive: (...args) => heard.push(['receive', ...args]),
      entries: (...args) => heard.push(['entries', ...args]),
      published: (...args) => heard.push(['published', ...args]),
      regionUp: (region) => heard.push(['up', region]),
      introduce: () => Uint8Array.of(0),
      admit: () => ({ pairing: 'any' }),
      regionDown: (region) => heard.push(['down', region]),
    },
    silentLog(),
  );
  return { links, told, heard, events: () => given! };
}

test('the inter-region link is given all other regions, including evicted ones, which must learn of their eviction when they return', () => {
  const { links, told } = fakeLink();
  links.setRegions([entry(r1, { self: true }), entry(r2), entry(r3, { evicted: true })]);
  const admitted = [r2, r3].map((region) => ({ region, pairing: `1.${region}` }));
  for (const life of [0, 1]) links.setLives({ life, isRemoved: false, admitted, refused: [] });
  const contacts = admitted.map((admits) => ({ region: admits.region, urls: [`ws://${admits.region}:1`], admits }));
  // Nobody is dialed before this region has a life to show.
  const unavailable = ['setRegions', [], expect.stringContaining('reaches no leader')];
  expect(told).toEqual([unavailable, unavailable, ['setRegions', contacts, undefined]]);
  links.setRegions([entry(r1, { self: true, stranded: true }), entry(r2), entry(r3)]);
  expect(told.at(-1)).toEqual(unavailable);
  expect(links.describe()).toEqual([
    { region: r2, up: false, via: null },
    { region: r3, up: false, via: null },
  ]);
});

test("a region's contact URLs are those of its nodes, then the configured ones, without duplicates", () => {
  const nodes = ['ws://n1:1', 'ws://n2:1'].map((peerUrl, i) => ({
    node: nodeId(`n${i}`),
    peerUrl,
    clientUrl: '',
    adminUrl: '',
  }));
  const urls = ['ws://configured:1', 'ws://n1:1'];
  expect(contactsOf(entry(r2, { nodes, urls })).urls).toEqual(['ws://n1:1', 'ws://n2:1', 'ws://configured:1']);
});

test('frames, batches and subscriptions reach the link, and its events are forwarded and tracked', () => {
  const { links, told, heard, events } = fakeLink();
  const [partition, origin] = [partitionId(0), replicaId(7)];
  const frame = Uint8Array.of(1);
  const batch = { partition, origin, region: r1, first: 1, last: 1, bytes: frame };
  const log = { region: r2, origin };
  links.performEffects({
    frames: [{ region: r2, frame }],
    batches: [batch],
    subscriptions: [{ partition, origin: log, from: null }],
  });
  expect(told).toEqual([
    ['send', r2, frame],
    ['publish', batch],
    ['subscribe', partition, log, null],
  ]);
  links.setRegions([entry(r2), entry(r3)]);
  const up = (): string[] => links.describe().flatMap(({ region, up: isUp }) => (isUp ? [region] : []));
  events().regionUp(r2);
  expect([up(), links.metrics()]).toMatchObject([[r2], { link_anything: 1, link_regions_up: 1 }]);
  events().regionDown(r2);
  events().receive(r2, frame);
  expect([up(), heard]).toEqual([
    [],
    [
      ['up', r2],
      ['down', r2],
      ['receive', r2, frame],
    ],
  ]);
});

test('injected cuts reach the link, and are listed until they are healed', () => {
  const { links, told } = fakeLink();
  links.cut(r2);
  links.cut(r3);
  links.heal(r2);
  expect(links.cutRegions()).toEqual([r3]);
  expect(told).toEqual([
    ['cut', r2],
    ['cut', r3],
    ['heal', r2],
  ]);
});

test('the replica is given the configured regions, and whether the inter-region link stores messages in a log', async () => {
  const server = await startTestServer({ regions: 'region-2=ws://127.0.0.1:1' });
  servers.push(server);
  expect(server.coreOptions).toMatchObject({
    regions: [{ region: r2, urls: ['ws://127.0.0.1:1'] }],
    linkHasLog: false,
  });
});

test('the peer port handles region links at /link, and explains itself to a plain HTTP request', async () => {
  const server = await startTestServer();
  servers.push(server);
  const reason = await new Promise((resolve) => {
    const socket = new WebSocket(`${server.peerUrl}/link`);
    socket.on('error', () => {});
    socket.on('unexpected-response', (_, { headers }) => {
      resolve(headers['x-skerry-link-refusal']);
      socket.terminate();
    });
  });
  expect(reason).toBe('MALFORMED_HELLO: the hello of the link is missing or invalid');
  const response = await fetch(server.peerUrl.replace('ws:', 'http:'));
  expect([response.status, await response.text()]).toEqual([
    426,
    'this is the peer port, which accepts only WebSocket connections from other nodes\n',
  ]);
});

/** Starts two regions. Only the second is configured with the address of the first. */
async function startTwo(): Promise<readonly [TestRegion, TestRegion]> {
  const first = await TestRegion.start(['a1', 'a2', 'a3'], { region: 'region-1', regions: 'region-2' });
  regions.push(first);
  const urls = first.running().map(({ server }) => server.peerUrl);
  const second = await TestRegion.start(['b1'], { region: 'region-2', regions: `region-1=${urls.join('|')}` });
  regions.push(second);
  await Promise.all([first.untilLeader(), second.untilLeader()]);
  return [first, second];
}

const linked = async (region: TestRegion, name: string): Promise<boolean> => {
  const { links } = (await region.adminStatus(name)) as { links: { up: boolean }[] };
  return links.length > 0 && links.every(({ up }) => up);
};

/** Polls until `fact` is true. */
async function eventually(what: string, fact: () => Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + 10_000;
  while (!(await fact())) {
    if (performance.now() > deadlineMs) throw new Error(`waited in vain: ${what}`);
    await new Promise((next) => setTimeout(next, 10));
  }
}

const untilEqual = (region: TestRegion, name: string, key: string, value: string): Promise<void> =>
  eventually(`${key} is ${value} at ${name}`, async () => (await region.get(name, key)) === value);

test('regions of different sizes replicate writes, stop during a network cut, and catch up after it', async () => {
  const [first, second] = await startTwo();
  for (const [region, names] of [
    [first, ['a1', 'a2', 'a3']],
    [second, ['b1']],
  ] as const) {
    for (const name of names) await eventually(`${name} is linked`, () => linked(region, name));
  }
  await first.set('a1', 'k1', 'from the first');
  await second.set('b1', 'k2', 'from the second');
  await untilEqual(second, 'b1', 'k1', 'from the first');
  for (const name of ['a1', 'a2', 'a3']) await untilEqual(first, name, 'k2', 'from the second');

  await second.adminPost('b1', '/chaos/cut', { regions: ['region-1'] });
  await eventually('a1 knows', async () => !(await linked(first, 'a1')));
  await first.set('a2', 'k1', 'cut');
  await first.set('a2', 'k3', 'cut');
  expect([await second.get('b1', 'k1'), await second.get('b1', 'k3')]).toEqual(['from the first', null]);

  expect(await second.adminPost('b1', '/chaos/heal', {})).toMatchObject({ status: 200, body: { cutRegions: [] } });
  await untilEqual(second, 'b1', 'k1', 'cut');
  await untilEqual(second, 'b1', 'k3', 'cut');
  const metrics = await (await fetch(`${second.node('b1').server?.adminUrl}/metrics`)).text();
  expect(metrics).toMatch(/skerry_link_regions_up\{[^}]*\} 1/);
  expect(metrics).toMatch(/skerry_link_refusals_total\{[^}]*code="CUT"[^}]*\} [1-9]/);
}, 30_000);

test(
  'a link moves to another node when its remote node is partitioned from its own region',
  { timeout: 30_000 },
  async () => {
    const [first, second] = await startTwo();
    await eventually('b1 is linked', () => linked(second, 'b1'));
    const via = async (): Promise<string> => {
      const { links } = (await second.adminStatus('b1')) as { links: { via: string | null }[] };
      return links[0]?.via?.replace('region-1/', '') ?? '';
    };
    const lost = await via();
    const others = ['a1', 'a2', 'a3'].filter((name) => name !== lost);
    await first.adminPost(lost, '/chaos/cut', { peers: others });
    await eventually('b1 has another way', async () => others.includes(await via()));
    await second.set('b1', 'k', 'on its way');
    for (const name of others) await untilEqual(first, name, 'k', 'on its way');

    await first.adminPost(lost, '/chaos/heal', {});
    await untilEqual(first, lost, 'k', 'on its way');
    await eventually('it is linked again', () => linked(first, lost));
  },
);
