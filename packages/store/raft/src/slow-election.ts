import type { RaftCore } from './core.ts';

/*
 * An election takes a disk write on the candidate and then one on each voter. If those outlast the election timeout,
 * each election is overtaken by the next. A node with a slow disk therefore gives the election of its current term
 * more time, during which it neither campaigns nor grants pre-votes. Nodes with fast disks can still go ahead if they
 * are a majority.
 *
 * The node counts that time in disk writes, by storing its hard state again. A wait that was derived from the duration
 * of an earlier write would continue long after the disk has recovered.
 */

/** The candidate and a voter may each have to finish another write before their own. */
const electionWritesMax = 4;

/** True while this node gives the election of its current term more time. */
export function awaitsSlowElection(core: RaftCore): boolean {
  if (core.term === core.termLastLed) return false;
  if (core.slowElectionWrites >= electionWritesMax) return false;
  if (core.slowElectionWrites > 0) return true;
  const { oldestTick } = core.log.persists;
  return oldestTick !== null && isSlow(core, core.syncTimes.elapsedTicks(oldestTick, core.ticks));
}

/** Continues or ends the wait after a disk write that took `ticks`. */
export function countElectionWrite(core: RaftCore, ticks: number): void {
  if (core.term === core.termLastLed || !isSlow(core, ticks)) core.slowElectionWrites = 0;
  else if (++core.slowElectionWrites < electionWritesMax) core.hardStateDue = true;
}

/** Starts the count again after a change of the term or the vote. A wait that is in progress continues. */
export function restartElectionWrites(core: RaftCore): void {
  core.slowElectionWrites = core.term === core.termLastLed ? 0 : Math.min(core.slowElectionWrites, 1);
}

/** Two writes that are not slow fit into the shortest election timeout. */
function isSlow(core: RaftCore, ticks: number): boolean {
  return 2 * ticks > core.settings.electionTicksMin;
}
