export { clusterWith, type Faults, statusWith } from './faults.ts';
export { clusterOf, nodesOf, partitionOf, type Shape, statusOf } from './statuses.ts';
