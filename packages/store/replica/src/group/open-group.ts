import type { PartitionId } from '@skerry/base';
import { simpleConfig, Raft, term, logIndex, type SnapshotMeta } from '@skerry/raft';
import { joiningConfig } from './membership.ts';
import { forceSoleVoter } from './sole-survivor.ts';
import { wasLogDeleted, StoredLog } from './stored-log.ts';
import { isPlacedElsewhere } from '../state/placement/placement.ts';
import { StateMachine } from '../state/state-machine.ts';
import { raftKeys } from '../store/keys.ts';
import { quietHeartbeatTicks } from '../node/timing/quiet-timing.ts';
import type { NodeContext } from '../node/node-context.ts';

/**
 * The log of a new cluster starts after this position, so that a joining node always receives the initial members in a
 * snapshot.
 */
export const logStart = { index: 1, term: 1 };

const applyBytesMax = 4 * 1_024 * 1_024;

interface OpenGroup {
  readonly generation: number;
  readonly state: StateMachine;
  readonly log: StoredLog;
  readonly raft: Raft;
}

interface OpenGroupOptions {
  readonly isSoleVoter: boolean;
  readonly newestSnapshot: () => SnapshotMeta | null;
}

/** Opens a partition's state, log and Raft instance from storage, or initializes them. */
export function openGroup(
  nodeContext: NodeContext,
  id: PartitionId,
  { isSoleVoter, newestSnapshot }: OpenGroupOptions,
): OpenGroup {
  const { options, store, slices } = nodeContext;
  const generation = store.get(raftKeys(id).generation)?.[0] ?? 0;
  // A node never bootstraps a group that it has left, or a group that a split creates.
  const initialVoters = id >= slices.roots || wasLogDeleted(store, id) ? null : options.bootstrap;
  const config = initialVoters === null ? joiningConfig : simpleConfig(initialVoters);
  const initial = initialVoters === null ? { index: 0, term: 0 } : logStart;
  const state = new StateMachine(store, {
    region: options.region,
    partition: id,
    generation,
    initial: { config, applied: initial.index, term: initial.term },
  });
  const log = new StoredLog(store, id, { initial, newestSnapshot });
  const isMissing = id >= slices.roots && state.applied === 0;
  if (isSoleVoter && !isMissing && !isPlacedElsewhere(store, id, options.node))
    forceSoleVoter(nodeContext, id, { state, log });
  // A crash may have come between compacting the log and trimming the feed, so trim the feed to match.
  state.trimFeed(log.firstIndex() - 1);
  const hardState = log.hardState() ?? { term: term(initial.term), vote: null, commit: logIndex(initial.index) };
  // A node that stands aside commits its whole log, as a sole survivor does. The stored commit index lags, so its backup
  // would otherwise lack the last acknowledged writes.
  const commit = nodeContext.historyConflict.value === null ? hardState.commit : log.lastIndex();
  const stored = { hardState: { ...hardState, commit }, config: state.header.config, applied: logIndex(state.applied) };
  return { generation, state, log, raft: new Raft(raftOptions(nodeContext), log, stored) };
}

function raftOptions({ options }: NodeContext): ConstructorParameters<typeof Raft>[0] {
  const { node, random, timing, limits } = options;
  return {
    id: node,
    random,
    heartbeatTicks: timing.heartbeatTicks,
    quietHeartbeatTicks: quietHeartbeatTicks(timing),
    electionTicksMin: timing.electionTicksMin,
    electionTicksMax: timing.electionTicksMax,
    appendBytesMax: limits.batchBytesMax,
    inflightAppendsMax: 256,
    inflightBytesMax: 16 * limits.batchBytesMax,
    uncommittedBytesMax: limits.uncommittedBytesMax,
    // With a larger cache, entries survive two minor garbage collections, and retain their network frame until a full
    // one.
    entriesCachedBytesMax: limits.batchBytesMax,
    applyBytesMax,
  };
}
