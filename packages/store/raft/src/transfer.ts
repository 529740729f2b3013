import type { NodeId } from '@skerry/base';
import type { RaftCore } from './core.ts';
import { becomeFollower } from './election.ts';
import { wake } from './quiet.ts';
import { replicate } from './replication.ts';

/**
 * Starts a leadership transfer (thesis 3.10). The leader stops accepting proposals, brings `to` up to date, and then
 * sends it TimeoutNow.
 */
export function beginTransfer(core: RaftCore, to: NodeId): boolean {
  if (core.role !== 'leader' || to === core.id || !core.config.voters.includes(to)) return false;
  if (core.transferee !== null) return core.transferee === to;
  wake(core);
  core.transferee = to;
  core.transferElapsed = 0;
  core.replicationDue = true;
  continueTransfer(core);
  return true;
}

/** Tells the transferee to campaign once it has the whole log. */
export function continueTransfer(core: RaftCore): void {
  if (core.transferee === null) return;
  const peer = core.peers.get(core.transferee);
  if (peer === undefined) core.transferee = null;
  else if (peer.match === core.log.lastIndex) sendTimeoutNow(core, peer.id);
}

/**
 * Aborts a transfer that has lasted an election timeout, so that the leader accepts proposals again. The time for two
 * disk writes is added, because the transferee must finish its current write and then store the rest of the log.
 */
export function tickTransfer(core: RaftCore): void {
  if (core.transferee === null) return;
  core.transferElapsed += core.tickWeight;
  if (core.transferElapsed >= core.settings.electionTicksMin + 2 * core.syncTimes.usualTicks) core.transferee = null;
}

/** Steps down without changing the term, and sends TimeoutNow to the responsive voter with the highest match index. */
export function standDown(core: RaftCore, reason: string): void {
  if (core.role !== 'leader') return;
  wake(core);
  core.stepDownReason = reason;
  const successor = bestSuccessor(core);
  if (successor !== null) sendTimeoutNow(core, successor);
  becomeFollower(core, core.term, null);
}

function bestSuccessor(core: RaftCore): NodeId | null {
  let best: NodeId | null = null;
  let bestMatch = -1;
  for (const id of core.config.voters) {
    const peer = core.peers.get(id);
    if (peer === undefined || core.ticks - peer.contactTick > core.settings.electionTicksMin) continue;
    if (peer.match > bestMatch) {
      best = id;
      bestMatch = peer.match;
    }
  }
  return best;
}

function sendTimeoutNow(core: RaftCore, to: NodeId): void {
  // Send pending entries and the commit index first, so that the next leader and the followers are as current as
  // possible.
  replicate(core);
  core.send({ kind: 'timeoutNow', from: core.id, to, term: core.term });
}
