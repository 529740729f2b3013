import { aging } from './age/aging/scenario.ts';
import { allDisksSlow } from './faults/all-disks-slow.ts';
import { backupSize } from './scale/backup-size.ts';
import { badLines } from './faults/bad-lines.ts';
import { bank } from './faults/bank.ts';
import { besideReleased } from './scale/beside-released.ts';
import { beyondMemory } from './scale/beyond-memory.ts';
import { brokerFaults } from './faults/broker-faults.ts';
import { churn } from './age/churn/scenario.ts';
import { clockFaults } from './faults/clock-faults.ts';
import { consoleSize } from './scale/console-size.ts';
import { corrupt } from './faults/corrupt.ts';
import { damagedData } from './faults/damaged-data.ts';
import { datacenterOutage } from './faults/datacenter-outage/scenario.ts';
import { failingDisks } from './faults/failing-disks.ts';
import { failoverHungDisk } from './faults/failover-hung-disk.ts';
import { failoverKill } from './faults/failover-kill.ts';
import { failoverPause } from './faults/failover-pause.ts';
import { failoverQuiet } from './faults/failover-quiet.ts';
import { finalizedUpgrade } from './upgrades/finalized-upgrade.ts';
import { fleet } from './scale/fleet/scenario.ts';
import { fullDisk } from './faults/full-disk.ts';
import { getLastLogCheck } from './faults/get-last-log.ts';
import { growth } from './scale/growth.ts';
import { handOver } from './faults/hand-over.ts';
import type { Scenario } from './lib/scenario.ts';
import { holdersAway } from './faults/holders-away.ts';
import { httpClients } from './http/http-clients.ts';
import { httpDescription } from './http/http-description.ts';
import { killPoints } from './faults/kill-points.ts';
import { kills } from './faults/kills.ts';
import { kubernetes } from './kubernetes/scenario.ts';
import { lostFolders } from './faults/lost-folders.ts';
import { lostRegion } from './faults/lost-region.ts';
import { loudClient } from './scale/loud-client.ts';
import { manySockets } from './scale/many-sockets.ts';
import { membership } from './faults/membership.ts';
import { mixedBuilds } from './upgrades/mixed-builds.ts';
import { mixedRegions } from './upgrades/mixed-regions.ts';
import { mixedVersions } from './upgrades/mixed-versions.ts';
import { minorityWrites } from './faults/minority.ts';
import { oddClients } from './faults/odd-clients.ts';
import { overload } from './scale/overload.ts';
import { partitions } from './faults/partitions.ts';
import { pauses } from './faults/pauses.ts';
import { powerCut } from './faults/power-cut.ts';
import { powerCutSome } from './faults/power-cut-some.ts';
import { promote10k } from './scale/promote-10k.ts';
import { quorumless } from './faults/quorumless.ts';
import { regionCatchUp } from './scale/region-catch-up.ts';
import { regionCut } from './faults/region-cut.ts';
import { regionDetection } from './faults/region-detection.ts';
import { regionModel } from './faults/region-model.ts';
import { regionSteady } from './scale/region-steady.ts';
import { regionStop } from './faults/region-stop.ts';
import { restartSize } from './scale/restart-size.ts';
import { rollingRestart } from './faults/rolling-restart.ts';
import { rolloutBesideReleased } from './scale/rollout-beside-released.ts';
import { rolloutFleet } from './scale/rollout-fleet/scenario.ts';
import { slowLine } from './faults/slow-line.ts';
import { slowDisks } from './faults/slow-disks.ts';
import { split } from './scale/split.ts';
import { starved } from './faults/starved.ts';
import { stayHome } from './faults/stay-home.ts';
import { twoSurvivors } from './faults/two-survivors.ts';
import { upgradeHandles } from './upgrades/upgrade-handles.ts';
import { wideAreaLines } from './faults/wide-area-lines/scenario.ts';

/** Every check that `npm run faults` knows, in the order in which it runs them. A new one is a file of its own and a line here. */
export const scenarios: readonly Scenario[] = [
  failoverKill,
  failoverPause,
  failoverQuiet,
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
  upgradeHandles,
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
