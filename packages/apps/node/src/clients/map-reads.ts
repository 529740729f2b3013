import type { RequestId, RequestMessage } from '@skerry/protocol';
import type { NodeAnswer } from '@skerry/replica';

/**
 * The open `get` requests of a client that does not know maps. Its listings show a map as a register, so a `get` that meets
 * a map is repeated as a read of that type.
 */
export class MapReads {
  readonly #gets = new Map<RequestId, RequestMessage>();

  add(message: RequestMessage): void {
    if (message.operation.kind === 'get') this.#gets.set(message.requestId, message);
  }

  delete(requestId: RequestId): void {
    this.#gets.delete(requestId);
  }

  /** Takes the response to a request. Returns the request to submit in its place, or null if the client should receive it. */
  onAnswer(requestId: RequestId, answer: NodeAnswer): RequestMessage | null {
    const message = this.#gets.get(requestId);
    if (message?.operation.kind !== 'get') return null;
    const type = answer.kind === 'error' && answer.code === 'WRONG_TYPE' ? answer.details?.type : undefined;
    if (type === 'map') return { ...message, operation: { ...message.operation, kind: 'read', type } };
    // The map was replaced between the two reads.
    if (type === 'register') return message;
    this.#gets.delete(requestId);
    return null;
  }
}
