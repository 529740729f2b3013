import { membersOf } from './config-change.ts';
import type { RaftCore } from './core.ts';
import type { Progress } from './progress.ts';
import { broadcastHeartbeat } from './read-index.ts';

/*
 * A quiet group exchanges heartbeats only every `quietHeartbeatTicks`. Its timeouts are suspended while nobody owes a
 * message, and never lengthened: a node that wakes, or misses a quiet heartbeat, applies the ordinary ones from then on.
 * Safety does not depend on any of this, because reads use ReadIndex and no leader lease.
 *
 * Each quiet heartbeat starts a ReadIndex round, and the leader repeats it at the ordinary interval until the round is
 * acknowledged. A follower therefore never times out because it has missed the announcement.
 */

/** A follower wakes the group once a quiet heartbeat is late by this share of its interval. */
const lateShareMax = 1 / 2;

/** Makes a leader announce the quiet heartbeat. It has no effect while the group needs the ordinary one. */
export function beginQuiet(core: RaftCore): void {
  if (core.pace !== 'ordinary' || !core.quorumActive || core.transferee !== null) return;
  core.pace = 'quiet';
  core.round++;
  broadcastHeartbeat(core);
}

/** Ends the quiet on this node, and tells the other members. */
export function wake(core: RaftCore): void {
  if (core.pace !== 'quiet') return;
  if (core.role === 'leader') {
    core.pace = 'ordinary';
    return broadcastHeartbeat(core);
  }
  core.pace = 'waking';
  // The request for a heartbeat stands in for the heartbeat that would be due now.
  core.electionElapsed = core.settings.heartbeatTicks;
  askToWake(core);
}

function askToWake(core: RaftCore): void {
  core.heartbeatElapsed = 0;
  for (const to of membersOf(core.config))
    if (to !== core.id) core.send({ kind: 'wake', from: core.id, to, term: core.term });
}

/** Advances the timers of a follower that is quiet or waking. Returns true if its election timer is suspended. */
export function tickQuietFollower(core: RaftCore): boolean {
  core.heartbeatElapsed++;
  if (core.pace === 'waking') {
    if (core.heartbeatElapsed >= core.settings.heartbeatTicks) askToWake(core);
    return false;
  }
  if (ticksToLateHeartbeat(core) <= 0) wake(core);
  return true;
}

export function ticksToLateHeartbeat(core: RaftCore): number {
  return Math.ceil((1 + lateShareMax) * core.settings.quietHeartbeatTicks) - core.heartbeatElapsed;
}

/** Advances the timers of a quiet leader. A member that owes no response counts as being in contact. */
export function tickQuietLeader(core: RaftCore): void {
  for (const peer of core.peers.values()) if (peer.roundAcked >= core.round) peer.contactTick = core.ticks;
  if (++core.heartbeatElapsed < heartbeatInterval(core)) return;
  // A repetition keeps its round. Otherwise the responses on a slow link would never catch up.
  if (isSettled(core)) core.round++;
  broadcastHeartbeat(core);
}

/** The ticks between a leader's last heartbeat and its next one. */
export function heartbeatInterval(core: RaftCore): number {
  return core.pace === 'quiet' && isSettled(core) ? core.settings.quietHeartbeatTicks : core.settings.heartbeatTicks;
}

/** True if no member owes a response, apart from those that have been silent for too long to wait for them. */
function isSettled(core: RaftCore): boolean {
  for (const peer of core.peers.values()) if (peer.roundAcked < core.round && !isSilent(core, peer)) return false;
  return true;
}

function isSilent(core: RaftCore, peer: Progress): boolean {
  return core.ticks - peer.contactTick > core.settings.electionTicksMax;
}
