import type { Answer, ClientRequest, LocalLeaseKeys, RequestHandle } from '@skerry/replica';

/** Receives admitted requests: the turn loop. */
export interface RequestTarget {
  request(handle: RequestHandle, request: ClientRequest): void;
  cancel(handle: RequestHandle): void;
  watchReady(handle: RequestHandle): void;
  watchProgress?(handle: RequestHandle): void;
  /** The error for calls that the region cannot serve because it started empty, or null once it is synchronized. */
  unsynchronizedError?(): Answer | null;
  localLeaseKeys?(request: ClientRequest): LocalLeaseKeys | null;
  /** The time since the node applied a write of another node's client in an initial partition, or in any if null. */
  msSinceOtherWriter?(partition: number | null): number;
}
