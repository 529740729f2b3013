import type { NodeId } from '@skerry/base';
import type { ConfigState } from './types.ts';

/** Returns a voter's progress, such as its match index, its ReadIndex round or the tick of its last response. */
export type ReachedBy = (voter: NodeId) => number;
export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Returns the largest value that a quorum of `config` has reached (sections 5.3 and 5.4). In a joint configuration,
 * that is the smaller of the values of the two majorities (section 6). Returns Infinity if `config` has no voters.
 */
export function quorumReached(config: ConfigState, reachedBy: ReachedBy): number {
  const incoming = majorityReached(config.voters, reachedBy);
  if (config.votersOutgoing.length === 0) return incoming;
  return Math.min(incoming, majorityReached(config.votersOutgoing, reachedBy));
}

/** Counts the votes under `config`. A voter that is missing from `votes` has not responded yet. */
export function voteResult(config: ConfigState, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const incoming = majorityVote(config.voters, votes);
  const outgoing = majorityVote(config.votersOutgoing, votes);
  if (incoming === 'lost' || outgoing === 'lost') return 'lost';
  return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';
}

function majorityReached(voters: readonly NodeId[], reachedBy: ReachedBy): number {
  if (voters.length === 0) return Infinity;
  // This runs for every acknowledgement and tick, and must not allocate. There are few voters, so it uses a quadratic
  // scan instead of sorting a copy.
  const majority = (voters.length >> 1) + 1;
  let largest = -Infinity;
  for (const candidate of voters) {
    const value = reachedBy(candidate);
    if (value <= largest) continue;
    let count = 0;
    for (const voter of voters) if (reachedBy(voter) >= value) count++;
    if (count >= majority) largest = value;
  }
  return largest;
}

function majorityVote(voters: readonly NodeId[], votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  let granted = 0;
  let refused = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    else if (vote === false) refused++;
  }
  const majority = (voters.length >> 1) + 1;
  if (voters.length === 0 || granted >= majority) return 'won';
  return voters.length - refused < majority ? 'lost' : 'pending';
}
