import { assert, emptyBytes, randomInt, type NodeId } from '@skerry/base';
import { isVoter, membersOf } from './config-change.ts';
import type { RaftCore } from './core.ts';
import type {
  CommitKnown,
  PreVoteMessage,
  PreVoteResponseMessage,
  VoteMessage,
  VoteResponseMessage,
} from './messages.ts';
import { Progress } from './progress.ts';
import { wake } from './quiet.ts';
import { voteResult } from './quorum.ts';
import { failReads } from './read-index.ts';
import { appendAsLeader } from './replication.ts';
import { awaitsSlowElection, restartElectionWrites } from './slow-election.ts';
import { logIndex, type LogIndex, type Term } from './types.ts';

/**
 * How many times a pre-vote is retried without waiting for a full election timeout. These fast retries follow a
 * rejection or a broken connection to the leader.
 */
const quickPreVotesMax = 4;
/** Two pre-votes that start within this many ticks of each other count as simultaneous. */
const sameTimeTicks = 2;
/** The maximum random delay before a pre-vote when the leader's connection breaks. It staggers the followers. */
const leaderLostTicksMax = 2;

export function becomeFollower(core: RaftCore, term: Term, leader: NodeId | null): void {
  assert(term >= core.term, 'the term must not decrease', { term, current: core.term });
  const timerStays = core.role === 'follower' && leader === null;
  if (term !== core.term) {
    restartElectionWrites(core);
    core.term = term;
    core.vote = null;
    core.votes = null;
    core.hardStateDue = true;
    core.campaignDue = false;
  }
  if (core.leader !== leader || core.role === 'leader') failReads(core);
  core.role = 'follower';
  core.pace = 'ordinary';
  core.leader = leader;
  core.peers.clear();
  core.replicationDue = false;
  core.preVotes.clear();
  core.transferee = null;
  // A higher term does not by itself reset the timer. Otherwise a candidate that cannot win could keep the other nodes
  // from campaigning.
  if (!timerStays) core.resetElectionTimer();
  if (leader !== null) {
    core.votes = null;
    core.leaderSuspected = false;
    core.campaigns = 0;
    core.termLastLed = term;
  }
}

/** Records contact with the leader of the current term, and becomes its follower if necessary. */
export function followLeader(core: RaftCore, leader: NodeId): void {
  if (core.role === 'follower' && core.leader === leader) {
    core.electionElapsed = 0;
    core.leaderSuspected = false;
    return;
  }
  assert(core.role !== 'leader', 'two leaders in one term (I1)', { term: core.term, id: core.id, other: leader });
  assert(core.leader === null || core.leader === leader, 'two leaders in one term (I1)', {
    term: core.term,
    one: core.leader,
    other: leader,
  });
  becomeFollower(core, core.term, leader);
}

/** Starts an election, because the election timer expired or, if `transfer` is set, the leader sent TimeoutNow. */
export function campaign(core: RaftCore, transfer: boolean): void {
  if (core.role === 'leader') return;
  // A committed configuration change may alter the voters, or remove this node, so it must take effect first.
  if (core.log.configUndelivered()) {
    core.campaignDue = transfer;
    return;
  }
  core.campaignDue = false;
  if (!core.promotable) return;
  core.campaigns++;
  if (core.settings.preVote && !transfer) becomePreCandidate(core);
  else becomeCandidate(core, transfer);
}

function becomePreCandidate(core: RaftCore): void {
  leaveLeader(core);
  core.role = 'preCandidate';
  core.resetElectionTimer();
  if (core.leaderSuspected) askAgainSoon(core);
  core.preVotes.set(core.id, true);
  for (const to of otherVoters(core)) {
    core.send({
      kind: 'preVote',
      from: core.id,
      to,
      term: (core.term + 1) as Term,
      lastIndex: core.log.lastIndex,
      lastTerm: core.log.lastTerm,
      ...commitKnown(core),
    });
  }
  countPreVotes(core);
}

/**
 * Shortens the election timeout, because the other voters may not have noticed yet that the leader is down. Retrying a
 * pre-vote early does not disrupt them.
 */
