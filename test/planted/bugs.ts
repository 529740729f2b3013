import { ageBugs } from './bugs-age.ts';
import { backupBugs } from './bugs-backups.ts';
import { clientBugs } from './bugs-client.ts';
import { deadlineBugs } from './bugs-deadlines.ts';
import { frontEndBugs } from './bugs-front-ends.ts';
import { conditionBugs } from './bugs-conditions.ts';
import { globalCallBugs } from './bugs-global-calls.ts';
import { globalChangeBugs } from './bugs-global-changes.ts';
import { historyBugs } from './bugs-history.ts';
import { identityBugs } from './bugs-identity.ts';
import { idleBugs } from './bugs-idle.ts';
import { instanceBugs } from './bugs-instances.ts';
import { loadBugs } from './bugs-load.ts';
import { lockBugs } from './bugs-locks.ts';
import { mapBugs } from './bugs-maps.ts';
import { mergeBugs } from './bugs-merge.ts';
import { olderDiskBugs } from './bugs-older-disks.ts';
import { operationBugs } from './bugs-operations.ts';
import { placementBugs } from './bugs-placement.ts';
import { raftBugs } from './bugs-raft.ts';
import { regionBugs } from './bugs-regions.ts';
import { removalBugs } from './bugs-removals.ts';
import { replicaBugs } from './bugs-replica.ts';
import { repositoryBugs } from './bugs-repositories.ts';
import { restartBugs } from './bugs-restarts.ts';
import { rolloutBugs } from './bugs-rollouts.ts';
import { ruleBugs } from './bugs-rules.ts';
import { sharedFateBugs } from './bugs-shared-fate.ts';
import { slowLinkBugs } from './bugs-slow-links.ts';
import { storageBugs } from './bugs-storage.ts';
import { topologyBugs } from './bugs-topologies.ts';
import { transactionBugs } from './bugs-transactions.ts';
import { versionBugs } from './bugs-versions.ts';
import type { PlantedBug } from './lib/bug.ts';
import { oneWinnerBugs } from './bugs-one-winner.ts';

export const plantedBugs: readonly PlantedBug[] = [
  ...raftBugs,
  ...replicaBugs,
  ...regionBugs,
  ...removalBugs,
  ...clientBugs,
  ...lockBugs,
  ...transactionBugs,
  ...placementBugs,
  ...mergeBugs,
  ...mapBugs,
  ...historyBugs,
  ...backupBugs,
  ...frontEndBugs,
  ...rolloutBugs,
  ...repositoryBugs,
  ...instanceBugs,
  ...restartBugs,
  ...operationBugs,
  ...ageBugs,
  ...topologyBugs,
  ...identityBugs,
  ...olderDiskBugs,
  ...storageBugs,
  ...loadBugs,
  ...idleBugs,
  ...slowLinkBugs,
  ...ruleBugs,
  ...deadlineBugs,
  ...globalChangeBugs,
  ...sharedFateBugs,
  ...globalCallBugs,
  ...conditionBugs,
  ...oneWinnerBugs,
  ...versionBugs,
];
