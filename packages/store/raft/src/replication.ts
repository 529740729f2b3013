import type { RaftCore } from './core.ts';
import { entryBytes } from './entry-bytes.ts';
import type { AppendResponseMessage, HeartbeatResponseMessage } from './messages.ts';
import type { Progress } from './progress.ts';
import { quorumReached } from './quorum.ts';
import { logIndex, type Entry, type EntryKind, type LogIndex } from './types.ts';

/** The leader writes to its own log (section 5.3). Followers get the entry with the next output. */
export function appendAsLeader(core: RaftCore, kind: EntryKind, data: Uint8Array): Entry {
  const entry: Entry = { index: logIndex(core.log.lastIndex + 1), term: core.term, kind, data };
  core.log.append(entry);
  core.uncommittedBytes += entryBytes(entry);
  core.replicationDue = true;
  return entry;
}

/**
 * Advances the commit index to the last entry that is durable on a majority. Only an entry of the current term is
 * committed by counting replicas. Earlier entries are committed along with it (section 5.4.2, figure 8).
 */
export function maybeCommit(core: RaftCore): void {
  const reached = quorumReached(core.config, core.matchOf);
  if (reached <= core.log.commit || core.log.term(reached as LogIndex) !== core.term) return;
  core.log.commitTo(reached as LogIndex);
  core.replicationDue = true;
}

/** Sends each follower the entries, commit index or probe that it needs. */
export function replicate(core: RaftCore): void {
  core.replicationDue = false;
  for (const peer of core.peers.values()) replicateTo(core, peer);
}

function replicateTo(core: RaftCore, peer: Progress): void {
  while (peer.state !== 'snapshot' && !(peer.state === 'probe' && peer.paused)) {
    const withEntries = peer.next <= core.log.lastIndex && !peer.inflights.full && !peer.probed;
    const commitDue = peer.state === 'replicate' && peer.commitSent < Math.min(core.log.commit, peer.next - 1);
    if (!withEntries && !commitDue && !peer.probeDue) return;
    if (!withEntries && !peer.probeDue && sendCommit(core, peer)) return;
    if (!sendAppend(core, peer, withEntries)) return;
  }
}

/** Sends the commit index without entries. Returns false if the term at that index has been compacted. */
function sendCommit(core: RaftCore, peer: Progress): boolean {
  const commit = Math.min(core.log.commit, peer.next - 1) as LogIndex;
  const commitTerm = core.log.term(commit);
  if (commitTerm === undefined) return false;
  core.send({ kind: 'commit', from: core.id, to: peer.id, term: core.term, commit, commitTerm });
  peer.commitSent = commit;
  return true;
}

/** False if nothing more can be sent to `peer` for now. */
function sendAppend(core: RaftCore, peer: Progress, withEntries: boolean): boolean {
  const prevIndex = (peer.next - 1) as LogIndex;
  const prevTerm = prevIndex < core.log.firstIndex - 1 ? undefined : core.log.term(prevIndex);
  if (prevTerm === undefined) {
    sendSnapshot(core, peer);
    return false;
  }
  const entries = withEntries
    ? core.log.entries(peer.next, logIndex(core.log.lastIndex + 1), core.settings.appendBytesMax)
    : [];
  const last = logIndex(prevIndex + entries.length);
  core.send({
    kind: 'append',
    from: core.id,
    to: peer.id,
    term: core.term,
    prevIndex,
    prevTerm,
    entries,
    commit: core.log.commit,
  });
  peer.probeDue = false;
  peer.commitSent = Math.max(peer.commitSent, Math.min(core.log.commit, last)) as LogIndex;
  if (peer.state === 'probe') {
    peer.paused = true;
    peer.probed ||= entries.length > 0;
  } else if (entries.length > 0) {
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    peer.inflights.add(last, bytes);
    peer.next = logIndex(last + 1);
  }
  return true;
}

function sendSnapshot(core: RaftCore, peer: Progress): void {
  // Do not send a snapshot to an unresponsive member, which would keep the snapshot open for as long as it is down.
  if (core.ticks - peer.contactTick > core.settings.electionTicksMin) return;
  const meta = core.log.snapshot();
  if (meta === null) return;
  peer.becomeSnapshot(meta.index);
  core.send({ kind: 'snapshot', from: core.id, to: peer.id, term: core.term, meta });
}

export function handleAppendResponse(core: RaftCore, peer: Progress, message: AppendResponseMessage): void {
  core.replicationDue = true;
  if (message.rejected) {
    peer.rejected(message.index, probeHint(core, message));
    return;
  }
  const news = peer.accepted(message.index);
  switch (peer.state) {
    case 'probe':
      if (news || message.index === peer.match) peer.becomeReplicate();
      break;
    case 'replicate':
      peer.inflights.freeTo(message.index);
      break;
    case 'snapshot':
      // The follower has caught up to the start of the leader's log, through this snapshot or otherwise, so appends can
      // resume.
      if (peer.match >= core.log.firstIndex - 1) peer.becomeReplicate();
      break;
  }
  if (news) maybeCommit(core);
}

/**
 * Returns the index to probe after a rejection: the last entry up to the follower's hint whose term is at most the
 * hint's term. Each such probe skips at least one term of one of the two logs (end of section 5.3).
 */
function probeHint(core: RaftCore, message: AppendResponseMessage): LogIndex {
  const base = logIndex(core.log.firstIndex - 1);
  const hint = Math.min(message.hintIndex, core.log.lastIndex) as LogIndex;
  if (hint < base) return hint;
  // If no remaining entry can match, return an index before the start of the log, which triggers a snapshot.
  return core.log.lastIndexAtTerm(message.hintTerm, base, hint) ?? logIndex(Math.max(0, base - 1));
}

export function handleHeartbeatResponse(core: RaftCore, peer: Progress, message: HeartbeatResponseMessage): void {
  if (message.round > peer.roundAcked) peer.roundAcked = message.round;
  peer.paused = false;
  // Some entries are unacknowledged. An append, even an empty one, reveals whether any were lost.
  if (peer.state === 'probe' || peer.match < core.log.lastIndex) {
    peer.probeDue = true;
    core.replicationDue = true;
  }
}

/** The transport lost messages to `peer`, so the leader probes its log before it sends more entries. */
export function peerUnreachable(core: RaftCore, peer: Progress): void {
  if (peer.state === 'replicate') peer.becomeProbe(logIndex(peer.match + 1));
}

/** Handles the end of a snapshot transfer, which either succeeded (`ok`) or failed. */
export function snapshotReported(core: RaftCore, peer: Progress, ok: boolean): void {
  if (peer.state !== 'snapshot') return;
  peer.becomeProbe(logIndex((ok ? peer.snapshotIndex : peer.match) + 1));
  // Wait for the next heartbeat response. This gives the follower time to install the snapshot, or to recover from a
  // failed transfer.
  peer.paused = true;
}
