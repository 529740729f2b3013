import type { RaftCore } from './core.ts';
import { campaign } from './election.ts';
import { entryBytes } from './entry-bytes.ts';
import { applyConfigEntry, leaveJointWhenDue, standDownIfRemoved } from './membership.ts';
import type { Message } from './messages.ts';
import { flushReads, readsDue } from './read-index.ts';
import { replicate } from './replication.ts';
import type { ConfigState, Entry, HardState, ReadState, SnapshotMeta, SoftState } from './types.ts';

/** One disk write. The caller must make it durable atomically, and in the order in which the writes were emitted. */
export interface Persist {
  /** Increases by one with each write. */
  readonly id: number;
  /** The new hard state, or null if it is unchanged. */
  readonly hardState: HardState | null;
  /** The entries to append. If the first index already exists in the stored log, truncate the log from there first. */
  readonly entries: readonly Entry[];
  /**
   * A snapshot to install before appending `entries`. The stored log is discarded and restarts at the snapshot, and the
   * staged snapshot data replaces the state machine.
   */
  readonly snapshot: SnapshotMeta | null;
}

/** The work that the caller must do, like `Ready` in etcd. The comment on `Raft` specifies the order. */
export interface Output {
  readonly persist: Persist | null;
  /** Messages that may be sent immediately. */
  readonly messages: readonly Message[];
  /**
   * Messages that may be sent only after every `Persist` emitted so far is durable, including the one in this output.
   */
  readonly messagesAfterPersist: readonly Message[];
  /**
   * Entries to apply, in order. They are durable on a majority, though perhaps not on this node. None is emitted twice.
   */
  readonly committed: readonly Entry[];
  readonly readStates: readonly ReadState[];
  /** The new soft state, or null if it is unchanged. */
  readonly soft: SoftState | null;
  /**
   * The configuration in effect after the last entry of `committed` or the installed snapshot, or null if unchanged.
   */
  readonly config: ConfigState | null;
}

/** Returns the pending work, or null if there is none. Appends, ReadIndex rounds and disk writes are batched here. */
export function takeOutput(core: RaftCore): Output | null {
  if (!outputDue(core)) return null;
  const committed = deliver(core);
  flushReads(core);
  if (core.role === 'leader' && core.replicationDue) replicate(core);
  standDownIfRemoved(core);
  const persist = takePersist(core);
  const { messages, messagesAfterPersist, readStates } = core;
  core.messages = [];
  core.messagesAfterPersist = [];
  core.readStates = [];
  const config = core.configDue ? core.config : null;
  core.configDue = false;
  const soft = takeSoft(core);
  if (core.log.persists.empty) {
    // No write is outstanding, so the state that `messagesAfterPersist` depend on is already durable.
    return {
      persist,
      messages: [...messages, ...messagesAfterPersist],
      messagesAfterPersist: [],
      committed,
      readStates,
      soft,
      config,
    };
  }
  return { persist, messages, messagesAfterPersist, committed, readStates, soft, config };
}

export function outputDue(core: RaftCore): boolean {
  return (
    core.messages.length > 0 ||
    core.messagesAfterPersist.length > 0 ||
    core.readStates.length > 0 ||
    core.hardStateDue ||
    core.configDue ||
    core.replicationDue ||
    core.log.persistDue ||
    core.log.deliverable(core.settings.applyBytesMax) ||
    readsDue(core) ||
    softChanged(core)
  );
}

function deliver(core: RaftCore): readonly Entry[] {
  const committed = core.log.deliver(core.settings.applyBytesMax);
  if (core.role === 'leader') {
    for (const entry of committed) if (entry.term === core.term) core.uncommittedBytes -= entryBytes(entry);
  }
  const last = committed.at(-1);
  if (last?.kind === 'config') applyConfigEntry(core, last);
  leaveJointWhenDue(core);
  if (core.campaignDue) campaign(core, true);
  return committed;
}

function takePersist(core: RaftCore): Persist | null {
  const { log } = core;
  if (!core.hardStateDue && !log.persistDue) return null;
  const withLog = log.persistDue;
  const { entries, snapshot } = log.handOut();
  // The commit index is persisted together with entries. `membership.ts` explains why safety depends on that.
  const withHardState = core.hardStateDue || log.commit !== core.commitPersisted;
  const id = log.persists.idNext;
  log.persists.push({
    id,
    term: core.term,
    vote: core.vote,
    durableTo: withLog ? log.lastIndex : (0 as typeof log.lastIndex),
    snapshot: snapshot !== null,
    handedAtTick: core.ticks,
  });
  core.hardStateDue = false;
  core.commitPersisted = log.commit;
  return {
    id,
    hardState: withHardState ? { term: core.term, vote: core.vote, commit: log.commit } : null,
    entries,
    snapshot,
  };
}

function softChanged(core: RaftCore): boolean {
  const { softReported } = core;
  return core.role !== softReported.role || core.leader !== softReported.leader || core.term !== softReported.term;
}

function takeSoft(core: RaftCore): SoftState | null {
  if (!softChanged(core)) return null;
  core.softReported = { role: core.role, leader: core.leader, term: core.term };
  return core.softReported;
}
