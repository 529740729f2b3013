import type { PartitionId } from '@skerry/base';
import type { Answer, ClientRequest, ValueChange } from '@skerry/api';
import type { Replica } from '../../replica.ts';
import { isSeenIn } from '../../state/regions/session-slices.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { markBehind } from '../../writes/answers.ts';
import { afterOf, isKeyRead, isQuorumlessWrite } from './scope.ts';
import type { SubRequests } from './sub-requests.ts';

/** The number of nodes that store a write while it cannot be promoted. */
const hintNodeCount = 3;
/** A read waits this long for the other hint nodes, unless links are slow. */
const readWaitMsMax = 100;
/** A key that no hint node has may be written later, so it is read again after this time. */
const readAgainMs = 250;

export interface HandoffParts {
  readonly replicas: readonly Replica[];
  readonly subRequests: SubRequests;
}

interface Callbacks {
  readonly onAnswer: (answer: Answer) => void;
  /** Called when there is no result. The caller tries a replica or this node again, but not before `nextMs`. */
  readonly onNothing: (nextMs: number) => void;
}

/**
 * Serves quorum-less calls for a partition while none of its replicas is reachable (DeCandia et al., Dynamo, section
 * 4.6). This node and the next members on the ring act as *hint nodes*: they accept writes as a replica would, and
 * forward them later. A read shows the writes that the hint nodes hold, and is marked `behind`.
 */
export class HintedHandoff {
  readonly #nodeContext: NodeContext;
  readonly #parts: HandoffParts;

  constructor(nodeContext: NodeContext, parts: HandoffParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  /** Returns false if the request has to wait for a replica. */
  serve(given: ClientRequest, [id, ...others]: readonly PartitionId[], callbacks: Callbacks): boolean {
    const { after: _, ...request } = given;
    const { operation } = request;
    if (id === undefined || others.length > 0) return false;
    // A state that has diverged or conflicts must be neither read nor built upon.
    const { outOfService = null } = this.#parts.replicas[id] ?? {};
    if (outOfService !== null && outOfService.kind !== 'halted') return false;
    if (isKeyRead(operation) && !operation.consistent) this.#read({ ...request, operation }, id, callbacks);
    else if (
      !isQuorumlessWrite(operation) ||
      operation.kind === 'expire' ||
      (operation.kind === 'update' && isObservedRemove(operation.change))
    )
      return false;
    else if (!this.#sessionHasSeen(given, id)) this.#serveHere(request, id, callbacks);
    else this.#serveHere(request, id, { ...callbacks, onAnswer: (answer) => callbacks.onAnswer(markBehind(answer)) });
    return true;
  }

  /**
   * True if the session has seen writes in the partition. Only a replica can wait for those, so this node's timestamp
   * may be lower than theirs (I13).
   */
  #sessionHasSeen(request: ClientRequest, id: PartitionId): boolean {
    const { slices } = this.#nodeContext;
    const root = id % slices.roots;
    const marks = afterOf(request, root)?.partitions.find(({ partition }) => partition === root);
    return marks !== undefined && isSeenIn(marks, slices.of(id), slices.roots);
  }

  #read(request: ClientRequest & { operation: { kind: 'get' | 'read' } }, id: PartitionId, callbacks: Callbacks): void {
    const { operation } = request;
    const { onAnswer, onNothing } = callbacks;
    const nextMs = this.#nodeContext.now.monoMs + readAgainMs;
    const r =
      1 + [...(this.#parts.replicas[id] as Replica).pushTargets(Math.max(hintNodeCount, operation.r ?? 1))].length;
    const waitMs = Math.max(readWaitMsMax, Math.ceil(2 * this.#nodeContext.roundTrips.slowestMs));
    const timeoutMs = Math.min(request.timeoutMs ?? waitMs, waitMs);
    const finish = (answer: Answer): void => {
      if (answer.kind !== 'key') return onAnswer(answer);
      // A response without a version means that the key does not exist, which is known only if it was deleted here.
      if (answer.version === null && this.#parts.replicas[id]?.views.durableView(operation.key) === null)
        onNothing(nextMs);
      else onAnswer(markBehind(answer));
    };
    const retryLocally = (answer: Answer): void => {
      if (answer.kind !== 'key' || !answer.timeout) return finish(answer);
      // This node has stored the writes of the hint nodes that responded in time.
      this.#serveHere({ ...request, operation: { ...operation, r: 1 } }, id, { onNothing, onAnswer: finish });
    };
    this.#serveHere({ ...request, operation: { ...operation, r }, timeoutMs }, id, {
      onNothing,
      onAnswer: retryLocally,
    });
  }

  #serveHere(request: ClientRequest, id: PartitionId, { onAnswer, onNothing }: Callbacks): void {
    const to = this.#nodeContext.options.node;
    this.#parts.subRequests.send({
      to,
      partitions: [id],
      request,
      isHinted: true,
      onAnswer,
      onEnd: () => onNothing(0),
    });
  }
}

/**
 * True if the change removes the writes that the node has seen. A hint node has seen none, and would report success
 * without an effect.
 */
function isObservedRemove(change: ValueChange): boolean {
  return 'action' in change && ['remove', 'disable', 'reset', 'compact'].includes(change.action);
}
