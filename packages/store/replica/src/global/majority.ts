import { lacksQuorum } from '@skerry/api';
import type { Replica } from '../replica.ts';
import { majorityOf } from '../regions/voters/agreement.ts';
import type { VoterView } from '../regions/voters/voter-view.ts';

/** True if the replica receives the heartbeats of enough voters to form a majority. */
export function hearsMajority({ links, nodeContext }: Replica, { set }: VoterView): boolean {
  let count = 0;
  for (const { region } of set.voters)
    if (region === nodeContext.options.region || links.heartbeats.isUp(region)) count++;
  return count >= majorityOf(set);
}

/** A replica that has just opened has had no time to hear the other regions. */
const listenMsMin = 3_000;

/** Names the voters that the replica does not hear, if it knows that the rest are no majority. Returns null otherwise. */
export function missingMajority(replica: Replica, view: VoterView): string | null {
  const { now, options } = replica.nodeContext;
  const { otherRegions, set, electorate } = view;
  if (otherRegions.length === 0 || now.monoMs - replica.openedMs < listenMsMin || hearsMajority(replica, view))
    return null;
  // Heartbeats reach only a region that works.
  if (!replica.canPropose) return `${options.region} ${lacksQuorum}`;
  const voters = set.version === 0 ? otherRegions : electorate.voters;
  const missing = voters.filter((region) => region !== options.region && !replica.links.heartbeats.isUp(region));
  return missing.length === 0 ? null : `${options.region} does not hear ${missing.join(', ')}`;
}

/** The latest time that the clocks of a majority have reached, so that no minority can advance it. Null without recent beats of a majority. */
export function majorityTimeMs(replica: Replica, view: VoterView): number | null {
  return clocksOf(replica, view).sort((a, b) => b - a)[majorityOf(view.set) - 1] ?? null;
}

/** The earliest time that the clocks of a majority have not passed, so that no minority can lower it. */
export function majorityTimeMaxMs(replica: Replica, view: VoterView): number {
  return (
    clocksOf(replica, view)
      .sort((a, b) => a - b)
      .at(majorityOf(view.set) - 1) ?? Number.POSITIVE_INFINITY
  );
}

/** The clocks of the voters that this replica hears. */
function clocksOf({ links, nodeContext }: Replica, { set }: VoterView): number[] {
  return set.voters.flatMap(({ region }) => {
    if (region === nodeContext.options.region) return [Math.max(0, Math.floor(nodeContext.clocks.wallMs()))];
    const copy = links.heartbeats.isUp(region) ? links.beats.copies.of(region) : null;
    return copy === null ? [] : [copy.beat.wallMs];
  });
}

/** The time by which this node finds a value expired. That ends the value in all regions, so a clock in doubt does not count (I40). */
export function expiryTimeMs({ state, nodeContext }: Replica): number {
  const { clocks } = nodeContext;
  if (clocks.regions.stampLimitMs !== null) return clocks.stampMs();
  return Math.max(Math.floor(clocks.wallMs()), state.values.expiry.timeMs);
}
