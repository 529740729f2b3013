import type { Answer } from '@skerry/api';
import type { NodeContext } from './node-context.ts';

/** A handle through which a component responds to a client's open request. */
export interface Responder {
  /** False once the request has a response or was canceled. Any state kept for it can then be dropped. */
  readonly isOpen: () => boolean;
  /** Sends the response. Has no effect if the request is no longer open. */
  readonly answer: (answer: Answer) => void;
}

/**
 * The number of the first request that this node sends to a peer. It exceeds the numbers used before a restart, whose
 * responses may still be in flight (etcd #20418), unless the wall clock was set back across the restart.
 */
export function firstRequestNumber({ clocks }: NodeContext): number {
  return Math.max(0, Math.floor(clocks.wallMs())) * 1_000 + 1;
}