function askAgainSoon(core: RaftCore): void {
  if (core.campaigns > quickPreVotesMax) return;
  const wait = randomInt(core.settings.random, 2, 2 + 2 * core.campaigns);
  core.electionTimeoutTicks = Math.min(core.electionTimeoutTicks, core.electionElapsed + wait);
}

function becomeCandidate(core: RaftCore, transfer: boolean): void {
  leaveLeader(core);
  core.role = 'candidate';
  restartElectionWrites(core);
  core.term = (core.term + 1) as Term;
  core.vote = core.id;
  core.votes = new Map();
  core.hardStateDue = true;
  core.resetElectionTimer();
  // The candidate's own vote counts once it is durable (see `ownVoteDurable`). The vote requests also wait until that
  // vote and the log are durable. Otherwise a candidate could crash, campaign again in the same term with a shorter
  // log, and count votes that were granted to its longer log.
  for (const to of otherVoters(core)) {
    core.sendAfterPersist({
      kind: 'vote',
      from: core.id,
      to,
      term: core.term,
      lastIndex: core.log.lastIndex,
      lastTerm: core.log.lastTerm,
      transfer,
      ...commitKnown(core),
    });
  }
}

function becomeLeader(core: RaftCore): void {
  assert(core.vote === core.id && core.leader === null, 'only a candidate of this term becomes leader', {
    vote: core.vote,
    leader: core.leader,
  });
  core.role = 'leader';
  core.leader = core.id;
  core.termLastLed = core.term;
  core.leaderSuspected = false;
  core.campaigns = 0;
  core.heartbeatElapsed = 0;
  core.uncommittedBytes = 0;
  core.preVotes.clear();
  core.electors = [...(core.votes ?? [])].flatMap(([id, granted]) => (granted ? [id] : []));
  core.votes = null;
  for (const id of membersOf(core.config)) {
    if (id !== core.id) core.peers.set(id, newProgress(core, id));
  }
  core.noopIndex = appendAsLeader(core, 'noop', emptyBytes).index;
  // The entries that are not yet applied may include a configuration change from an earlier leader.
  core.configIndexLast = core.noopIndex;
}

/** Creates the initial progress of a member. As in section 5.3, `next` starts just after the leader's last entry. */
export function newProgress(core: RaftCore, id: NodeId): Progress {
  const { inflightAppendsMax, inflightBytesMax } = core.settings;
  return new Progress(id, {
    next: logIndex(core.log.lastIndex + 1),
    tick: core.ticks,
    inflightAppendsMax,
    inflightBytesMax,
  });
}

/** Counts a candidate's vote for itself, once the given term and vote have become durable. */
export function ownVoteDurable(core: RaftCore, term: Term, vote: NodeId | null): void {
  if (term === core.term && vote === core.id) recordVote(core, core.id, true);
}

/** Tells a pre-candidate whether this node would vote for it. Responding changes neither the term nor the vote. */
export function handlePreVote(core: RaftCore, message: PreVoteMessage): void {
  const granted =
    message.term > core.term &&
    !core.inLease &&
    !awaitsSlowElection(core) &&
    isElectable(core, message) &&
    !outranks(core, message);
  const term = granted ? message.term : core.term;
  core.send({ kind: 'preVoteResponse', from: core.id, to: message.from, term, granted, ...commitKnown(core) });
}

function isElectable(core: RaftCore, { lastIndex, lastTerm }: PreVoteMessage | VoteMessage): boolean {
  return core.log.isUpToDate(lastIndex, lastTerm) && core.reachesFloor(lastIndex, lastTerm);
}

/**
 * Breaks the tie between simultaneous pre-candidates, which would otherwise both win the pre-vote and then split the
 * vote. On its first attempt, a pre-candidate rejects a rival that has an equally up-to-date log and a lower ID. On
 * later attempts it grants the pre-vote, because it may be unable to reach a majority itself.
 */
function outranks(core: RaftCore, message: PreVoteMessage): boolean {
  if (core.role !== 'preCandidate' || core.campaigns > 1 || core.electionElapsed > sameTimeTicks) return false;
  return winsTie(core, message);
}

function winsTie({ log, id }: RaftCore, rival: PreVoteMessage | VoteMessage): boolean {
  return rival.lastTerm === log.lastTerm && rival.lastIndex === log.lastIndex && id > rival.from;
}

