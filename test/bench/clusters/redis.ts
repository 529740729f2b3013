import { Redis } from 'ioredis';
import { Program } from '../../support/harness/program.ts';
import { freePorts } from '../../support/ports.ts';
import { startRedisPair } from '../two-regions/redis.ts';
import type { RunningCluster, SystemUnderTest } from './cluster.ts';

/** A single server, because Redis has no quorum. With `always`, it syncs before it responds. */
export function redisSystem(program: string, version: string, appendfsync: 'always' | 'everysec'): SystemUnderTest {
  const start = async (folder: string): Promise<RunningCluster> => {
    const [port = 0] = await freePorts(1);
    const flags = ['--port', `${port}`, '--bind', '127.0.0.1', '--dir', folder, '--save', '', '--appendonly', 'yes'];
    const server = new Program([program, ...flags, '--appendfsync', appendfsync], { isAttached: true });
    const endpoint = `redis://127.0.0.1:${port}`;
    await server.until('Redis to respond', () => answersPing(endpoint));
    return {
      target: { client: 'redis', endpoints: [endpoint] },
      processIds: () => [server.child.pid ?? 0],
      fillPace: { batch: 500, inFlight: 4 },
      stop: () => server.kill(),
    };
  };
  return {
    id: `redis-${appendfsync}`,
    label: `Redis, appendfsync ${appendfsync}`,
    version,
    durability: appendfsync === 'always' ? 'synced on one' : 'in memory, synced later',
    settings: `one server, appendonly yes, appendfsync ${appendfsync}, no snapshots; ioredis with automatic pipelining`,
    start: ({ folder }) => start(folder),
    ...(appendfsync === 'always' && { startPair: (options) => startRedisPair(start, options) }),
  };
}

async function answersPing(endpoint: string): Promise<boolean> {
  const redis = new Redis(endpoint, { lazyConnect: true, retryStrategy: () => null });
  redis.on('error', () => {});
  try {
    await redis.connect();
    return (await redis.ping()) === 'PONG';
  } catch {
    return false;
  } finally {
    redis.disconnect();
  }
}
