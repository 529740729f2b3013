export type { Cluster, ClusterOptions, ClusterConnectOptions } from './cluster/api.ts';
export { startCluster } from './cluster/start.ts';
export {
  SimulationError,
  type FaultKind,
  type Scenario,
  type SimulatedCluster,
  type SimulationOptions,
} from './simulation/api.ts';
export { simulate } from './simulation/simulate.ts';