/**
 * On slow links, every split vote costs seconds, and random timeouts can collide several times in a row. So the weaker of
 * two candidates waits until the other's next election has reached it.
 */
function yieldAfterSplitVote(core: RaftCore, rival: VoteMessage): void {
  if (core.tickWeight === 1 || !isElectable(core, rival) || winsTie(core, rival)) return;
  core.electionTimeoutTicks = core.settings.electionTicksMax + core.settings.electionTicksMin;
}

export function handlePreVoteResponse(core: RaftCore, message: PreVoteResponseMessage): void {
  if (core.role !== 'preCandidate') return;
  if (message.granted && message.term !== core.term + 1) return;
  if (!core.preVotes.has(message.from)) core.preVotes.set(message.from, message.granted);
  countPreVotes(core);
  // Nodes do not tick in lockstep, so the voter's leader lease may expire slightly after this node's election timer.
  if (!message.granted && core.role === 'preCandidate') askAgainSoon(core);
}

/** Handles a RequestVote for the current term (sections 5.2 and 5.4.1). */
export function handleVote(core: RaftCore, message: VoteMessage): void {
  const free = core.vote === message.from || (core.vote === null && core.leader === null);
  const granted = free && isElectable(core, message);
  if (granted) {
    // Abandon this node's own campaign, which could only take votes from the candidate that it just voted for.
    if (core.role === 'preCandidate') becomeFollower(core, core.term, null);
    if (core.vote === null) {
      restartElectionWrites(core);
      core.vote = message.from;
      core.hardStateDue = true;
    }
    core.resetElectionTimer();
    core.campaigns = 0;
  } else if (core.role === 'candidate') yieldAfterSplitVote(core, message);
  core.sendAfterPersist({
    kind: 'voteResponse',
    from: core.id,
    to: message.from,
    term: core.term,
    granted,
    ...commitKnown(core),
  });
}

export function handleVoteResponse(core: RaftCore, message: VoteResponseMessage): void {
  recordVote(core, message.from, message.granted);
}

/**
 * Handles a broken connection to the leader. The leader may have crashed, so a pre-vote is scheduled soon. If only this
 * connection failed, the other voters reject that pre-vote.
 */
export function suspectLeader(core: RaftCore): void {
  if (core.role !== 'follower' || core.leader === null) return;
  wake(core);
  core.leaderSuspected = true;
  const wait = 1 + randomInt(core.settings.random, 0, leaderLostTicksMax);
  core.electionElapsed = Math.max(core.electionElapsed, core.electionTimeoutTicks - wait);
}

/** Returns the commit index and its term, which every vote and pre-vote message carries. */
export function commitKnown(core: RaftCore): { commit: LogIndex; commitTerm: Term } {
  return { commit: core.log.commit, commitTerm: core.log.termAt(core.log.commit) };
}

/** Adopts the commit index from any sender, because a committed entry stays committed in every term. */
export function learnCommit(core: RaftCore, message: CommitKnown): void {
  if (message.commit <= core.log.commit || core.log.term(message.commit) !== message.commitTerm) return;
  core.log.commitTo(message.commit);
  if (core.role === 'leader') core.replicationDue = true;
}

function recordVote(core: RaftCore, from: NodeId, granted: boolean): void {
  const { votes } = core;
  if (votes === null) return;
  if (!votes.has(from)) votes.set(from, granted);
  const result = voteResult(core.config, votes);
  if (result === 'won') becomeLeader(core);
  else if (result === 'lost' && core.role === 'candidate') becomeFollower(core, core.term, null);
}

function countPreVotes(core: RaftCore): void {
  const result = voteResult(core.config, core.preVotes);
  if (result === 'won') becomeCandidate(core, false);
  else if (result === 'lost' && !core.leaderSuspected) becomeFollower(core, core.term, null);
}

function leaveLeader(core: RaftCore): void {
  failReads(core);
  core.leader = null;
  core.pace = 'ordinary';
  core.preVotes.clear();
}

function otherVoters(core: RaftCore): NodeId[] {
  return membersOf(core.config).filter((id) => id !== core.id && isVoter(core.config, id));
}
