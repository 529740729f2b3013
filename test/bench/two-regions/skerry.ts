import type { Client } from '@skerry/client';
import { createTestDirectory } from '../../support/directories.mjs';
import { Cluster, type ClusterOptions } from '../../support/harness/cluster.ts';
import { longLifetimeMs, sessionValue, type Pair, type PairOptions } from './pair.ts';

/** The defaults are an hour for tombstones and a week for the history, and a measurement must include their removal. */
export const shortRetentionMs = 1_000;

export interface SkerryPair extends Pair {
  /** A client of the first region. */
  readonly db: Client;
  readonly cluster: Cluster;
}

/** The clients are those of this checkout, whichever build runs the nodes. */
export async function startSkerryPair(
  launch: Pick<ClusterOptions, 'bin' | 'env'>,
  { folder, lifetimeMs }: PairOptions,
): Promise<SkerryPair> {
  const retention = { timing: { tombstoneKeepMs: shortRetentionMs }, limits: { historyAgeMs: shortRetentionMs } };
  const cluster = await Cluster.start({
    ...launch,
    sizes: [1, 1],
    folder: createTestDirectory('pair', folder),
    settings: { unsafeFaultInjection: false, ...(lifetimeMs < longLifetimeMs && retention) },
  });
  for (const region of cluster.regions) await region.finalized();
  const [db, remote] = [await cluster.region(0).client(), await cluster.region(1).client()];
  const local = { consistent: false, failover: false } as const;
  const isEmpty = async (client: Client): Promise<boolean> => {
    for await (const _ of client.entries('session/', { ...local, keysOnly: true, withExpired: true })) return false;
    return true;
  };
  return {
    db,
    cluster,
    processIds: cluster.nodes.map(({ pid }) => pid) as [number, number],
    retentionMs: shortRetentionMs,
    write: async (key) => {
      const { valid, outcome } = await db.set(key, sessionValue, { expiresInMs: lifetimeMs });
      if (!valid) throw new Error(`a write ended as ${outcome}`);
    },
    hasArrived: async (key) => {
      const { value, region } = await remote.get(key, local);
      return value !== null && region === cluster.region(1).name;
    },
    isEmpty: async () => (await isEmpty(db)) && isEmpty(remote),
    stop: async () => {
      await cluster.stop();
      cluster.remove();
    },
  };
}
