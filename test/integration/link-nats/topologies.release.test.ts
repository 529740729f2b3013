import { afterEach, describe, expect, test } from 'vitest';
import { freePorts } from '../../support/ports.ts';
import { hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, range, until, type PartyOptions } from './party.ts';
import { expectGuarded } from './ports.ts';
import { logins, startLeafNodes, startSharedCluster } from './samples.ts';

afterEach(async () => {
  await closeParties();
  await removeServers();
});

const regions = ['region-1', 'region-2', 'region-3'];

/** The files of `infra/nats`, as real servers. */
describe.skipIf(!hasNatsServer)('three regions (skipped without nats-server)', () => {
  test('on a shared cluster of three servers exchange frames and logs, and continue when one server dies', async () => {
    const { servers, options } = await startSharedCluster();
    const urls = options.flatMap((each) => each.servers);
    const limits = { streamReplicas: 3 };
    const parties = await exchange(options.map((each) => ({ ...each, servers: urls, limits })));
    await servers[0]?.kill();
    for (const party of parties) party.publishEach(101, 110);
    await until(
      'all came',
      () => parties.every((party) => others(party, parties).every((o) => has(party, o, 110))),
      50_000,
    );
  });

  test('with their own NATS servers, joined as leaf nodes, exchange frames and logs, and deliver the entries written while the hub was down (nats-server #7530)', async () => {
    const { hub, options } = await startLeafNodes(regions);
    const parties = await exchange(options);
    await hub.kill();
    for (const party of parties) party.publishEach(101, 500);
    const leaf = parties[1] as Party;
    await until('a leaf continues alone', () => leaf.published === 500 && leaf.news.includes('-region-1'));
    await hub.start();
    const entriesOf = (other: Party, { batches }: Party): number[] =>
      batches.filter(({ region }) => region === other.region).map(({ first }) => first);
    for (const party of parties)
      for (const other of others(party, parties)) {
        await until('the entries arrive', () => has(party, other, 500), 30_000);
        expect(entriesOf(other, party)).toEqual(range(1, 500));
      }
  });

  test('need a certificate and a password on every port of the shared cluster and of the hub', async () => {
    const host = '127.0.0.1';
    for (const [kind, { servers, serverPort, tls }] of [
      ['route', await startSharedCluster()],
      ['leaf', await startLeafNodes(regions)],
    ] as const) {
      for (const { port } of servers)
        await expectGuarded({ kind: 'client', host, port }, tls, [logins.skerry, logins[kind]]);
      await expectGuarded({ kind, host, port: serverPort, cluster: 'shared' }, tls, [logins[kind], logins.skerry]);
    }
  });
});

// Needs a real nats-server.
test.skipIf(!hasNatsServer)(
  'a link creates its stream in a cluster of three servers that has less storage than requested (skipped without nats-server)',
  async () => {
    const ports = await freePorts(3);
    const routes = ports.map((port) => `"nats-route://127.0.0.1:${port}"`).join(', ');
    const servers = await Promise.all(
      ports.map((port, i) =>
        NatsServer.start({
          config: `port: $NATS_PORT, host: 127.0.0.1, server_name: n${i}
            jetstream { store_dir: $NATS_STORE, max_file_store: 100MB }
            cluster { name: c, host: 127.0.0.1, port: ${port}, routes: [${routes}] }`,
        }),
      ),
    );
    const one = new Party('region-1', { servers: servers.map(({ url }) => url) });
    one.publish(1);
    await until('the log takes it', () => one.published === 1, 40_000);
  },
);

/** Every region sends every other a frame, and reads 100 entries of its log. */
async function exchange(options: readonly PartyOptions[]): Promise<Party[]> {
  const parties = regions.map((name, i) => new Party(name, options[i] ?? { servers: [] }));
  for (const party of parties) {
    party.knows(...others(party, parties));
    for (const other of others(party, parties)) party.read(other, 1);
    party.publishEach(1, 100);
  }
  await until('all regions are up', () => parties.every(({ news }) => news.length >= 2), 40_000);
  for (const party of parties) for (const other of others(party, parties)) party.send(other, `from ${party.region}`);
  await until('all frames came', () => parties.every(({ frames }) => frames.length === 2));
  await until(
    'all logs came',
    () => parties.every((party) => others(party, parties).every((o) => has(party, o, 100))),
    50_000,
  );
  for (const party of parties) {
    expect(party.metric('permission_errors_total')).toBe(0);
    for (const other of others(party, parties)) {
      const { region } = other;
      expect(party.batches.filter((batch) => batch.region === region).map(({ first }) => first)).toEqual(range(1, 100));
      expect(party.texts).toContain(`from ${region}`);
    }
  }
  return parties;
}

function has(party: Party | undefined, other: Party | undefined, entry: number): boolean {
  return party?.batches.some(({ region, last }) => region === other?.region && last >= entry) === true;
}

function others(party: Party | undefined, parties: readonly Party[]): Party[] {
  return parties.filter((other) => other !== party);
}
