import { assert, compareText, type NodeId } from '@skerry/base';
import type { ConfigChange, ConfigState } from './types.ts';

/** True during joint consensus, when decisions need majorities of both the old and the new voters (section 6). */
export function isJoint(config: ConfigState): boolean {
  return config.votersOutgoing.length > 0;
}

export function isVoter(config: ConfigState, id: NodeId): boolean {
  return config.voters.includes(id) || config.votersOutgoing.includes(id);
}

/** Returns all nodes that receive the log (voters and learners), sorted. */
export function membersOf(config: ConfigState): NodeId[] {
  return sorted(new Set([...config.voters, ...config.votersOutgoing, ...config.learners]));
}

/** Builds a non-joint configuration from `voters` and `learners`. */
export function simpleConfig(voters: readonly NodeId[], learners: readonly NodeId[] = []): ConfigState {
  const config = { voters: sorted(voters), votersOutgoing: [], learners: sorted(learners), learnersNext: [] };
  checkConfigState(config);
  return config;
}

/**
 * Applies `change` to a non-joint configuration. Returns null if the change has no effect or would leave no voter.
 *
 * Any change of voters, even of a single one, produces a joint configuration. One rule then covers all cases, and no
 * sequence of crashes can produce two disjoint majorities (thesis 4.3).
 */
export function enterChange(config: ConfigState, change: ConfigChange): ConfigState | null {
  assert(!isJoint(config), 'a change begins while another is in progress');
  const voters = new Set(config.voters);
  const learners = new Set(config.learners);
  for (const { kind, id } of change) {
    voters.delete(id);
    learners.delete(id);
    if (kind === 'addVoter') voters.add(id);
    if (kind === 'addLearner') learners.add(id);
  }
  if (voters.size === 0) return null;
  if (sameMembers(voters, config.voters)) {
    return sameMembers(learners, config.learners) ? null : simpleConfig(config.voters, [...learners]);
  }
  // A voter that is being demoted still votes with the old voters, so it becomes a learner only at the end.
  const learnersNext = [...learners].filter((id) => config.voters.includes(id));
  const entered = {
    voters: sorted(voters),
    votersOutgoing: config.voters,
    learners: sorted([...learners].filter((id) => !learnersNext.includes(id))),
    learnersNext: sorted(learnersNext),
  };
  checkConfigState(entered);
  return entered;
}

/** Returns the configuration that ends joint consensus, in which only the new voters count (C-new in section 6). */
export function leaveJoint(config: ConfigState): ConfigState {
  assert(isJoint(config), 'leave without a change in progress');
  return simpleConfig(config.voters, [...config.learners, ...config.learnersNext]);
}

/** Describes the invariant of {@link ConfigState} that `config` violates, or returns null if it is valid. */
export function configStateFault(config: ConfigState): string | null {
  const { voters, votersOutgoing, learners, learnersNext } = config;
  if (voters.length === 0) return 'no voters';
  for (const list of [voters, votersOutgoing, learners, learnersNext]) {
    for (let i = 1; i < list.length; i++) {
      if (compareText(list[i - 1] as string, list[i] as string) >= 0) return 'a list is not sorted';
    }
  }
  if (learners.some((id) => isVoter(config, id))) return 'a learner votes';
  if (learnersNext.some((id) => !votersOutgoing.includes(id) || voters.includes(id)))
    return 'a next learner is not an outgoing voter';
  return null;
}

export function checkConfigState(config: ConfigState): void {
  const fault = configStateFault(config);
  assert(fault === null, 'invalid configuration', { fault });
}

function sameMembers(set: ReadonlySet<NodeId>, list: readonly NodeId[]): boolean {
  return set.size === list.length && list.every((id) => set.has(id));
}

function sorted(ids: Iterable<NodeId>): NodeId[] {
  return [...ids].sort(compareText);
}
