import { nodeId, SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { logIndex, Raft, term, type Message } from './index.ts';
import { entryOf, Group, logOf } from './testing/group.ts';
import { MemoryStorage } from './testing/memory-storage.ts';
import { TestNode, testOptions, testTicks } from './testing/test-node.ts';

/** Regression tests for Raft bugs that were reported in other systems. */
describe('bugs reported in other Raft implementations', () => {
  it('LogCabin #44, figure 8: an entry of an old term on a majority can still be replaced, so it is not committed', () => {
    const group = new Group({
      voters: ['s1', 's2', 's3', 's4', 's5'],
      logs: { s1: [1, 2], s2: [1, 2], s3: [1], s4: [1], s5: [1, 3] },
      raft: { appendBytesMax: 1 },
    });
    // s1 leads in term 4 and replicates entry 2/2 to s3, but its own no-op entry reaches no follower.
    group.drop = (message) =>
      message.to === 's5' ||
      message.to === 's4' ||
      (message.kind === 'append' && message.entries.some((entry) => entry.kind === 'noop'));
    for (const node of group.nodes.values()) {
      node.storage.hardState = { ...node.storage.hardState, term: term(3) };
      node.restart();
    }
    const s1 = group.elect('s1');
    s1.raft.step({
      kind: 'appendResponse',
      from: nodeId('s3'),
      to: nodeId('s1'),
      term: term(4),
      rejected: true,
      index: logIndex(2),
      hintIndex: logIndex(1),
      hintTerm: term(1),
    });
    group.settle();
    group.tick(3);
    expect(logOf(group.node('s3'))).toBe('1/1 2/2');
    expect(s1.raft.status().commit).toBe(0);
    // s1 crashes, s5 is elected by s3, s4 and itself, and replaces 2/2.
    s1.crash();
    group.heal();
    for (const id of ['s2', 's3', 's4', 's5']) group.node(id).restart();
    for (let i = 0; i < 5 && group.leader()?.id !== 's5'; i++) group.elect('s5');
    group.tick(3);
    expect(logOf(group.node('s3'))).toMatch(/^1\/1 2\/3 /);
  });

  it('PySyncObj #166: delayed messages never decrease the commit index, a match index or the term', () => {
    const group = new Group();
    group.elect('a');
    for (let i = 0; i < 5; i++) {
      group.propose('a', `${i}`);
      group.settle();
    }
    const late = [...group.delivered];
    const before = new Map([...group.nodes.values()].map((node) => [node.id, node.raft.status()]));
    for (const message of late.reverse()) {
      group.node(message.to).raft.step(message);
      group.settle();
    }
    for (const [id, { term: termBefore, commit, peers }] of before) {
      const after = group.node(id).raft.status();
      expect(after.term).toBeGreaterThanOrEqual(termBefore);
      expect(after.commit).toBeGreaterThanOrEqual(commit);
      for (const peer of peers)
        expect(after.peers.find((each) => each.id === peer.id)?.match).toBeGreaterThanOrEqual(peer.match);
    }
  });

  it('PySyncObj #202: term and vote are persisted together before the vote is sent', () => {
    const node = new Group().node('a');
    const request: Message = {
      kind: 'vote',
      from: nodeId('b'),
      to: node.id,
      term: term(7),
      lastIndex: logIndex(0),
      lastTerm: term(0),
      commit: logIndex(0),
      commitTerm: term(0),
      transfer: false,
    };
    node.raft.step(request);
    node.run();
    expect(node.outputs.map((output) => output.persist?.hardState)).toEqual([{ term: 7, vote: 'b', commit: 0 }]);
    expect(node.outbox).toEqual([]);
    node.sync();
    expect(node.outbox).toMatchObject([{ kind: 'voteResponse', granted: true }]);
    // After a crash, the node remembers its vote and rejects other candidates.
    node.restart();
    node.raft.step({ ...request, from: nodeId('c') });
    node.run();
    node.sync();
    expect(node.outbox).toMatchObject([{ kind: 'voteResponse', to: 'c', granted: false }]);
  });

  it('Ongaro 2015: no membership change before the leader has committed in its own term', () => {
    const group = new Group();
    group.drop = (message) => message.kind === 'append';
    const leader = group.elect('a');
    const change = [{ kind: 'addVoter' as const, id: nodeId('d') }];
    expect(leader.raft.proposeConfig(change)).toEqual({ ok: false, reason: 'noCommitInTerm', leader: 'a' });
    group.heal();
    group.tick(3);
    expect(leader.raft.proposeConfig(change).ok).toBe(true);
  });

  it('a node that rejoins after a long absence does not disrupt the leader', () => {
    const group = new Group();
    group.elect('a');
    group.node('c').crash();
    for (let i = 0; i < 20; i++) group.propose('a', `${i}`);
    group.tick(10);
    group.node('c').restart();
    group.isolate('c');
    group.tick(10 * testTicks.electionTicksMax);
    group.heal();
    group.tick(5);
    expect(group.leader()?.raft.status()).toMatchObject({ id: 'a', term: 1 });
    expect(logOf(group.node('c'))).toBe(logOf(group.node('a')));
  });

  it('Cloudflare 2020: partially connected nodes settle on a leader, and keep it', () => {
    // Nodes a and c cannot reach each other, but b reaches both.
    const group = new Group();
    group.elect('a');
    group.drop = (message) =>
      (message.from === 'a' && message.to === 'c') || (message.from === 'c' && message.to === 'a');
    let leaders = 0;
    let last: string | undefined;
    for (let i = 0; i < 50 * testTicks.electionTicksMax; i++) {
      group.tick();
      const leader = group.leader();
      const now = leader === null ? undefined : `${leader.id} ${leader.raft.status().term}`;
      if (now !== undefined && now !== last) {
        leaders++;
        last = now;
      }
    }
    expect(leaders).toBe(1);
    group.propose('a', 'still working');
    group.settle();
    expect(group.node('a').raft.status().commit).toBe(2);
  });

  it('Cloudflare 2020: a leader that can send but not receive messages is replaced', () => {
    const group = new Group();
    group.elect('a');
    group.drop = (message) => message.to === 'a';
    group.tick(4 * testTicks.electionTicksMax);
    expect(group.node('a').raft.status().role).not.toBe('leader');
    expect(['b', 'c']).toContain(group.leader()?.id);
  });

  it('hashicorp/raft #503: after stepDown, a leader transfers leadership and does not campaign until its disk is healthy', () => {
    const group = new Group();
    const old = group.elect('a');
    old.raft.setStorageHealthy(false);
    old.raft.stepDown('sync takes too long');
    group.settle();
    expect(old.raft.status()).toMatchObject({ role: 'follower', stepDownReason: 'sync takes too long' });
    expect(group.leader()?.raft.status()).toMatchObject({ id: 'b', term: 2 });
    group.node('b').crash();
    group.node('c').crash();
    group.tick(5 * testTicks.electionTicksMax);
    expect(old.raft.status()).toMatchObject({ role: 'follower', term: 2 });
    old.raft.setStorageHealthy(true);
    group.tick(2 * testTicks.electionTicksMax);
    expect(old.raft.status().role).toBe('preCandidate');
  });

  it('etcd #18055: a snapshot that races with appends neither discards them nor is acknowledged before it is durable', () => {
    const group = new Group();
    const node = group.node('b');
    const config = node.config;
    const append = (prevIndex: number, index: number): Message => ({
      kind: 'append',
      from: nodeId('a'),
      to: node.id,
      term: term(1),
      prevIndex: logIndex(prevIndex),
      prevTerm: term(prevIndex === 0 ? 0 : 1),
      entries: [entryOf(index, 1)],
      commit: logIndex(0),
    });
    const snapshot = (index: number): Message => ({
      kind: 'snapshot',
      from: nodeId('a'),
      to: node.id,
      term: term(1),
      meta: { index: logIndex(index), term: term(1), config },
    });
    // Appends overtook the snapshot, so the log is kept and only the commit index advances.
    node.raft.step(append(0, 1));
    node.raft.step(append(1, 2));
    node.raft.step(append(2, 3));
    node.raft.step(snapshot(2));
    node.run();
    expect(node.raft.status()).toMatchObject({ lastIndex: 3, commit: 2 });
    // A later snapshot arrives while older entries are being written. That write does not make the new log durable.
    node.raft.step(snapshot(9));
    node.raft.step(append(9, 10));
    node.run();
    expect(node.persistsOutstanding).toBe(2);
    node.sync(1);
    expect(node.raft.status().durableIndex).toBe(0);
    expect(node.outbox.filter((message) => message.kind === 'appendResponse' && message.index > 3)).toEqual([]);
    node.sync(1);
    expect(node.raft.status()).toMatchObject({ durableIndex: 10, applied: 9, commit: 9 });
  });

  it('etcd #14370: a single-node group commits an entry only after it is durable', () => {
    const group = new Group({ voters: ['a'] });
    const node = group.elect('a');
    group.propose('a', 'x');
    node.run();
    expect(node.raft.status()).toMatchObject({ lastIndex: 2, commit: 1 });
    expect(node.applied).toBe(1);
    node.sync();
    node.run();
    expect(node.applied).toBe(2);
  });

  it('etcd #20418: a ReadIndex response from before a restart does not complete a new read', () => {
    const group = new Group();
    group.elect('a');
    const follower = group.node('b');
    follower.raft.readIndex(1);
    follower.run();
    const asked = follower.outbox.find((message) => message.kind === 'readIndex');
    follower.outbox = [];
    group.deliver(asked as Message);
    const held: Message[] = [];
    group.drop = (message) => message.kind === 'readIndexResponse' && held.push(message) > 0;
    group.settle();
    expect(held).toHaveLength(1);
    group.heal();
    // Node b restarts and numbers its read contexts from 1 again. Meanwhile the leader commits another entry.
    follower.restart();
    group.tick(3);
    group.propose('a', 'x');
    group.settle();
    group.drop = (message) => message.kind === 'readIndex';
    follower.raft.readIndex(1);
    follower.run();
    follower.raft.step(held[0] as Message);
    group.settle();
    expect(follower.readStates).toEqual([]);
  });

  it('etcd #20418: a leader that was paused does not confirm a new read with old heartbeat responses', () => {
    const group = new Group();
    const old = group.elect('a');
    // Node a starts a ReadIndex round before it is paused. The responses are still in transit.
    old.raft.readIndex(1);
    old.run();
    const held: Message[] = [];
    group.drop = (message) => message.to === 'a' && held.push(message) > 0;
    group.settle();
    expect(held).toHaveLength(2);
    // The others elect another leader, which commits more.
    group.tick(2 * testTicks.electionTicksMax, ['b', 'c']);
    const leader = group.leader();
    expect(leader?.id).not.toBe('a');
    // Node a resumes, starts another round, and then receives the old responses.
    old.raft.readIndex(2);
    old.run();
    for (const message of held) if (message.kind === 'heartbeatResponse') old.raft.step(message);
    old.run();
    expect(old.readStates).toEqual([{ context: 1, index: 1 }]);
  });

  it('etcd #13766: after a restart, applying resumes from the durable applied index, and no entry is applied twice', () => {
    const group = new Group();
    group.elect('a');
    group.propose('a', 'x');
    group.propose('a', 'y');
    group.settle();
    const node = group.node('c');
    // The result of applying entry 2 became durable, but the result of entry 3 did not.
    node.storage.applied = logIndex(2);
    node.restart();
    node.raft.step({ kind: 'heartbeat', from: nodeId('a'), to: node.id, term: term(1), commit: logIndex(3), round: 0 });
    node.run();
    expect(node.appliedEntries.map((entry) => entry.index)).toEqual([3]);
  });

  it('etcd #22442: entries that were replaced do not come back after a restart', () => {
    const group = new Group({ logs: { a: [1, 1, 1, 1] } });
    const node = group.node('a');
    node.raft.step({
      kind: 'append',
      from: nodeId('b'),
      to: node.id,
      term: term(2),
      prevIndex: logIndex(1),
      prevTerm: term(1),
      entries: [entryOf(2, 2)],
      commit: logIndex(0),
    });
    node.run();
    node.sync();
    node.restart();
    expect(node.raft.status()).toMatchObject({ lastIndex: 2 });
    expect(logOf(node)).toBe('1/1 2/2');
  });

  it('when a disk write completes, entries that have since replaced the written ones are not marked as durable', () => {
    const node = new Group().node('a');
    const append = (from: string, atTerm: number, text: string): Message => ({
      kind: 'append',
      from: nodeId(from),
      to: node.id,
      term: term(atTerm),
      prevIndex: logIndex(0),
      prevTerm: term(0),
      entries: [entryOf(1, text === 'new' ? 2 : 1, text)],
      commit: logIndex(0),
    });
    node.raft.step(append('b', 1, 'old'));
    node.run();
    node.raft.step(append('c', 2, 'new'));
    node.run();
    // A third leader restores the first entry, with the same index and term as in the write that completes next.
    node.raft.step(append('b', 3, 'old'));
    node.run();
    expect(node.persistsOutstanding).toBe(3);
    node.sync(1);
    expect(node.raft.status().durableIndex).toBe(0);
    node.sync(1);
    expect(node.raft.status().durableIndex).toBe(0);
    node.sync(1);
    expect(node.raft.status().durableIndex).toBe(1);
  });

  it('a candidate requests votes only after its log and term are durable', () => {
    const storage = new MemoryStorage(['a', 'b', 'c'].map(nodeId));
    const node = new TestNode(testOptions(nodeId('a'), new SeededRandom(3), { preVote: false }), storage);
    node.raft.step({
      kind: 'append',
      from: nodeId('b'),
      to: node.id,
      term: term(1),
      prevIndex: logIndex(0),
      prevTerm: term(0),
      entries: [entryOf(1, 1)],
      commit: logIndex(0),
    });
    node.raft.campaign();
    node.run();
    // The entry and the new term are not durable yet, so no vote request has been sent.
    expect(node.outbox).toEqual([]);
    node.sync();
    expect(node.outbox.filter((message) => message.kind === 'vote')).toMatchObject([
      { lastIndex: 1 },
      { lastIndex: 1 },
    ]);
  });

  it('restoring a log that is shorter than its commit index throws an error with both indexes', () => {
    const storage = new MemoryStorage(['a'].map(nodeId));
    storage.hardState = { term: term(3), vote: null, commit: logIndex(5) };
    expect(() => new Raft(testOptions(nodeId('a'), new SeededRandom(1)), storage, storage.restored())).toThrow(
      /commit=5 last=0/,
    );
  });
});
