// The fixtures `release-VERSION-regions`, `format-9-finalized`, `format-9-directory` and `format-9-lives`: regions of one node, with every feature in use that stores state of its own.
import { join } from 'node:path';
import { connect as ownConnect } from '@skerry/client';
import { lock as ownLock } from '@skerry/recipes';
import { binOf, loadConnect, loadLock, type Release } from '../../support/harness/builds.ts';
import { askOnce } from '../../scenarios/lib/kept-extras.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { withCluster, type Cluster, type ClusterOptions } from '../../support/harness/cluster.ts';
import { until } from '../../support/harness/until.ts';
import { fixturePath, pack, runCli, writeJson } from './folders.ts';

/** This token, like those in a fixture, is valid nowhere else. */
export const bootstrapToken = 'only-for-the-fixture';

/** Three voting regions. With `hasRoles`, which needs 0.5, region-4 is a non-voter, and region-5 was removed and has no data. */
export function linkedRegions(hasRoles: boolean): ClusterOptions {
  return {
    sizes: hasRoles ? [1, 1, 1, 1, 1] : [1, 1, 1],
    settings: { partitions: 1, journalFileBytes: 65_536, bootstrapToken },
    ofRegion: (name) => (name >= 'region-4' ? { settings: { voting: false } } : {}),
  };
}

/** Two leases, with one key each: the first was granted in region-1, the second in region-2. */
export const leases = [1, 2].map((region) => ({ lease: `lease-${region}`, key: `shop/leased-${region}` }));

export interface Recorded {
  readonly tokens: Readonly<Record<'alice' | 'deploy', string>>;
  /** The last fencing token of the global lock `shop/job`. */
  readonly fencingToken: string;
  /** What {@link listingsOf} returned in each region. */
  readonly listings: readonly object[];
}

/** The output of the commands that list a region's history, access rules, lock regions and voters. */
export async function listingsOf(run: (args: readonly string[]) => Promise<string>): Promise<object> {
  const list = async (line: string): Promise<unknown> =>
    JSON.parse(await run([...line.split(' '), '--access-token', bootstrapToken, '--output', 'json']));
  const regions = (await list('region ls')) as Record<string, unknown>[];
  return {
    history: await list('kv history shop/ --prefix'),
    access: await list('access ls'),
    lockRegions: await list('lock-region ls'),
    voters: regions.map(({ region: name, voter, counts, votersVersion }) => ({ name, voter, counts, votersVersion })),
  };
}

/** Records the data directories and a backup, all written by the release's own server, client and CLI. Null: by this version. */
export async function recordLinkedRegions(fixture: string, release: Release | null): Promise<void> {
  const bin = release === null ? skerryBin : await binOf(release);
  // The data keeps these addresses, so they are outside the range from which other tests take their ports.
  const ports = [1, 2, 3, 4, 5].map((region) => [0, 1, 2].map((use) => 10_700 + 10 * region + use));
  await withCluster({ ...linkedRegions(true), bin, ports }, async (cluster) => {
    const first = cluster.region(0);
    const skerry = (line: string, ...rest: string[]): Promise<string> =>
      runCli(bin, first, [...line.split(' '), ...rest, '--access-token', bootstrapToken]);
    await skerry('access role set shop --allow read,write,watch:shop/');
    const create = async (name: string): Promise<string> =>
      (await skerry(`access token create ${name} --role shop`)).trim();
    const tokens = { alice: await create('alice'), deploy: await create('deploy') };
    await skerry('lock-region set shop/ region-1');
    await skerry('lock-region set shop/jobs/ region-2');
    await cluster.level();
    await cluster.region(4).stop();
    await skerry('region evict region-5 --yes');
    await skerry('region remove region-5');
    const regions = cluster.regions.slice(0, 4);
    const fencingToken = await fill(cluster, release, tokens);
    await cluster.level();
    const listings = await Promise.all(regions.map((region) => listingsOf((args) => runCli(bin, region, args))));
    await Promise.all(cluster.nodes.slice(1).map((node) => node.stop()));
    for (const region of regions.slice(1)) pack(region, join(fixture, region.name));
    await skerry('backup save --with-access', join(fixturePath(fixture), 'backup.jsonl'));
    await first.nodes[0]?.stop();
    pack(first, join(fixture, first.name));
    writeJson(fixture, 'recorded.json', { tokens, fencingToken, listings } satisfies Recorded);
    return { violations: [] };
  });
}

/** Resolves to the global lock's last fencing token. */
async function fill(cluster: Cluster, release: Release | null, tokens: Recorded['tokens']): Promise<string> {
  const connect = release === null ? ownConnect : await loadConnect(release);
  const lock = release === null ? ownLock : await loadLock(release);
  const open = (index: number, accessToken: string): ReturnType<typeof connect> =>
    connect({ endpoints: cluster.region(index).nodes.map(({ clientUrl }) => clientUrl), accessToken });
  const [deploy, alice, operator] = [
    await open(0, tokens.deploy),
    await open(1, tokens.alice),
    await open(0, bootstrapToken),
  ];
  try {
    await until(
      'three voters',
      async () => (await operator.voters()).voters.filter(({ counts }) => counts).length === 3,
    );
    const everywhere = { regions: 'all' } as const;
    await deploy.set('shop/mode', 'fast', { ...everywhere, message: 'first release' });
    await alice.set('shop/mode', 'slow', { ...everywhere, message: 'incident 4711, Zürich' });
    await deploy.set('shop/removed', 'soon gone', everywhere);
    await alice.delete('shop/removed', { ...everywhere, message: 'unused' });
    for (const value of ['secret', 'rotated']) await deploy.set('shop/password', value, everywhere);
    await operator.purge('shop/password', everywhere);
    await deploy.txn({ then: [{ set: 'shop/flagged', value: 'with flags', flags: '42' }] }, everywhere);
    for (const [index, lease] of leases.entries()) {
      // Leases expire by cluster time, which does not advance while a region is stopped.
      await askOnce(cluster.region(index), { kind: 'leaseGrant', ...lease, ttlMs: 24 * 3_600_000 }, bootstrapToken);
      const db = await open(index, bootstrapToken);
      await db.set(lease.key, 'on a lease', { ...everywhere, lease: lease.lease });
      await db.close();
    }
    const hold = await lock(operator, 'shop/job', { scope: 'global' });
    await hold.release();
    return hold.token;
  } finally {
    await Promise.all([deploy.close(), alice.close(), operator.close()]);
  }
}
