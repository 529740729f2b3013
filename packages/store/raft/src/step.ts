import { unreachable } from '@skerry/base';
import type { RaftCore } from './core.ts';
import {
  becomeFollower,
  campaign,
  commitKnown,
  followLeader,
  handlePreVote,
  handlePreVoteResponse,
  handleVote,
  handleVoteResponse,
  learnCommit,
} from './election.ts';
import { handleAppend, handleHeartbeat, handleSnapshot } from './follower.ts';
import type { AppendResponseMessage, HeartbeatResponseMessage, Message, WakeMessage } from './messages.ts';
import { wake } from './quiet.ts';
import { confirmRounds, handleReadIndex, handleReadIndexResponse } from './read-index.ts';
import { handleAppendResponse, handleHeartbeatResponse } from './replication.ts';
import { continueTransfer } from './transfer.ts';
import type { LogIndex } from './types.ts';

/** Processes a message from a peer. Messages may be lost, duplicated, delayed or reordered. */
export function step(core: RaftCore, message: Message): void {
  if (message.to !== core.id || core.outdatedBy !== null) return;
  if (message.kind === 'wake') return wake(core);
  // A quiet follower would reject the candidate until it has missed a heartbeat itself.
  if (message.kind === 'preVote' || message.kind === 'vote') wake(core);
  if ('commitTerm' in message) learnCommit(core, message);
  if (message.term > core.term && !stepHigherTerm(core, message)) return;
  if (message.term < core.term && message.kind !== 'preVote') {
    answerOlderTerm(core, message);
    return;
  }
  stepSameTerm(core, message);
}

/** Becomes a follower on seeing a higher term (section 5.1). Returns false if the message must be ignored. */
function stepHigherTerm(core: RaftCore, message: Message): boolean {
  switch (message.kind) {
    case 'preVote':
      return true;
    case 'preVoteResponse':
      // A granted pre-vote carries the term of the intended election, which no node has entered yet.
      if (!message.granted) becomeFollower(core, message.term, null);
      return true;
    case 'vote':
      // A node in contact with a leader does not update its term or grant its vote (thesis 4.2.3).
      if (core.inLease && !message.transfer) return false;
      becomeFollower(core, message.term, null);
      return true;
    case 'append':
    case 'commit':
    case 'heartbeat':
    case 'snapshot':
      becomeFollower(core, message.term, message.from);
      return true;
    default:
      becomeFollower(core, message.term, null);
      return true;
  }
}

/** Responds to a message from an older term with the current term, so that a stale leader or candidate steps down. */
function answerOlderTerm(core: RaftCore, message: Message): void {
  const envelope = { from: core.id, to: message.from, term: core.term };
  switch (message.kind) {
    case 'append':
      core.send({
        kind: 'appendResponse',
        ...envelope,
        rejected: true,
        index: message.prevIndex,
        hintIndex: 0 as LogIndex,
        hintTerm: message.term,
      });
      return;
    case 'snapshot':
    case 'commit':
    case 'heartbeat':
      core.send({ kind: 'heartbeatResponse', ...envelope, round: 0 });
      return;
    case 'vote':
      core.send({ kind: 'voteResponse', ...envelope, granted: false, ...commitKnown(core) });
      return;
    case 'readIndex':
      core.send({ kind: 'readIndexResponse', ...envelope, request: message.request, index: null });
      return;
    default:
  }
}

function stepSameTerm(core: RaftCore, message: Exclude<Message, WakeMessage>): void {
  switch (message.kind) {
    case 'preVote':
      return handlePreVote(core, message);
    case 'preVoteResponse':
      return handlePreVoteResponse(core, message);
    case 'vote':
      return handleVote(core, message);
    case 'voteResponse':
      return handleVoteResponse(core, message);
    case 'append':
      return handleAppend(core, message);
    case 'heartbeat':
      return handleHeartbeat(core, message);
    case 'commit':
      return followLeader(core, message.from);
    case 'snapshot':
      return handleSnapshot(core, message);
    case 'appendResponse':
    case 'heartbeatResponse':
      return stepLeader(core, message);
    case 'readIndex':
      return handleReadIndex(core, message);
    case 'readIndexResponse':
      return handleReadIndexResponse(core, message);
    case 'timeoutNow':
      return campaign(core, true);
    default:
      return unreachable(message);
  }
}

/** Handles a response that is addressed to this node as the leader of the current term. */
function stepLeader(core: RaftCore, message: AppendResponseMessage | HeartbeatResponseMessage): void {
  const peer = core.peers.get(message.from);
  if (core.role !== 'leader' || peer === undefined) return;
  peer.contactTick = core.ticks;
  switch (message.kind) {
    case 'appendResponse':
      handleAppendResponse(core, peer, message);
      if (core.transferee === peer.id) continueTransfer(core);
      return;
    case 'heartbeatResponse':
      handleHeartbeatResponse(core, peer, message);
      // Heartbeats drive the probes of a member that lags.
      if (peer.state !== 'replicate') wake(core);
      confirmRounds(core);
  }
}
