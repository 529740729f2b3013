/* Tokens and revocations that have not reached a region. */
import { assertPresent, clientId, utf8Encode } from '@skerry/base';
import { connectWith, type Client } from '@skerry/client';
import { newToken, roleKey, tokenKey } from '@skerry/node';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Machine } from '../machines/machine.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const bootstrapToken = 'a-token-of-the-tests';

function machinesOf({ regions }: VirtualCluster, name: string): Machine[] {
  return [
    ...assertPresent(
      regions.find(({ region }) => region === name),
      'a region',
    ).machines.values(),
  ];
}

/** Writes or deletes access records in us, as the HTTP API does. */
async function writeRecords(cluster: VirtualCluster, records: Readonly<Record<string, object | null>>): Promise<void> {
  const { requests } = assertPresent(machinesOf(cluster, 'us')[0]?.node, 'a node');
  const client = clientId(Math.floor(cluster.wallMs).toString(16).padStart(12, '0') + newToken().hash.slice(0, 20));
  for (const [at, [key, record]] of Object.entries(records).entries()) {
    const value = utf8Encode(JSON.stringify(record));
    const change = record === null ? ({ kind: 'delete' } as const) : ({ kind: 'set', value } as const);
    const operation = { ...change, key, consistent: true } as const;
    const writeId = { client, sequence: at + 1, answeredBelow: 1, retry: false };
    await cluster.finish(requests.ask({ operation, id: writeId, timeoutMs: null }, null).answer);
  }
}

async function createToken(cluster: VirtualCluster, name: string, { id, hash, text } = newToken()): Promise<string> {
  await writeRecords(cluster, {
    [roleKey(name)]: { rules: [{ prefix: '', allow: ['read', 'write'] }] },
    [tokenKey(id)]: { name, hash, roles: [name], endMs: null, madeMs: 0 },
  });
  await cluster.converged();
  return text;
}

function connectToEu(cluster: VirtualCluster, accessToken?: string): Promise<Client> {
  return cluster.connect('eu', { accessToken, failover: false, connectTimeoutMs: 2_000 });
}

describe.for(['rebuilt', 'restored'] as const)('a %s region that has not caught up', (kind) => {
  interface Outage {
    readonly cluster: VirtualCluster;
    /** A token that a restored region has in its backup. */
    readonly older: string;
    readonly newer: string;
  }

  async function start(): Promise<Outage> {
    const cluster = await startVirtualCluster({ regions: { eu: 3, us: 1, asia: 1 }, partitions: 2, bootstrapToken });
    onTestFinished(() => cluster.close());
    const older = await createToken(cluster, 'older');
    await cluster.advance(2_000);
    const machines = machinesOf(cluster, 'eu');
    const backups = machines.map(({ storage }) => [...storage.scan({ from: '', to: '\uffff' })]);
    const newer = await createToken(cluster, 'newer');
    cluster.stop('eu');
    // The nodes of asia are down, so eu has no peer, while a client there reaches both eu and us.
    cluster.stop('asia');
    cluster.cut('eu', 'us');
    for (const [at, machine] of machines.entries()) {
      machine.isRestored = kind === 'restored';
      if (machine.isRestored) machine.putBack(backups[at] ?? []);
      else machine.wipe();
      machine.bootstrap = machines.map(({ name }) => name);
    }
    await cluster.restart('eu');
    return { cluster, older, newer };
  }

  test('makes a client with an unknown token fail over or wait, and decides once it has caught up', async () => {
    const { cluster, older, newer } = await start();
    const wrong = newToken().text;
    for (const token of [newer, wrong])
      await expect(connectToEu(cluster, token)).rejects.toMatchObject({ code: 'NO_ENDPOINT' });
    await expect(connectToEu(cluster)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    for (const token of kind === 'restored' ? [bootstrapToken, older] : [bootstrapToken])
      expect(await cluster.finish((await connectToEu(cluster, token)).set('k', 'v'))).toMatchObject({ valid: true });

    const endpoints = ['eu', 'us'].flatMap((region) => cluster.endpoints(region));
    const host = cluster.host('asia', { accessToken: newer });
    const moved = await cluster.finish(connectWith(host, { endpoints, region: 'eu' }), 3_000);
    expect(await cluster.finish(moved.set('k', 'v'), 3_000)).toMatchObject({ valid: true, region: 'us' });
    await moved.close();

    const waiting = connectWith(cluster.host('eu', { accessToken: newer }), {
      endpoints: cluster.endpoints('eu'),
      connectTimeoutMs: 60_000,
    });
    cluster.heal();
    await (await cluster.finish(waiting)).close();
    await cluster.advance(5_000);
    await expect(connectToEu(cluster, wrong)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  });
});

describe('a revocation in a region that is cut off, and then lost (docs/security.md)', () => {
  test.for([
    ['is lost too, although that region has refused the token', false, 'connected'],
    ['stands once "skerry region sync" has returned', true, 'UNAUTHENTICATED'],
  ] as const)('%s', async ([, isSynced, outcome]) => {
    const regions = { eu: 1, us: 1, asia: 1 };
    const cluster = await startVirtualCluster({ regions, partitions: 4, latencyMs: 20, bootstrapToken });
    onTestFinished(() => cluster.close());
    const token = newToken();
    const accessToken = await createToken(cluster, 'stolen', token);
    const outcomeIn = async (region: string): Promise<string> => {
      await cluster.advance(1_000);
      return cluster.connect(region, { accessToken }).then(
        () => 'connected',
        ({ code }: { code: string }) => code,
      );
    };
    cluster.cut('us');
    await writeRecords(cluster, { [tokenKey(token.id)]: null });
    expect(await outcomeIn('us')).toBe('UNAUTHENTICATED');
    if (isSynced) {
      // The command has a new session, which has not seen the revocation.
      const synced = (await cluster.connect('us', { accessToken: bootstrapToken })).replicated({ regions: 'all' });
      cluster.heal();
      await cluster.finish(synced);
    }
    cluster.destroy('us');
    expect(await outcomeIn('eu')).toBe(outcome);
  });
});
