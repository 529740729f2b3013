import { isName } from '@skerry/base';
import { loadConfig, type ServerConfig } from '@skerry/server';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { nodeSettings, nodeUnit, operatorProfile } from './contents.ts';
import { clusterPaths } from './paths.ts';
import { nodesOf, planCluster, uniqueClusterName, type ClusterPlan, type ClusterRequest } from './plan.ts';
import { reportJson, reportText } from './report.ts';
import { planWarnings } from './warnings.ts';

const token = 'a-token-of-sufficient-length';
const north = 'north=10.0.1.1,10.0.1.2,10.0.1.3';
const south = 'south=10.0.2.1,10.0.2.2,10.0.2.3';

function plan(regions: readonly string[], more: Partial<ClusterRequest> = {}): ClusterPlan {
  const nats = { servers: [], credentials: [] };
  return planCluster({ cluster: 'shop', regions, nats, partitions: 1, listen: null, ...more });
}

function overNats(servers: readonly string[], credentials: readonly string[] = []): ClusterPlan {
  return plan([north, south], { nats: { servers, credentials } });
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
  expect(nodes.slice(0, 2).map((node) => nodeUnit(template, node))).toEqual([
    'skerry server /etc/skerry-a-1/node.json /var/lib/skerry-a-1\nUser=skerry\nStateDirectory=skerry-a-1\n',
    template,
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
])('bad input is refused: %s', (message, attempt) => {
  expect(attempt).toThrow(message);
});

test('no message shows the password of NATS', () => {
  expect(() => overNats(['tls://u:secret/1@a'])).toThrow(/^(?!.*secret).*percent-encoded/);
  const [cluster, paths] = [overNats(['nats://u:secret@a']), clusterPaths('shop')];
  const printed = reportText(cluster, paths) + JSON.stringify(reportJson(cluster, paths, planWarnings(cluster)));
  expect(printed).toContain('1. Set up NATS');
  expect(printed).not.toContain('u:secret');
});

test.each<[string, ClusterPlan, string[]]>([
  ['three machines in each region', plan([north, south]), []],
  ['NATS with TLS', overNats(['tls://a']), []],
  ['one node', plan(['a=h']), ['a has one node']],
  ['an even number of nodes', plan(['a=h1,h2,h3,h4']), ['a has 4 nodes, which tolerate no more failures than 3']],
  ['a shared machine', plan(['a=h1,h1:7120,h2']), ['nodes of a share a machine']],
  ['loopback among other addresses', plan(['a=h1,h2,localhost']), ['cannot reach the loopback address of a-3']],
  ['NATS without TLS', overNats(['nats://a']), ['may travel unencrypted']],
])('a cluster with %s gets the warnings that apply to it', (_, cluster, warnings) => {
  expect(planWarnings(cluster)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
