import type { Cluster, ClusterOptions } from './api.ts';
import { checkClusterOptions, latencyMsDefault } from './options.ts';
import { VirtualCluster } from './virtual-cluster.ts';
import { requireRealTimers } from '../time/real-time.ts';

/**
 * Starts a cluster of real nodes inside this process, and resolves when all regions are ready. It runs in real time, and
 * needs no disk, port or child process. It is for tests and not for production, because it stores nothing.
 */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  checkClusterOptions(options, 'startCluster');
  requireRealTimers();
  return new VirtualCluster({
    ...options,
    latencyMs: options.latencyMs ?? latencyMsDefault,
    hasDistinctNodes: true,
  }).start({
    isRealTime: true,
  });
}
