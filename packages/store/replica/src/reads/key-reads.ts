import type { NodeId } from '@skerry/base';
import { localReadAnswer, readAnswer, timedOutRead } from '../writes/answers.ts';
import type { Responder } from '../turn/responder.ts';
import type { Partition } from '../partition.ts';
import type { ReadMessage } from '../messages/peer-message.ts';
import type { Answer, ClientRequest } from '@skerry/api';
import { deadlineOf, stampToText, valueAsOf, valueVersion, type Value } from '@skerry/crdt';
import type { PeerRequests, PeerResponse } from '../turn/peer-requests.ts';
import type { Turn } from '../turn/turn.ts';
import { ReplicaReads, type ReplicaReadParts } from './replica-reads.ts';

type KeyRead = Extract<ClientRequest['operation'], { kind: 'get' | 'read' }>;

/** Serves reads of one key: from the local view, from the merged views of several replicas, or linearizably. */
export class KeyReads {
  readonly #turn: Turn;
  readonly #replicaReads: ReplicaReads;
  readonly #peerRequests: PeerRequests;

  constructor(turn: Turn, parts: ReplicaReadParts) {
    this.#turn = turn;
    this.#replicaReads = new ReplicaReads(turn, parts);
    this.#peerRequests = parts.peerRequests;
  }

  /** Returns the response immediately if the read needs only this node's view, and otherwise null. */
  readImmediately(partition: Partition, operation: KeyRead): Answer | null {
    return isLocal(operation) ? localAnswer(partition, operation) : null;
  }

  /**
   * Prepares a fallback response for a read whose wait stage may last until its deadline. No time would be left to
   * contact other nodes, so a read that needs them also starts immediately.
   */
  prepareFallback(partition: Partition, operation: KeyRead, isOpen: () => boolean): () => Answer {
    if (isLocal(operation)) return () => localAnswer(partition, operation);
    let fallback: Answer = timedOutRead;
    const answer = (given: Answer): void => {
      fallback = given;
    };
    this.read(partition, operation, { timeoutMs: null, responder: { isOpen, answer } });
    return () => fallback;
  }

  receive(partition: Partition, from: NodeId, message: ReadMessage): void {
    switch (message.kind) {
      case 'viewAsk':
      case 'repair':
        this.#replicaReads.receive(partition, from, message);
        break;
      case 'readAsk': {
        const { ask, key } = message;
        const respond = (value: Value | null): void =>
          this.#turn.send(from, {
            kind: 'read',
            partition: partition.id,
            ask,
            applied: partition.state.applied,
            ...(deadlineOf(value) !== undefined && { timeMs: partition.expiryBarrier.timeMs }),
            value,
          });
        if (partition.isLeader) readLinearizably(partition, key, { isOpen: () => partition.isLeader, respond });
        break;
      }
      case 'replicaView':
      case 'repaired':
      case 'read':
        this.#peerRequests.receive(from, message);
    }
  }

  read(
    partition: Partition,
    operation: KeyRead,
    { timeoutMs, responder }: { timeoutMs: number | null; responder: Responder },
  ): void {
    if (!operation.consistent) {
      const { key, r = 1 } = operation;
      const answerOf = (value: Value | null, { views, staleness }: Partition): Answer =>
        localReadAnswer(views.shown(value), typeOf(operation), staleness.ms);
      return this.#replicaReads.read(partition, { key, r, timeoutMs, responder, answerOf });
    }
    if (timeoutMs !== null)
      this.#turn.atDeadline(this.#turn.now.monoMs + timeoutMs, responder.isOpen, () => responder.answer(timedOutRead));
    if (this.#turn.storageStalled && !partition.isLeader && partition.pending.ofKey(operation.key).length === 0)
      return this.#readAtLeader(partition, operation, responder);
    const respond = (value: Value | null): void =>
      responder.answer(consistentAnswer(operation, valueAsOf(value, partition.expiryBarrier.timeMs)));
    readLinearizably(partition, operation.key, { isOpen: responder.isOpen, respond });
  }

  /** A consistent read for a node that cannot follow the log because its disk is full. */
  #readAtLeader(partition: Partition, operation: KeyRead, responder: Responder): void {
    const { key } = operation;
    const onResponse = (_from: NodeId, response: PeerResponse): void => {
      if (response.kind !== 'read') return;
      this.#peerRequests.open.delete(ask);
      partition.newerRemoteValues.record(key, {
        value: response.value,
        applied: response.applied,
        positions: new Map(),
      });
      responder.answer(consistentAnswer(operation, valueAsOf(response.value, response.timeMs ?? 0)));
    };
    const ask = this.#peerRequests.add({ onResponse });
    this.#peerRequests.repeat(ask, responder.isOpen, () => {
      if (partition.isLeader) {
        // This node has been elected meanwhile, so no other node will respond.
        this.#peerRequests.open.delete(ask);
        this.read(partition, operation, { timeoutMs: null, responder });
      } else if (partition.leader !== null)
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
  const { expiryBarrier } = partition;
  const serve = (): void => respond(partition.state.read(key)?.value ?? null);
  const run = (): void =>
    expiryBarrier.isNeeded ? expiryBarrier.whenDecided([{ key }], { run: serve, isOpen }) : serve();
  const read = (): void => partition.lockedKeyReads.whenReadable((one) => one === key, { run, isOpen });
  partition.pendingWriteBarriers.wait(partition.pending.ofKey(key), read, isOpen);
}

function isLocal({ consistent, r = 1 }: KeyRead): boolean {
  return !consistent && r <= 1;
}

function localAnswer({ views, staleness }: Partition, operation: KeyRead): Answer {
  const value = views.shown(views.durableView(operation.key));
  return withDeletion(operation, value, localReadAnswer(value, typeOf(operation), staleness.ms));
}

function consistentAnswer(operation: KeyRead, value: Value | null): Answer {
  return withDeletion(operation, value, readAnswer(value, typeOf(operation)));
}

function withDeletion({ withDeleted }: KeyRead, value: Value | null, answer: Answer): Answer {
  if (withDeleted !== true || value === null || answer.kind !== 'key' || answer.version !== null) return answer;
  return { ...answer, version: stampToText(valueVersion(value)) };
}

function typeOf(operation: KeyRead): Extract<KeyRead, { kind: 'read' }>['type'] | null {
  return operation.kind === 'read' ? operation.type : null;
}
