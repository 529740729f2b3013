import type { RegionId } from '@skerry/base';
import type { LinkedReplica } from '../regions/region-links.ts';
import { areRelated } from '../state/regions/restart-record.ts';
import { regionsToRecoverFrom } from '../state/regions/restarts.ts';

/** After its start, a node waits this long for regions that it has not heard. An offline region must become ready too. */
const silentRegionsMs = 10_000;

/** A recovery takes seconds, so an operator would otherwise never see that it was needed. */
export const olderDisksShownMs = 3_600_000;

/** What a node knows about a start of its region from older disks. */
export interface OlderDisksStatus {
  /** The regions that may have later writes of this region, whose data directories are copies. */
  readonly awaitedByCopy: readonly RegionId[];
  /** The regions from which this region has yet to recover writes that its disks have lost. */
  readonly recoveringFrom: readonly RegionId[];
  /** The wall time at which the region last learned that it had lost writes, or null. */
  readonly setBackAtMs: number | null;
  /** True for an hour after this node has started empty in a rebuilt region, if the cluster uses bounded counters. */
  readonly hasForfeitedShares: boolean;
  /** True while the region may show what a reachable region knows to be deleted or replaced, because of its last start. */
  readonly isBehind: boolean;
}

export class OlderDisksReport {
  /** A region that falls behind later merely lags, as after any outage. */
  #hasCaughtUp = false;
  readonly #startMs: number;

  constructor(startMs: number) {
    this.#startMs = startMs;
  }

  statusOf(hosted: readonly LinkedReplica[]): OlderDisksStatus {
    const headers = hosted.map(({ state }) => state.header);
    const setBackTimes = headers.flatMap(({ setBackAtMs }) => setBackAtMs ?? []);
    this.#hasCaughtUp ||= hosted.length > 0 && hosted.every(hasCaughtUpSinceStart);
    return {
      awaitedByCopy: namesOf(hosted.filter(({ state }) => state.header.restarts?.isCopy).flatMap(unconfirmingRegions)),
      recoveringFrom: namesOf(headers.flatMap(regionsToRecoverFrom)),
      setBackAtMs: setBackTimes.length === 0 ? null : Math.max(...setBackTimes),
      hasForfeitedShares: hosted.some((replica) => hasForfeitedShares(replica, this.#startMs)),
      isBehind: !this.#hasCaughtUp || hosted.some(isRecovering),
    };
  }
}

function hasForfeitedShares({ state, regionState, nodeContext }: LinkedReplica, startMs: number): boolean {
  const { origin, origins, features } = state.header;
  const { options, now } = nodeContext;
  if (!regionState.doubts.isNewDisk || options.bootstrap === null || now.monoMs - startMs > olderDisksShownMs)
    return false;
  const isRebuilt = [...origins].some(([log, { region }]) => region === options.region && !areRelated(log, origin));
  return isRebuilt && features.has('boundedCounter');
}

function namesOf(regions: readonly RegionId[]): RegionId[] {
  return [...new Set(regions)].sort();
}

function activeRegions({ state }: LinkedReplica): RegionId[] {
  return state.regions.activeRegions().map(({ region }) => region);
}

function unconfirmingRegions(replica: LinkedReplica): RegionId[] {
  return activeRegions(replica).filter((region) => !replica.links.restarts.isConfirmedBy(region));
}

function hasCaughtUpSinceStart(replica: LinkedReplica): boolean {
  const { links, regionState, nodeContext } = replica;
  const { isNewDisk, clearedAtMs } = regionState.doubts;
  if (isNewDisk) return true;
  const awaitsSilent = nodeContext.now.monoMs - (clearedAtMs ?? Infinity) < silentRegionsMs;
  return activeRegions(replica)
    .filter((region) => awaitsSilent || links.heartbeats.isUp(region))
    .every((region) => links.restarts.isConfirmedBy(region) && links.catchUp.hasReached(region));
}

/** The links close for some seconds when the region starts its new log, so it must have recovered from one region at least. */
function isRecovering(replica: LinkedReplica): boolean {
  const { restarts, heartbeats } = replica.links;
  const awaited = regionsToRecoverFrom(replica.state.header);
  if (restarts.isForked || awaited.some((region) => heartbeats.isUp(region))) return true;
  return awaited.length > 0 && awaited.length === activeRegions(replica).length;
}
