import type { ClientRequest, RequestHandle } from '@skerry/replica';

/** Receives admitted requests: the turn loop. */
export interface RequestTarget {
  request(handle: RequestHandle, request: ClientRequest): void;
  cancel(handle: RequestHandle): void;
  watchReady(handle: RequestHandle): void;
  watchProgress?(handle: RequestHandle): void;
  /** The time since the node applied a write of another node's client in an initial partition, or in any if null. */
  msSinceOtherWriter?(partition: number | null): number;
}
