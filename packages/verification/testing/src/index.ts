export type { Cluster, ClusterOptions, ClusterConnectOptions } from './cluster/api.ts';
export { startCluster } from './cluster/start.ts';
