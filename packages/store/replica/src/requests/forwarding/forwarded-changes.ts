import { partitionId } from '@skerry/base';
import type { ClientRequest } from '@skerry/api';
import type { NodeAnswer, RequestHandle } from '../../node/core-api.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { errorAnswer } from '../../writes/answers.ts';
import type { Places } from '../../placement/places.ts';
import type { SentSubRequest, SubRequests } from './sub-requests.ts';

const sourceLost = errorAnswer('NO_LEADER', 'no replica in service is reachable: start the watch again');

/**
 * The watches of revisions (`changes`) that another node serves, because this node's replica is out of service. They exist
 * only in a region with one partition, so each has one source. If that is lost, the client resumes from its last revision.
 */
export class ForwardedChanges {
  readonly #nodeContext: NodeContext;
  readonly #places: Places;
  readonly #subRequests: SubRequests;
  readonly #open: Map<RequestHandle, SentSubRequest> = new Map();

  constructor(nodeContext: NodeContext, places: Places, subRequests: SubRequests) {
    this.#nodeContext = nodeContext;
    this.#places = places;
    this.#subRequests = subRequests;
  }

  start(handle: RequestHandle, request: ClientRequest): void {
    const partition = partitionId(0);
    const to = this.#places.reachableReplicaOf(partition);
    if (to === null) return this.#nodeContext.answer(handle, sourceLost);
    const onAnswer = (answer: NodeAnswer): void => {
      if (answer.kind !== 'changes') this.#open.delete(handle);
      this.#nodeContext.answer(handle, answer);
    };
    const onEnd = (): void => onAnswer(sourceLost);
    this.#open.set(handle, this.#subRequests.send({ to, partitions: [partition], request, onAnswer, onEnd }));
  }

  find(handle: RequestHandle): SentSubRequest | undefined {
    return this.#open.get(handle);
  }

  stop(handle: RequestHandle): void {
    this.#open.get(handle)?.cancel();
    this.#open.delete(handle);
  }
}
