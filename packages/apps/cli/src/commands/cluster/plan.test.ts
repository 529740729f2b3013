import { isName } from '@skerry/base';
import { currentClusterVersion, loadConfig, type ServerConfig } from '@skerry/server';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { nodeSettings, serviceUnit, operatorProfile } from './contents.ts';
import { natsConfig } from './nats-config.ts';
import { clusterPaths } from '../certs/paths.ts';
import {
  natsServersOf,
  nodesOf,
  planCluster,
  uniqueClusterName,
  type ClusterPlan,
  type ClusterRequest,
} from './plan.ts';
import { reportJson, reportText } from './report.ts';
import { noticesText, planWarnings } from './warnings.ts';

const token = 'a-token-of-sufficient-length';
const north = 'north=10.0.1.1,10.0.1.2,10.0.1.3';
const south = 'south=10.0.2.1,10.0.2.2,10.0.2.3';

function plan(regions: readonly string[], more: Partial<ClusterRequest> = {}): ClusterPlan {
  const nats = { servers: [], credentials: [] };
  return planCluster({ cluster: 'shop', regions, nats, ownNats: null, partitions: 1, listen: null, ...more });
}

function overNats(servers: readonly string[], credentials: readonly string[] = []): ClusterPlan {
  return plan([north, south], { nats: { servers, credentials } });
}

const passwords = { skerry: 'for-nodes', route: 'for-routes', gateway: 'for-gateways', system: 'for-system' };

/** The regions a, b and c, with these NATS servers. */
function withOwnNats(regions: readonly string[], more: Partial<ClusterRequest> = {}): ClusterPlan {
  return plan(['a=a1,a2,a3', 'b=b1,b2,b3', 'c=c1,c2,c3'], { ownNats: { regions, passwords }, ...more });
}

/** The settings of each node, as the node itself reads them. */
function settingsOf(cluster: ClusterPlan): ServerConfig[] {
  return nodesOf(cluster).map((node) => loadConfig({ file: nodeSettings(cluster, node, token) }));
}

describe('the settings', () => {
  test('secure a node, and name its peers and the nodes of the other regions', () => {
    expect(settingsOf(plan([north, 'south=[fd00::1]:8000'], { partitions: 4 }))[1]).toMatchObject({
      cluster: 'shop',
      region: 'north',
      node: 'north-2',
      host: '10.0.1.2',
      dataFolder: '/var/lib/skerry',
      partitions: 4,
      clusterVersion: currentClusterVersion,
      bootstrap: ['north-1', 'north-2', 'north-3'],
      peers: [
        { node: 'north-1', peerUrl: 'wss://10.0.1.1:7111' },
        { node: 'north-3', peerUrl: 'wss://10.0.1.3:7111' },
      ],
      regions: [{ region: 'south', urls: ['wss://[fd00::1]:8001'] }],
      link: 'direct',
      tlsKey: 'north-2-key.pem',
      secure: true,
      bootstrapToken: token,
    });
  });

  test.each([
    ['a.example.com', null, '0.0.0.0'],
    ['a.example.com', '::', '::'],
    ['203.0.113.1', '0.0.0.0', '0.0.0.0'],
    ['localhost', null, '127.0.0.1'],
  ])('advertise %s, and with --listen %s listen on %s', (address, listen, host) => {
    expect(settingsOf(plan([`north=${address}:8000`], { listen }))).toMatchObject([
      {
        host,
        clientPort: 8_000,
        advertiseClientUrl: `wss://${address}:8000`,
        advertisePeerUrl: `wss://${address}:8001`,
        advertiseAdminUrl: `https://${address}:8002`,
      },
    ]);
  });

  test("use a region's own NATS servers and credentials, or else the shared ones", () => {
    const cluster = overNats(['tls://u:a=b@hub:4222', 'south=tls://s1, tls://s2'], ['south=./a=b.creds']);
    const [first, , , fourth] = settingsOf(cluster);
    expect([first, fourth]).toMatchObject([
      { link: 'nats', natsServers: ['tls://u:a=b@hub:4222'], natsCredentialsFile: null, regions: [{ urls: [] }] },
      { link: 'nats', natsServers: ['tls://s1', 'tls://s2'], natsCredentialsFile: 'nats.creds' },
    ]);
    expect(cluster.regions[1]?.nats?.credentialsFile).toBe('./a=b.creds');
  });

  test('are valid for the largest region, the longest name and the most partitions', () => {
    const addresses = Array.from({ length: 64 }, (_, i) => `10.0.0.${i + 1}`);
    expect(settingsOf(plan([`${'n'.repeat(55)}=${addresses.join()}`, south], { partitions: 1_024 }))).toHaveLength(67);
  });
});

