import type { NodeId } from '@skerry/base';
import { localReadAnswer, readAnswer, timedOutRead } from '../writes/answers.ts';
import type { Responder } from '../node/responder.ts';
import type { ReadMessage } from '../messages/peer-message.ts';
import type { Answer, ClientRequest } from '@skerry/api';
import { deadlineOf, isExpired, stampToText, valueAsOf, valueVersion, type Value } from '@skerry/crdt';
import type { PeerRequests, PeerResponse } from '../node/peer-requests.ts';
import type { NodeContext } from '../node/node-context.ts';
import { ReplicaReads, type ReplicaReadParts } from './replica-reads.ts';
import type { ReadableReplica } from './readable-replica.ts';

type KeyRead = Extract<ClientRequest['operation'], { kind: 'get' | 'read' }>;

/** Serves reads of one key: from the local view, from the merged views of several replicas, or linearizably. */
export class KeyReads {
  readonly #nodeContext: NodeContext;
  readonly #replicaReads: ReplicaReads;
  readonly #peerRequests: PeerRequests;

  constructor(nodeContext: NodeContext, parts: ReplicaReadParts) {
    this.#nodeContext = nodeContext;
    this.#replicaReads = new ReplicaReads(nodeContext, parts);
    this.#peerRequests = parts.peerRequests;
  }

  /** Returns the response immediately if the read needs only this node's view, and otherwise null. */
  readImmediately(replica: ReadableReplica, operation: KeyRead): Answer | null {
    return isLocal(operation) ? localAnswer(replica, operation) : null;
  }

  /**
   * Prepares a fallback response for a read whose wait stage may last until its deadline. No time would be left to
   * contact other nodes, so a read that needs them also starts immediately.
   */
  prepareFallback(replica: ReadableReplica, operation: KeyRead, isOpen: () => boolean): () => Answer {
    if (isLocal(operation)) return () => localAnswer(replica, operation);
    let fallback: Answer = timedOutRead;
    const answer = (given: Answer): void => {
      fallback = given;
    };
    this.read(replica, operation, { timeoutMs: null, responder: { isOpen, answer } });
    return () => fallback;
  }

  receive(replica: ReadableReplica, from: NodeId, message: ReadMessage): void {
    switch (message.kind) {
      case 'viewAsk':
      case 'repair':
        this.#replicaReads.receive(replica, from, message);
        break;
      case 'readAsk': {
        const { ask, key } = message;
        const respond = (value: Value | null): void =>
          this.#nodeContext.send(from, {
            kind: 'read',
            partition: replica.id,
            ask,
            applied: replica.state.applied,
            ...(deadlineOf(value) !== undefined && { timeMs: replica.expiryBarrier.timeMs }),
            value,
          });
        if (replica.isLeader) readLinearizably(replica, key, { isOpen: () => replica.isLeader, respond });
        break;
      }
      case 'replicaView':
      case 'repaired':
      case 'read':
        this.#peerRequests.receive(from, message);
    }
  }

  read(
    replica: ReadableReplica,
    operation: KeyRead,
    { timeoutMs, responder }: { timeoutMs: number | null; responder: Responder },
  ): void {
    if (!operation.consistent) {
      const { key, r = 1 } = operation;
      const answerOf = (value: Value | null, { views, staleness }: ReadableReplica): Answer =>
        localReadAnswer(views.shown(value), typeOf(operation), staleness.ms);
      return this.#replicaReads.read(replica, { key, r, timeoutMs, responder, answerOf });
    }
    if (timeoutMs !== null)
      this.#nodeContext.atDeadline(this.#nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
        responder.answer(timedOutRead),
      );
    if (this.#nodeContext.storageStalled && !replica.isLeader && replica.pending.ofKey(operation.key).length === 0)
      return this.#readAtLeader(replica, operation, responder);
    const respond = (value: Value | null): void =>
      responder.answer(consistentAnswer(operation, valueAsOf(value, replica.expiryBarrier.timeMs)));
    readLinearizably(replica, operation.key, { isOpen: responder.isOpen, respond });
  }

  /** A consistent read for a node that cannot follow the log because its disk is full. */
  #readAtLeader(replica: ReadableReplica, operation: KeyRead, responder: Responder): void {
    const { key } = operation;
    const onResponse = (_from: NodeId, response: PeerResponse): void => {
      if (response.kind !== 'read') return;
      this.#peerRequests.open.delete(ask);
      replica.newerRemoteValues.record(key, {
        value: response.value,
        applied: response.applied,
        positions: new Map(),
      });
      responder.answer(consistentAnswer(operation, valueAsOf(response.value, response.timeMs ?? 0)));
    };
    const ask = this.#peerRequests.add({ onResponse });
    this.#peerRequests.repeat(ask, responder.isOpen, () => {
      if (replica.isLeader) {
        // This node has been elected meanwhile, so no other node will respond.
        this.#peerRequests.open.delete(ask);
        this.read(replica, operation, { timeoutMs: null, responder });
      } else if (replica.leader !== null)
        this.#nodeContext.send(replica.leader, { kind: 'readAsk', partition: replica.id, ask, key });
    });
  }
}

/** Promotes the key's pending writes, catches up with the leader, and waits for the transactions that hold the key. */
function readLinearizably(
  replica: ReadableReplica,
  key: string,
  { isOpen, respond }: { readonly isOpen: () => boolean; readonly respond: (value: Value | null) => void },
): void {
  const { expiryBarrier } = replica;
  const serve = (): void => {
    const value = replica.state.read(key)?.value ?? null;
    const { open } = replica.state.values.global;
    if (open.isEmpty || !isExpired(value, expiryBarrier.timeMs)) return respond(value);
    // The holder may have replaced the value just before its deadline (I3).
    const names = open.namesOf(key);
    const isDecided = (): boolean => !names.some((name) => replica.state.values.global.open.isOpen(key, name));
    expiryBarrier.whenReady(isDecided, { isOpen, run: () => respond(replica.state.read(key)?.value ?? null) });
  };
  const run = (): void =>
    expiryBarrier.isNeeded ? expiryBarrier.whenDecided([{ key }], { run: serve, isOpen }) : serve();
  const read = (): void => replica.lockedKeyReads.whenReadable((one) => one === key, { run, isOpen });
  replica.pendingWriteBarriers.wait(replica.pending.ofKey(key), read, isOpen);
}

function isLocal({ consistent, r = 1 }: KeyRead): boolean {
  return !consistent && r <= 1;
}

function localAnswer({ views, staleness }: ReadableReplica, operation: KeyRead): Answer {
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
