import type { NodeId } from '@skerry/base';
import { localReadAnswer, readAnswer, timedOutRead } from '../writes/answers.ts';
import type { Asking } from '../turn/asking.ts';
import type { Partition } from '../partition.ts';
import type { PeerMessage } from '../turn/peer-message.ts';
import type { Answer, ClientRequest } from '@skerry/api';
import { applyOperation, compareStamps, mergeValues, type Value } from '@skerry/crdt';
import type { PeerRequests, PeerResponse } from '../turn/peer-requests.ts';
import type { Turn } from '../turn/turn.ts';

type KeyRead = Extract<ClientRequest['operation'], { kind: 'get' | 'read' }>;

type ReadMessage = Extract<PeerMessage, { kind: 'viewAsk' | 'view' | 'readAsk' | 'read' }>;

/** Reads of one key: of the local view, of several nodes' views, or linearizable. */
export class KeyReads {
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #peerRequests: PeerRequests;

  constructor(turn: Turn, partitions: readonly Partition[], peerRequests: PeerRequests) {
    this.#turn = turn;
    this.#partitions = partitions;
    this.#peerRequests = peerRequests;
  }

  /** The response to a read of this node's own view; null: the read involves other nodes. */
  atOnce(partition: Partition, operation: KeyRead): Answer | null {
    if (operation.consistent || (operation.r ?? 1) > 1) return null;
    return localAnswer(partition, operation);
  }

  /**
   * Prepares the response for a read whose wait may last until its deadline. A consistent read must still be linearizable in its region,
   * and there would be no time left for that, so it is also made now.
   */
  lateAnswer(partition: Partition, operation: KeyRead, isOpen: () => boolean): () => Answer {
    if (!operation.consistent) return () => localAnswer(partition, operation);
    let linearizable: Answer = timedOutRead;
    const answer = (given: Answer): void => {
      linearizable = given;
    };
    this.read(partition, operation, { timeoutMs: null, asking: { isOpen, answer } });
    return () => linearizable;
  }

  /** False: the message is not about reads. */
  receive(partition: Partition, from: NodeId, message: PeerMessage): message is ReadMessage {
    if (message.kind === 'viewAsk') {
      const { ask, key } = message;
      const writes = partition.pending.ofKey(key).filter(({ durable }) => durable);
      const committed = partition.state.read(key)?.value ?? null;
      this.#turn.send(from, { kind: 'view', partition: partition.id, ask, writes, committed });
    } else if (message.kind === 'readAsk') {
      const { ask, key } = message;
      const respond = (value: Value | null): void =>
        this.#turn.send(from, { kind: 'read', partition: partition.id, ask, applied: partition.state.applied, value });
      if (partition.isLeader) readLinearizably(partition, key, { isOpen: () => partition.isLeader, respond });
    } else if (message.kind === 'view' || message.kind === 'read') {
      // Read repair: this node stores the pending writes that the other one reports.
      if (message.kind === 'view' && message.writes.length > 0) partition.promotions.receivePush(from, message.writes);
      this.#peerRequests.receive(from, message);
    } else return false;
    return true;
  }

  read(
    partition: Partition,
    operation: KeyRead,
    { timeoutMs, asking }: { timeoutMs: number | null; asking: Asking },
  ): void {
    if (timeoutMs !== null) this.#turn.at(this.#turn.now.monoMs + timeoutMs, () => asking.answer(timedOutRead));
    if (!operation.consistent) return this.#readViews(partition, operation, asking);
    if (this.#turn.storageFull && !partition.isLeader && partition.pending.ofKey(operation.key).length === 0)
      return this.#readAtLeader(partition, operation, asking);
    const respond = (value: Value | null): void => asking.answer(readAnswer(value, typeOf(operation)));
    readLinearizably(partition, operation.key, { isOpen: asking.isOpen, respond });
  }

  /** Merges the local views of `r` nodes. */
  #readViews({ id, views }: Partition, operation: KeyRead, asking: Asking): void {
    const { key, r = 1 } = operation;
    const heard = new Set([this.#turn.options.node]);
    let view = views.shown(key);
    const onResponse = (from: NodeId, response: PeerResponse): void => {
      if (response.kind !== 'view') return;
      // The object is replaced if this node has left the group meanwhile.
      const partition = this.#partitions[id] as Partition;
      view = withPeerView(view, partition, { ...response, key });
      if (heard.add(from).size < r) return;
      this.#peerRequests.open.delete(ask);
      asking.answer(localReadAnswer(view, typeOf(operation), partition.staleness.ms));
    };
    const ask = this.#peerRequests.add({ onResponse });
    this.#peerRequests.repeat(ask, asking.isOpen, () => {
      for (const peer of (this.#partitions[id] as Partition).keepers(r))
        if (!heard.has(peer)) this.#turn.send(peer, { kind: 'viewAsk', partition: id, ask, key });
    });
  }

  /** A consistent read for a node that cannot follow the log because its disk is full. */
  #readAtLeader(partition: Partition, operation: KeyRead, asking: Asking): void {
    const { key } = operation;
    const onResponse = (_from: NodeId, response: PeerResponse): void => {
      if (response.kind !== 'read') return;
      this.#peerRequests.open.delete(ask);
      partition.readAhead.note(key, response.value, response.applied);
      asking.answer(readAnswer(response.value, typeOf(operation)));
    };
    const ask = this.#peerRequests.add({ onResponse });
    this.#peerRequests.repeat(ask, asking.isOpen, () => {
      if (partition.leader !== null && !partition.isLeader)
        this.#turn.send(partition.leader, { kind: 'readAsk', partition: partition.id, ask, key });
    });
  }
}

/** Promotes the key's pending writes, catches up with the leader, and waits for the transactions that hold the key. */
function readLinearizably(
  partition: Partition,
  key: string,
  { isOpen, respond }: { readonly isOpen: () => boolean; readonly respond: (value: Value | null) => void },
): void {
  const run = (): void => respond(partition.state.read(key)?.value ?? null);
  const read = (): void => partition.heldKeys.whenReadable((one) => one === key, { run, isOpen });
  partition.gates.wait(partition.pending.ofKey(key), read, isOpen);
}

/** Merges a peer's committed value and pending writes, and this node's own, into `before`. */
function withPeerView(
  before: Value | null,
  { views, pending, state, turn }: Partition,
  { key, committed, writes }: Extract<PeerResponse, { kind: 'view' }> & { readonly key: string },
): Value | null {
  let view = merged(merged(before, views.shown(key)), committed);
  // This node's own write stays hidden while a crash could undo it. Other nodes' writes are already durable there.
  const own = pending.ofKey(key).filter(({ durable, origin }) => durable || origin !== turn.options.node);
  const all = [...own, ...writes].sort((a, b) => compareStamps(a.write.op.stamp, b.write.op.stamp));
  for (const op of state.copies.distinct(all, view)) view = applyOperation(view, op, state.header.context).state;
  return view;
}

function merged(a: Value | null, b: Value | null): Value | null {
  return a === null || b === null ? (a ?? b) : mergeValues(a, b).state;
}

function localAnswer({ views, staleness }: Partition, operation: KeyRead): Answer {
  return localReadAnswer(views.shown(operation.key), typeOf(operation), staleness.ms);
}

function typeOf(operation: KeyRead): Extract<KeyRead, { kind: 'read' }>['type'] | null {
  return operation.kind === 'read' ? operation.type : null;
}
