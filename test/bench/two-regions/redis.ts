import { Redis } from 'ioredis';
import { createTestDirectory } from '../../support/directories.mjs';
import { until } from '../../support/harness/until.ts';
import type { RunningCluster } from '../clusters/cluster.ts';
import { sessionValue, type Pair, type PairOptions } from './pair.ts';

/** A primary and its replica. */
export async function startRedisPair(
  startRedis: (folder: string) => Promise<RunningCluster>,
  { folder, lifetimeMs }: PairOptions,
): Promise<Pair> {
  const start = async (): Promise<{ server: RunningCluster; client: Redis }> => {
    const server = await startRedis(createTestDirectory('redis', folder));
    return { server, client: new Redis(server.target.endpoints[0] as string, { enableAutoPipelining: true }) };
  };
  const [primary, replica] = [await start(), await start()];
  await primary.client.config('SET', 'repl-diskless-sync-delay', 0);
  await replica.client.replicaof('127.0.0.1', primary.client.options.port as number);
  await until('the replica to sync its own log', async () => {
    const info = await replica.client.info();
    return ['master_link_status:up', 'aof_rewrite_in_progress:0', 'aof_rewrite_scheduled:0'].every((line) =>
      info.includes(line),
    );
  });
  return {
    processIds: [primary, replica].flatMap(({ server }) => server.processIds()) as [number, number],
    retentionMs: 0,
    write: (key) => primary.client.set(key, sessionValue, 'PX', lifetimeMs),
    hasArrived: async (key) => (await replica.client.get(key)) !== null,
    isEmpty: async () => (await primary.client.dbsize()) + (await replica.client.dbsize()) === 0,
    stop: async () => {
      for (const { client } of [primary, replica]) client.disconnect();
      await Promise.all([primary, replica].map(({ server }) => server.stop()));
    },
  };
}
