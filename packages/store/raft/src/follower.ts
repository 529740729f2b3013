import type { RaftCore } from './core.ts';
import { followLeader } from './election.ts';
import { contradictsCommitted, lastCommittedHere } from './history.ts';
import type { AppendMessage, HeartbeatMessage, SnapshotMessage } from './messages.ts';
import type { NodeId } from '@skerry/base';
import { logIndex, type LogIndex } from './types.ts';

/** Handles AppendEntries (section 5.3) from the leader of the current term. */
export function handleAppend(core: RaftCore, message: AppendMessage): void {
  followLeader(core, message.from);
  const { log } = core;
  if (message.prevIndex < log.commit) return handleStaleAppend(core, message);
  if (log.term(message.prevIndex) !== message.prevTerm) {
    // A leader that lacks a committed entry is either deposed, or will prove a conflict once it commits its own.
    if (message.prevIndex > log.commit) reject(core, message);
    return;
  }
  log.appendFromLeader(message.entries);
  const lastNew = logIndex(message.prevIndex + message.entries.length);
  // Entries after `lastNew` may come from another leader, so this leader's commit index does not cover them.
  log.commitTo(Math.min(message.commit, lastNew) as LogIndex);
  acknowledge(core, message.from, lastNew);
}

/**
 * Handles an append that starts among the committed entries. Those match every leader's log (section 5.4), unless a disk
 * has lost entries. If that is in doubt, the node acknowledges only what it was sent, and so gets the rest to compare.
 */
function handleStaleAppend(core: RaftCore, message: AppendMessage): void {
  const { log } = core;
  const { from, prevIndex, prevTerm } = message;
  if (contradictsCommitted(log, prevIndex, prevTerm)) return;
  const last = lastCommittedHere(log, message);
  if (last !== undefined && contradictsCommitted(log, last.index, last.term)) return acknowledge(core, from, prevIndex);
  const isCommitOfThisLeader = log.termAt(log.commit) === message.term;
  acknowledge(core, from, isCommitOfThisLeader ? log.commit : (last?.index ?? prevIndex));
}

/**
 * Rejects an append. The hint is the last entry up to `prevIndex` that could match the leader's log, which is the last
 * one whose term is at most `prevTerm`.
 */
function reject(core: RaftCore, message: AppendMessage): void {
  const { log } = core;
  const end = Math.min(message.prevIndex, log.lastIndex) as LogIndex;
  const hintIndex = log.lastIndexAtTerm(message.prevTerm, log.commit, end) ?? log.commit;
  core.sendAfterPersist({
    kind: 'appendResponse',
    from: core.id,
    to: message.from,
    term: core.term,
    rejected: true,
    index: message.prevIndex,
    hintIndex,
    hintTerm: log.termAt(hintIndex),
  });
}

export function handleHeartbeat(core: RaftCore, message: HeartbeatMessage): void {
  followLeader(core, message.from);
  if (showsForgottenEntries(core, message)) {
    core.outdatedBy = message.from;
    return;
  }
  core.pace = message.isQuiet === true ? 'quiet' : 'ordinary';
  core.heartbeatElapsed = 0;
  core.log.commitTo(message.commit);
  core.send({ kind: 'heartbeatResponse', from: core.id, to: message.from, term: core.term, round: message.round });
}

/**
 * A heartbeat's commit index never exceeds what this node has acknowledged in the leader's term, and both the entries and
 * the term were durable by then. If the term is missing, a log that is long enough may hold another leader's entries.
 */
function showsForgottenEntries(core: RaftCore, { commit, term }: HeartbeatMessage): boolean {
  return commit > core.log.lastIndex || (commit > 0 && term > core.termLastAcknowledged);
}

/** Handles InstallSnapshot (section 7). The caller has already received and staged all of the snapshot's data. */
export function handleSnapshot(core: RaftCore, message: SnapshotMessage): void {
  followLeader(core, message.from);
  const { log } = core;
  const { meta } = message;
  // Appends may have overtaken the snapshot (etcd #18055). If the log already contains the snapshot's last entry, keep
  // the log, because later entries may have been acknowledged.
  if (meta.index > log.commit && log.term(meta.index) === meta.term) log.commitTo(meta.index);
  if (meta.index > log.commit) {
    log.resetTo(meta);
    core.config = meta.config;
    core.configDue = true;
  }
  acknowledge(core, message.from, log.commit);
}

/** Tells the leader that the log matches up to `index`. The response is sent once those entries are durable. */
function acknowledge(core: RaftCore, to: NodeId, index: LogIndex): void {
  core.termLastAcknowledged = core.term;
  core.sendAfterPersist({
    kind: 'appendResponse',
    from: core.id,
    to,
    term: core.term,
    rejected: false,
    index,
    hintIndex: 0 as LogIndex,
    hintTerm: core.term,
  });
}
