import type { Answer, ClientRequest } from '@skerry/api';
import type { PartitionId } from '@skerry/base';
import type { Replica } from '../replica.ts';
import type { Responder } from '../node/responder.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Places } from '../placement/places.ts';
import { partitionsSeenBy } from './forwarding/scope.ts';

/**
 * A transaction that another node executed may have written to partitions on this node. This class delays its response
 * until this node has applied those writes, so that a later local read here sees them.
 */
export class LocalVisibility {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #places: Places;
  #waiting: { readonly partition: PartitionId; readonly isOpen: () => boolean; readonly done: () => void }[] = [];

  constructor(nodeContext: NodeContext, replicas: readonly Replica[], places: Places) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
  }

  /** Wraps `responder` so that its response is delayed. */
  delayResponse(request: ClientRequest, responder: Responder): Responder {
    const { kind } = request.operation;
    if (kind !== 'txn' && kind !== 'resolve') return responder;
    return { isOpen: responder.isOpen, answer: (answer) => this.#answer(request, answer, responder) };
  }

  /** The partition has left this node, so its reads are forwarded from now on. */
  partitionGone(partition: PartitionId): void {
    for (const one of this.#waiting) if (one.partition === partition) one.done();
  }

  #answer(request: ClientRequest, answer: Answer, responder: Responder): void {
    const touched = answer.kind === 'txn' && answer.outcome === 'applied' ? this.#partitionsOf(request, answer) : [];
    const remaining = new Set(touched.filter((id) => !this.#places.isRemote(id)));
    if (remaining.size === 0) return responder.answer(answer);
    this.#waiting = this.#waiting.filter(({ isOpen }) => isOpen());
    for (const partition of [...remaining]) {
      const done = (): void => {
        if (remaining.delete(partition) && remaining.size === 0) responder.answer(answer);
      };
      this.#waiting.push({ partition, isOpen: () => responder.isOpen() && remaining.has(partition), done });
      this.#replicas[partition]?.linearize({ isOpen: responder.isOpen, serve: done });
    }
  }

  /**
   * The partitions that the transaction touched. A request that resolves a ticket has no keys, so they come from its
   * results.
   */
  #partitionsOf(request: ClientRequest, { results }: Extract<Answer, { kind: 'txn' }>): readonly PartitionId[] {
    return request.operation.kind === 'txn'
      ? partitionsSeenBy(request, [], this.#nodeContext)
      : results.map(({ key }) => this.#nodeContext.slices.partitionOf(key));
  }
}
