import type { NodeId } from '@skerry/base';
import { firstRequestNumber } from './responder.ts';
import type { PeerMessage } from '../messages/peer-message.ts';
import type { NodeContext } from './node-context.ts';

export type PeerResponse = Extract<PeerMessage, { kind: 'told' | 'replicaView' | 'repaired' | 'read' }>;

export interface PeerRequest {
  readonly onResponse: (from: NodeId, response: PeerResponse) => void;
  /** Called a few times a second, so that the request can time out. */
  readonly onCheck?: () => void;
  readonly onPeerDown?: (node: NodeId) => void;
}

const resendMs = 200;

/**
 * The single table of the requests that this node has sent to its peers: sub-requests and reads of a key. A response
 * carries its request's number in `ask`.
 */
export class PeerRequests {
  readonly open: Map<number, PeerRequest> = new Map();
  readonly #nodeContext: NodeContext;
  #next: number;

  constructor(nodeContext: NodeContext) {
    this.#nodeContext = nodeContext;
    this.#next = firstRequestNumber(nodeContext);
  }

  /** Returns the request's number. */
  add(request: PeerRequest): number {
    this.open.set(this.#next, request);
    return this.#next++;
  }

  /**
   * Calls `send` immediately and then at intervals, because messages get lost and leaders change. Removes the request
   * once `isWanted` is false.
   */
  repeat(ask: number, isWanted: () => boolean, send: () => void): void {
    if (!isWanted()) this.open.delete(ask);
    if (!this.open.has(ask)) return;
    send();
    this.#nodeContext.at(this.#nodeContext.now.monoMs + resendMs, () => this.repeat(ask, isWanted, send));
  }

  receive(from: NodeId, response: PeerResponse): void {
    this.open.get(response.ask)?.onResponse(from, response);
  }

  check(): void {
    for (const request of [...this.open.values()]) request.onCheck?.();
  }

  peerDown(node: NodeId): void {
    for (const request of [...this.open.values()]) request.onPeerDown?.(node);
  }
}
