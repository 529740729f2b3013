import type { NodeId } from '@skerry/base';
import type { RaftCore } from './core.ts';
import type { ReadIndexMessage, ReadIndexResponseMessage } from './messages.ts';
import { quorumReached } from './quorum.ts';
import type { RemoteRead } from './read-queues.ts';
import type { LogIndex } from './types.ts';

/*
 * ReadIndex (thesis 6.4). A leader that has committed an entry of its own term knows what is committed, unless it has
 * been deposed without noticing. It therefore records its commit index and confirms its leadership with a majority. The
 * recorded index is then valid for every read that was requested before that round of heartbeats was sent.
 */

const repeatAfterHeartbeats = 3;

/** Serves all queued reads with one heartbeat round on a leader, or with one request to the leader on other nodes. */
export function flushReads(core: RaftCore): void {
  if (!core.reads.asked) return;
  if (core.role === 'leader') startRound(core);
  else forward(core);
}

/** True if `flushReads` would do something. */
export function readsDue(core: RaftCore): boolean {
  return core.reads.asked && (core.role !== 'leader' || core.log.commit >= core.noopIndex);
}

function startRound(core: RaftCore): void {
  // Until its no-op entry is committed, the leader may not know of all entries committed in earlier terms (section 8).
  if (core.log.commit < core.noopIndex) return;
  const { contexts, remote } = core.reads.takeAsked();
  core.round++;
  core.reads.rounds.set(core.round, { index: core.log.commit, contexts, remote });
  broadcastHeartbeat(core);
  confirmRounds(core);
}

function forward(core: RaftCore): void {
  const { contexts, remote } = core.reads.takeAsked();
  for (const read of remote) respond(core, read, null);
  if (contexts.length === 0) return;
  if (core.leader === null) {
    failContexts(core, contexts);
    return;
  }
  const request = core.reads.requestNext();
  core.reads.forwarded.set(request, contexts);
  askLeader(core, core.leader, request);
}

function askLeader(core: RaftCore, leader: NodeId, request: number): void {
  core.reads.forwardedTick = core.ticks;
  core.send({ kind: 'readIndex', from: core.id, to: leader, term: core.term, request });
}

/** Every heartbeat carries the latest ReadIndex round, so a lost heartbeat delays a read by at most one interval. */
export function broadcastHeartbeat(core: RaftCore): void {
  core.heartbeatElapsed = 0;
  for (const peer of core.peers.values()) {
    const commit = Math.min(peer.match, core.log.commit) as LogIndex;
    const { id: from, term, round } = core;
    const heartbeat = { kind: 'heartbeat', from, to: peer.id, term, commit, round } as const;
    core.send(core.pace === 'quiet' ? { isQuiet: true, ...heartbeat } : heartbeat);
  }
}

/** Completes the rounds that a majority has confirmed. Confirming a round also confirms all earlier rounds. */
export function confirmRounds(core: RaftCore): void {
  if (core.reads.rounds.size === 0) return;
  const confirmed = quorumReached(core.config, core.roundOf);
  for (const [number, round] of core.reads.rounds) {
    if (number > confirmed) return;
    core.reads.rounds.delete(number);
    for (const context of round.contexts) core.readStates.push({ context, index: round.index });
    for (const read of round.remote) respond(core, read, round.index);
  }
}

export function handleReadIndex(core: RaftCore, message: ReadIndexMessage): void {
  core.reads.remote.push({ from: message.from, request: message.request });
}

/**
 * Completes the reads of the matching request and of all earlier requests. The index is valid for those too, because
 * their reads began before this request was sent.
 */
export function handleReadIndexResponse(core: RaftCore, message: ReadIndexResponseMessage): void {
  const { forwarded } = core.reads;
  if (!forwarded.has(message.request)) return;
  for (const [request, contexts] of forwarded) {
    forwarded.delete(request);
    for (const context of contexts) core.readStates.push({ context, index: message.index });
    if (request === message.request) return;
  }
}

/**
 * Resends the latest forwarded request, in case it or its response was lost. The request keeps its ID, so a response to
 * the original that is merely slow still counts.
 */
export function repeatForwarded(core: RaftCore): void {
  const { leader, reads, settings } = core;
  if (leader === null || core.ticks - reads.forwardedTick < repeatAfterHeartbeats * settings.heartbeatTicks) return;
  const newest = [...reads.forwarded.keys()].at(-1);
  if (newest !== undefined) askLeader(core, leader, newest);
}

/** Fails the reads in progress after a leadership change. Reads that are only queued stay queued for the next round. */
export function failReads(core: RaftCore): void {
  for (const round of core.reads.rounds.values()) {
    failContexts(core, round.contexts);
    for (const read of round.remote) respond(core, read, null);
  }
  core.reads.rounds.clear();
  for (const contexts of core.reads.forwarded.values()) failContexts(core, contexts);
  core.reads.forwarded.clear();
}

function failContexts(core: RaftCore, contexts: readonly number[]): void {
  for (const context of contexts) core.readStates.push({ context, index: null });
}

function respond(core: RaftCore, read: RemoteRead, index: LogIndex | null): void {
  core.send({ kind: 'readIndexResponse', from: core.id, to: read.from, term: core.term, request: read.request, index });
}
