export {
  answers,
  type Cluster,
  type ClusterEvent,
  compareNames,
  emptyCluster,
  guideOf,
  idOf,
  isForTrying,
  type NodeFact,
  regionNames,
  told,
} from './cluster.ts';
export { diagnose } from './findings/diagnose.ts';
export type { Finding } from './findings/finding.ts';
export { attribute, canLink, groupsOf, isLate, lagSecondsMax, linkFaultsOf } from './link-faults.ts';
export {
  hasQuorum,
  isBroken,
  ledBy,
  type LinkView,
  majorityOf,
  type NodeView,
  outOfServiceRole,
  type PartitionView,
  regionsOf,
  type RegionView,
  toleratedFailures,
  brokenPeerLinks,
} from './map.ts';
export { fewRegionsMax, isServing, linksBetween, type Overview, overviewOf, votersReachedFrom } from './overview.ts';
export type { NodeEvent, NodeStatus, PartitionStatus, VotingRegions } from './status.ts';
export { countText, durationText, listText, shortListText } from './text.ts';
