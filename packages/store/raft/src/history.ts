import { crc32 } from '@skerry/base';
import type { RaftCore } from './core.ts';
import type { RaftLog } from './log.ts';
import type { AppendMessage, Message } from './messages.ts';
import { logIndex, term as termOf, type Entry, type HistoryMark, type LogIndex, type Term } from './types.ts';

/*
 * Raft assumes that disks forget nothing. If a node returns with an older disk and helps to elect a leader that lacks
 * committed entries, two nodes can commit different entries at one index, even in the same term (I36). These functions
 * find such conflicts. They report only what is impossible with intact disks, and cannot tell which node is right.
 */

/**
 * Samples the committed log, in ascending order. The node with the higher commit index can check the other's last mark.
 * The first two entries of the latest term usually let the other node see a conflict as well.
 */
export function historyMarks(log: RaftLog): HistoryMark[] {
  const { commit } = log;
  if (commit === 0) return [];
  const base = logIndex(log.firstIndex - 1);
  const earlierTermsEnd = log.lastIndexAtTerm(termOf(Math.max(0, log.termAt(commit) - 1)), base, commit) ?? base;
  const indexes = [base, earlierTermsEnd + 1, earlierTermsEnd + 2, commit].filter((index) => index <= commit);
  return Array.from(new Set(indexes), logIndex).map((index) => ({
    index,
    term: log.termAt(index),
    checksum: index === base ? null : checksumAt(log, index),
  }));
}

/** The index of the first of a peer's committed entries that cannot belong to the same history as `log`, or null. */
export function firstConflict(log: RaftLog, marks: readonly HistoryMark[]): LogIndex | null {
  const conflicts = ({ index, term, checksum }: HistoryMark): boolean =>
    contradictsCommitted(log, index, term) ||
    (checksum !== null && hasEntry(log, index, term) && checksumAt(log, index) !== checksum);
  return marks.find(conflicts)?.index ?? null;
}

/** The index at which `message` proves that the history of its sender conflicts with this node's, or null. */
export function conflictIn(core: RaftCore, message: Message): LogIndex | null {
  const { log } = core;
  if ('commitTerm' in message)
    return contradictsCommitted(log, message.commit, message.commitTerm) ? message.commit : null;
  switch (message.kind) {
    case 'append':
      return conflictInAppend(log, message);
    case 'snapshot':
      return contradictsCommitted(log, message.meta.index, message.meta.term) ? message.meta.index : null;
    case 'appendResponse': {
      const isToLeader = core.role === 'leader' && message.term === core.term;
      return isToLeader && !message.rejected && message.index > log.lastIndex ? logIndex(log.lastIndex + 1) : null;
    }
    default:
      return null;
  }
}

/** A deposed leader can have other entries than the committed ones, so only those that it has committed count. */
function conflictInAppend(log: RaftLog, message: AppendMessage): LogIndex | null {
  const { prevIndex, prevTerm, commit } = message;
  if (prevIndex > log.commit) return null;
  if (prevIndex <= commit && contradictsCommitted(log, prevIndex, prevTerm)) return prevIndex;
  const entry = lastCommittedHere(log, message);
  if (entry === undefined) return null;
  const { index, term, data } = entry;
  if (!hasEntry(log, index, term)) return index <= commit && contradictsCommitted(log, index, term) ? index : null;
  return checksumAt(log, index) === crc32(data) ? null : index;
}

/** The last entry of an append whose index this node has committed. Logs that have forked earlier differ there too. */
export function lastCommittedHere(log: RaftLog, { prevIndex, entries }: AppendMessage): Entry | undefined {
  const count = Math.min(entries.length, log.commit - prevIndex);
  return count > 0 ? entries[count - 1] : undefined;
}

/**
 * True if no log with this node's committed entries can have `term` at `index`. Terms never decrease along a log, so some
 * conflicts show even among compacted entries, or beyond the commit index.
 */
export function contradictsCommitted(log: RaftLog, index: LogIndex, term: Term): boolean {
  if (index > log.commit) return term < log.termAt(log.commit);
  const base = logIndex(log.firstIndex - 1);
  return index < base ? term > log.termAt(base) : term !== log.termAt(index);
}

function hasEntry(log: RaftLog, index: LogIndex, term: Term): boolean {
  return index >= log.firstIndex && log.term(index) === term;
}

function checksumAt(log: RaftLog, index: LogIndex): number {
  const [entry] = log.entries(index, logIndex(index + 1), Number.POSITIVE_INFINITY);
  return crc32((entry as Entry).data);
}
