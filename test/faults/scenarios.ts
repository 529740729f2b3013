import { aging } from './aging/scenario.ts';
import { allDisksSlow } from './all-disks-slow.ts';
import { backupSize } from './backup-size.ts';
import { badLines } from './bad-lines.ts';
import { bank } from './bank.ts';
import { besideReleased } from './beside-released.ts';
import { beyondMemory } from './beyond-memory.ts';
import { brokerFaults } from './broker-faults.ts';
import { churn } from './churn/scenario.ts';
import { clockFaults } from './clock-faults.ts';
import { consoleSize } from './console-size.ts';
import { corrupt } from './corrupt.ts';
import { damagedData } from './damaged-data.ts';
import { datacenterOutage } from './datacenter-outage/scenario.ts';
import { failingDisks } from './failing-disks.ts';
import { failoverHungDisk } from './failover-hung-disk.ts';
import { failoverKill } from './failover-kill.ts';
import { failoverPause } from './failover-pause.ts';
import { finalizedUpgrade } from './finalized-upgrade.ts';
import { fleet } from './fleet/scenario.ts';
import { fullDisk } from './full-disk.ts';
import { getLastLogCheck } from './get-last-log.ts';
import { growth } from './growth.ts';
import { handOver } from './hand-over.ts';
import type { Scenario } from './lib/scenario.ts';
import { holdersAway } from './holders-away.ts';
import { httpClients } from './http-clients.ts';
import { httpDescription } from './http-description.ts';
import { killPoints } from './kill-points.ts';
import { kills } from './kills.ts';
import { kubernetes } from './kubernetes.ts';
import { lostFolders } from './lost-folders.ts';
import { lostRegion } from './lost-region.ts';
import { loudClient } from './loud-client.ts';
import { manySockets } from './many-sockets.ts';
import { membership } from './membership.ts';
import { migration } from './migration.ts';
import { mixedBuilds } from './mixed-builds.ts';
import { mixedRegions } from './mixed-regions.ts';
import { mixedVersions } from './mixed-versions.ts';
import { minorityWrites } from './minority.ts';
import { oddClients } from './odd-clients.ts';
import { overload } from './overload.ts';
import { partitions } from './partitions.ts';
import { pauses } from './pauses.ts';
import { powerCut } from './power-cut.ts';
import { powerCutSome } from './power-cut-some.ts';
import { promote10k } from './promote-10k.ts';
import { quorumless } from './quorumless.ts';
import { regionCatchUp } from './region-catch-up.ts';
import { regionCut } from './region-cut.ts';
import { regionDetection } from './region-detection.ts';
import { regionModel } from './region-model.ts';
import { regionSteady } from './region-steady.ts';
import { regionStop } from './region-stop.ts';
import { restartSize } from './restart-size.ts';
import { rollingRestart } from './rolling-restart.ts';
import { rolloutBesideReleased } from './rollout-beside-released.ts';
import { rolloutFleet } from './rollout-fleet/scenario.ts';
import { slowLine } from './slow-line.ts';
import { slowDisks } from './slow-disks.ts';
import { split } from './split.ts';
import { starved } from './starved.ts';
import { stayHome } from './stay-home.ts';
import { twoSurvivors } from './two-survivors.ts';
import { unsupportedVersion } from './unsupported-version.ts';
import { upgradeHandles } from './upgrade-handles.ts';
import { wideAreaLines } from './wide-area-lines/scenario.ts';

/** Every check that `npm run faults` knows, in the order in which it runs them. A new one is a file of its own and a line here. */
export const scenarios: readonly Scenario[] = [
  failoverKill,
  failoverPause,
  failoverHungDisk,
  handOver,
  rollingRestart,
  growth,
  split,
  quorumless,
  holdersAway,
  twoSurvivors,
  promote10k,
  minorityWrites,
  restartSize,
  beyondMemory,
  backupSize,
  consoleSize,
  powerCut,
  getLastLogCheck,
  stayHome,
  fullDisk,
  corrupt,
  manySockets,
  fleet,
  rolloutFleet,
  loudClient,
  overload,
  httpClients,
  httpDescription,
  kills,
  bank,
  killPoints,
  pauses,
  partitions,
  badLines,
  slowLine,
  wideAreaLines,
  powerCutSome,
  failingDisks,
  damagedData,
  slowDisks,
  allDisksSlow,
  clockFaults,
  starved,
  oddClients,
  mixedVersions,
  mixedBuilds,
  mixedRegions,
  finalizedUpgrade,
  unsupportedVersion,
  upgradeHandles,
  migration,
  membership,
  lostFolders,
  brokerFaults,
  lostRegion,
  regionStop,
  regionDetection,
  datacenterOutage,
  regionCut,
  regionCatchUp,
  regionSteady,
  regionModel,
  aging,
  churn,
  besideReleased,
  rolloutBesideReleased,
  kubernetes,
];
