import { nodeId, SeededRandom } from '@skerry/base';
import { expect, it } from 'vitest';
import { logIndex, Raft, term, type AppendMessage, type HistoryMark, type Message } from './index.ts';
import { entryOf, Group } from './testing/group.ts';
import { MemoryStorage } from './testing/memory-storage.ts';
import { testOptions } from './testing/test-node.ts';

const [a, b, c] = [nodeId('a'), nodeId('b'), nodeId('c')];

/** Starts `b` in term 2, with three entries of term 1, of which the first is committed. */
function follower(): Raft {
  const storage = new MemoryStorage([a, b, c], []);
  storage.log = [1, 2, 3].map((index) => entryOf(index, 1));
  storage.hardState = { term: term(2), vote: null, commit: logIndex(1) };
  return new Raft(testOptions(b, new SeededRandom(1), {}), storage, storage.restored());
}

function heartbeat(inTerm: number, commit: number): Message {
  return { kind: 'heartbeat', from: a, to: b, term: term(inTerm), commit: logIndex(commit), round: 0 };
}

function append(inTerm: number, prevIndex: number, prevTerm: number): AppendMessage {
  const previous = { prevIndex: logIndex(prevIndex), prevTerm: term(prevTerm) };
  return { kind: 'append', from: a, to: b, term: term(inTerm), ...previous, entries: [], commit: logIndex(0) };
}

function mark(index: number, inTerm: number): HistoryMark {
  return { index: logIndex(index), term: term(inTerm), checksum: null };
}

it.each([
  ['acknowledged more entries than it has', [heartbeat(2, 4)]],
  ['acknowledged entries in a term that it has never seen', [heartbeat(3, 2)]],
  ['acknowledged entries in a term that it has only just learned', [append(3, 9, 3), heartbeat(3, 2)]],
])('a follower is outdated, and commits nothing more, if the leader shows that it %s', (_, messages) => {
  const raft = follower();
  for (const message of [...messages, heartbeat(2, 3)]) raft.step(message);
  expect([raft.outdatedBy, raft.status().commit]).toEqual([a, 1]);
});

it.each([
  ['has restarted under the same leader', [heartbeat(2, 3)]],
  ['lags behind a new leader', [heartbeat(3, 0), append(3, 9, 3)]],
  ['has acknowledged entries to a new leader', [append(3, 3, 1), heartbeat(3, 3)]],
  ['has uncommitted entries of another leader', [append(3, 2, 2)]],
])('a follower is not outdated if it %s', (_, messages) => {
  const raft = follower();
  for (const message of messages) raft.step(message);
  expect(raft.outdatedBy).toBeNull();
});

it('a leader sees a conflict, and keeps leading, if a follower has committed more entries than the leader has', () => {
  const group = new Group();
  const { raft } = group.node('a');
  raft.campaign();
  group.settle();
  const hint = { hintIndex: logIndex(0), hintTerm: term(1) };
  const response = { from: c, to: a, term: term(1), rejected: false, index: logIndex(9), ...hint };
  expect(raft.step({ kind: 'appendResponse', ...response })).toBe(raft.status().lastIndex + 1);
  expect([raft.outdatedBy, raft.status().role]).toEqual([null, 'leader']);
});

it('another entry at a committed index is a conflict only once the leader has committed it', () => {
  const raft = follower();
  const uncommitted = append(2, 1, 2);
  expect(raft.step(uncommitted)).toBeNull();
  expect(raft.takeOutput()?.messages).toEqual([]);
  expect(raft.step({ ...uncommitted, commit: logIndex(1) })).toBe(1);
  expect([raft.outdatedBy, raft.status().commit]).toEqual([null, 1]);
});

it.each([
  ['the same entries', (marks: HistoryMark[]) => marks, null],
  ['a later entry of a later term', () => [mark(9, 2)], null],
  ['another term at a committed index', () => [mark(1, 2)], 1],
  ['a later entry of an earlier term', () => [mark(9, 0)], 9],
  ['other data under the same index and term', () => [{ ...mark(3, 1), checksum: 7 }], 3],
])('the marks of a peer that has committed %s give the right conflict', (_, marksOf, conflict) => {
  const raft = follower();
  expect(raft.conflictWith(marksOf(raft.historyMarks()))).toBe(conflict);
});