describe('new NATS servers', () => {
  const cluster = withOwnNats(['c=c9', 'a=a1,[fd00::9]:5000', 'b=b9,b9:4225']);

  test("are used by their region's nodes, which hold no password of routes or gateways", () => {
    expect(settingsOf(cluster)[0]).toMatchObject({
      link: 'nats',
      natsServers: ['tls://skerry:for-nodes@a1:4222', 'tls://skerry:for-nodes@[fd00::9]:5000'],
    });
    expect(JSON.stringify(settingsOf(cluster))).not.toMatch(/for-routes|for-gateways/);
  });

  test('have routes within their region, and gateways to every server', () => {
    const [config] = natsServersOf(cluster).map((server) => natsConfig(cluster, server, passwords));
    const addressesOf = (user: string): string[] | undefined =>
      config?.match(new RegExp(`(?<=//${user}:[^@]+@)[^"]+`, 'g'))?.slice();
    expect(addressesOf('route')).toEqual(['a1:4223', '[fd00::9]:5001']);
    expect(addressesOf('gateway')).toEqual(['a1:4224', '[fd00::9]:5002', 'b9:4224', 'b9:4227', 'c9:4224']);
    expect(config).toContain('listen: "0.0.0.0:4224"\n  advertise: "a1:4224"');
  });

  test('get services of their own only if they share a machine with each other', () => {
    const template = '/etc/skerry-nats User=skerry-nats';
    expect(
      natsServersOf(cluster)
        .map((server) => serviceUnit(template, server))
        .slice(0, 3),
    ).toEqual([template, template, '/etc/skerry-b-nats1 User=skerry-nats']);
    expect(nodesOf(cluster)[0]?.service).toBe('skerry');
  });

  test('have no password in the report', () => {
    const paths = clusterPaths('shop');
    expect(reportText(cluster, paths) + JSON.stringify(reportJson(cluster, paths, { warnings: [] }))).not.toMatch(
      /for-[nrgs]/,
    );
  });
});

test('the report suggests SSH unless all addresses are on loopback', () => {
  const [here, elsewhere] = ['a=localhost,[::1]:7120', north].map((region) =>
    reportText(plan([region]), clusterPaths('/my shop')),
  );
  expect(here).toContain("(cd '/my shop/nodes/a-2' && exec skerry ");
  expect(here).not.toMatch(/SSH|deploy\.sh/);
  expect(elsewhere).toContain("'/my shop/deploy.sh' ARCHIVE");
});

test('only nodes that share a machine get services and directories of their own', () => {
  const nodes = nodesOf(plan(['a=h1,h2,127.0.0.1', 'b=H1:7113,[::1]']));
  expect(nodes.map(({ service }) => service)).toEqual([
    'skerry-a-1',
    'skerry',
    'skerry-a-3',
    'skerry-b-1',
    'skerry-b-2',
  ]);
  const template = 'skerry server /etc/skerry/node.json /var/lib/skerry\nUser=skerry\nStateDirectory=skerry\n';
  expect(nodes.slice(0, 2).map((node) => serviceUnit(template, node))).toEqual([
    'skerry server /etc/skerry-a-1/node.json /var/lib/skerry-a-1\nUser=skerry\nStateDirectory=skerry-a-1\n',
    template,
  ]);
});

test('a node that is added to a region joins it, and the nodes of an added region create theirs', () => {
  const extended = plan(['a=h2', 'b=h3'], { kept: plan(['a=h1']).regions });
  expect(settingsOf(extended)).toMatchObject([
    { node: 'a-1', bootstrap: ['a-1', 'a-2'] },
    { node: 'a-2', join: true },
    { node: 'b-1', bootstrap: ['b-1'] },
  ]);
});

test('the profile lists every region with all its nodes', () => {
  expect(operatorProfile(plan(['a=h1,h2:8000', south]), 'ca.pem', token)).toEqual({
    cluster: 'shop',
    regions: [
      { region: 'a', endpoints: ['wss://h1:7110', 'wss://h2:8000'] },
      { region: 'south', endpoints: ['wss://10.0.2.1:7110', 'wss://10.0.2.2:7110', 'wss://10.0.2.3:7110'] },
    ],
    tlsCa: 'ca.pem',
    accessToken: token,
  });
});

test('every directory name gives a valid cluster name', () => {
  expect(['shop', 'my shop.d', '…'].map((name) => uniqueClusterName(name, '0a'))).toEqual([
    'shop-0a',
    'my-shop-d-0a',
    'skerry-0a',
  ]);
  fc.assert(fc.property(fc.string({ size: 'large' }), (name) => isName(uniqueClusterName(name, '0123abcd'))));
});

