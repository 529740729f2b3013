import type { RaftCore } from './core.ts';
import { becomeFollower, campaign } from './election.ts';
import { outputDue } from './output.ts';
import { heartbeatInterval, tickQuietFollower, tickQuietLeader, ticksToLateHeartbeat } from './quiet.ts';
import { quorumReached } from './quorum.ts';
import { broadcastHeartbeat, repeatForwarded } from './read-index.ts';
import { awaitsSlowElection } from './slow-election.ts';
import { tickTransfer } from './transfer.ts';

/** Advances the logical clock by one tick. */
export function tick(core: RaftCore): void {
  core.ticks += core.tickWeight;
  if (core.reads.forwarded.size > 0) repeatForwarded(core);
  if (core.role === 'leader') tickLeader(core);
  else tickElection(core);
}

function tickElection(core: RaftCore): void {
  if (core.pace !== 'ordinary' && tickQuietFollower(core)) return;
  if (awaitsSlowElection(core)) return;
  core.electionElapsed += core.tickWeight;
  if (core.electionElapsed < core.electionTimeoutTicks) return;
  if (!core.promotable) {
    // This node cannot campaign. It forgets the silent leader, so that no more requests are forwarded there.
    if (core.leader !== null) becomeFollower(core, core.term, null);
    return;
  }
  core.resetElectionTimer();
  campaign(core, false);
}

function tickLeader(core: RaftCore): void {
  tickTransfer(core);
  if (
    core.settings.checkQuorum &&
    core.ticks - quorumReached(core.config, core.contactOf) > core.settings.electionTicksMax
  ) {
    // CheckQuorum (thesis 6.2): step down, so that clients look for a new leader on the majority side.
    core.stepDownReason = 'no contact to a majority';
    becomeFollower(core, core.term, null);
    return;
  }
  if (core.pace === 'quiet') return tickQuietLeader(core);
  core.heartbeatElapsed++;
  if (core.heartbeatElapsed >= core.settings.heartbeatTicks) broadcastHeartbeat(core);
}

/**
 * Returns how many ticks an idle caller may batch: unless another event occurs, only the last of them can have an
 * effect. The caller must deliver the elapsed ticks before any other event. Returns 0 if it must tick at the normal
 * rate.
 */
export function idleTicks(core: RaftCore): number {
  const { heartbeatTicks } = core.settings;
  // After two heartbeat intervals without contact, the node stops batching ticks. An election may follow, and the exact
  // moment at which each timer expires decides the winner.
  const silentTicksMax = 2 * heartbeatTicks;
  if (core.reads.asked || core.reads.forwarded.size > 0 || core.log.persists.oldestTick !== null) return 0;
  if (outputDue(core)) return 0;
  if (core.role === 'leader') {
    const silentTicks = core.ticks - quorumReached(core.config, core.contactOf);
    if (core.transferee !== null || core.reads.rounds.size > 0 || silentTicks > silentTicksMax) return 0;
    const intervalTicks = heartbeatInterval(core);
    if (intervalTicks > heartbeatTicks) return Math.max(0, intervalTicks - core.heartbeatElapsed);
    return Math.min(
      Math.max(0, heartbeatTicks - core.heartbeatElapsed),
      Math.floor(core.settings.electionTicksMax + 1 - silentTicks),
    );
  }
  if (core.role !== 'follower' || core.leader === null || core.leaderSuspected) return 0;
  if (core.pace !== 'ordinary') return core.pace === 'quiet' ? ticksToLateHeartbeat(core) : 0;
  return Math.max(0, Math.floor(Math.min(silentTicksMax, core.electionTimeoutTicks) - core.electionElapsed));
}
