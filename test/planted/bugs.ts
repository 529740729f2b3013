import { clientBugs } from './bugs-client.ts';
import { mergeBugs } from './bugs-merge.ts';
import { placementBugs } from './bugs-placement.ts';
import { raftBugs } from './bugs-raft.ts';
import { regionBugs } from './bugs-regions.ts';
import { replicaBugs } from './bugs-replica.ts';
import { storageBugs } from './bugs-storage.ts';
import { transactionBugs } from './bugs-transactions.ts';
import type { PlantedBug } from './lib/bug.ts';

export const plantedBugs: readonly PlantedBug[] = [
  ...raftBugs,
  ...replicaBugs,
  ...regionBugs,
  ...clientBugs,
  ...transactionBugs,
  ...placementBugs,
  ...mergeBugs,
  ...storageBugs,
];