test.each<[string, () => unknown]>([
  ['specify at least one region', () => plan([])],
  ['invalid --region north: expected NAME=ADDRESSES', () => plan(['north'])],
  ['invalid --region north=: expected NAME=ADDRESSES', () => plan(['north='])],
  ['invalid region name "../x"', () => plan(['../x=a'])],
  ['with at most 55 characters', () => plan([`${'n'.repeat(56)}=a`])],
  ['invalid cluster name "my shop"', () => plan([north], { cluster: 'my shop' })],
  ['the region North is given twice', () => plan([north, 'North=a'])],
  ['invalid address ""', () => plan(['north=a,,b'])],
  ['has 65 nodes', () => plan([`north=${Array.from({ length: 65 }, (_, i) => `h${i}`).join()}`])],
  ['--partitions must be from 1 to 1024, not 1025', () => plan([north], { partitions: 1_025 })],
  ['north-3 (10.0.1.3:7110) and west-1 (10.0.1.3:7110) would use the same port', () => plan([north, 'west=10.0.1.3'])],
  ['a-1 (h:7110) and a-2 (h:7112) would use the same port', () => plan(['a=h,H:7112'])],
  ['a-1 ([fd00::1]:7110) and a-2 ([fd00::1]:7110)', () => plan(['a=fd00::1,fd00:0::01'])],
  ['a-1 (localhost:7110) and a-2 (127.0.0.1:7110)', () => plan(['a=localhost,127.0.0.1'])],
  ['a-1 (127.0.1.1:7110) and a-2 (127.0.1.2:7110)', () => plan(['a=127.0.1.1,127.0.1.2'], { listen: '0.0.0.0' })],
  ['--nats-credentials needs --nats', () => overNats([], ['a.creds'])],
  ['the region south has no NATS server', () => overNats(['north=tls://a'])],
  ['--nats names the region east, but the regions are north, south', () => overNats(['east=tls://a'])],
  ['--nats is given twice for all regions', () => overNats(['tls://a', 'tls://b'])],
  ['invalid --nats for the region north', () => overNats(['http://a'])],
  ['the region c has no NATS server. All regions need one: add --nats-server c=', () => withOwnNats(['a=h1', 'b=h2'])],
  ['--nats-server names the region d, but the regions are a, b, c', () => withOwnNats(['d=h'])],
  ['List all its NATS servers in one --nats-server', () => withOwnNats(['a=h1', 'a=h2'])],
  ['invalid --nats-server h: expected NAME=ADDRESSES', () => withOwnNats(['h'])],
  ['a-nats1 (a1:7108) and a-1 (a1:7110) would use the same port', () => withOwnNats(['a=a1:7108', 'b=h2', 'c=h3'])],
  ['so correct the address, or give', () => withOwnNats(['a=h1', 'b=h2', 'c=h2'])],
  ['it excludes --nats', () => withOwnNats(['a=h'], { nats: { servers: ['tls://h'], credentials: [] } })],
  ['NATS only links regions', () => withOwnNats(['a=h'], { regions: ['a=a1'] })],
])('bad input is refused: %s', (message, attempt) => {
  expect(attempt).toThrow(message);
});

test('NATS without TLS needs --allow-plaintext, which the nodes then accept too', () => {
  const nats = { servers: ['nats://u:secret@a'], credentials: [] };
  expect(() => plan([north, south], { nats })).toThrow(/^(?!.*secret).*--allow-plaintext/);
  expect(settingsOf(plan([north, south], { nats, allowPlaintext: true }))[0]).toMatchObject({ allowPlaintext: true });
});

test('no message shows the password of NATS', () => {
  expect(() => overNats(['tls://u:secret/1@a'])).toThrow(/^(?!.*secret).*percent-encoded/);
  expect(() => withOwnNats(['a=tls://u:secret@a'])).toThrow(/^(?!.*secret).*use --nats URL/);
  const [cluster, paths] = [overNats(['tls://u:secret@a']), clusterPaths('shop')];
  const printed =
    reportText(cluster, paths) + JSON.stringify(reportJson(cluster, paths, { warnings: planWarnings(cluster) }));
  expect(printed).toContain('1. Set up NATS');
  expect(printed).not.toContain('u:secret');
});

test('only a cluster of several regions gets the note about conditions', () => {
  expect(noticesText(plan([north, south]), ['one'])).toMatch(/^Warning: one\n.*SCOPE_REQUIRED.*\n$/);
  expect(noticesText(plan([north]), [])).toBe('');
});

test.each<[string, ClusterPlan, string[]]>([
  ['three machines in each of three regions', plan([north, south, 'west=w1,w2,w3']), []],
  ['two regions', plan([north, south]), ['only north and south vote']],
  ['NATS with TLS', overNats(['tls://a']), ['only north and south vote']],
  ['one node', plan(['a=h']), ['a has one node']],
  ['an even number of nodes', plan(['a=h1,h2,h3,h4']), ['a has 4 nodes, which tolerate no more failures than 3']],
  ['a shared machine', plan(['a=h1,h1:7120,h2']), ['nodes of a share a machine']],
  ['loopback among other addresses', plan(['a=h1,h2,localhost']), ['cannot reach the loopback address of a-3']],
  ['a NATS server in each of three regions', withOwnNats(['a=h1', 'b=h2', 'c=h3']), []],
  ['half of the NATS servers in one region', withOwnNats(['a=h1', 'b=h2,h4', 'c=h3']), ['losing b would leave 2 of 4']],
  [
    'NATS servers in two regions',
    withOwnNats(['north=h1,h2', 'south=h3'], { regions: [north, south] }),
    ['only north and south vote', 'losing north would leave 1 of 3 NATS servers'],
  ],
])('a cluster with %s gets the warnings that apply to it', (_, cluster, warnings) => {
  expect(planWarnings(cluster)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
