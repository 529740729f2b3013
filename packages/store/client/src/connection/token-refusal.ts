import { tokenSizeProblem } from '@skerry/base';
import { encodeFrame } from '@skerry/protocol';
import type { OpenSocket, SocketListener } from '../host.ts';

/** Reports a problem with the token like a node's rejection, so that calls fail with the reason instead of waiting. */
export function closeAsUnauthenticated(listener: SocketListener, detail: string): void {
  listener.onFrame(encodeFrame([{ kind: 'goodbye', code: 'UNAUTHENTICATED', detail }]));
  listener.onClose(detail);
}

/**
 * Returns `open`, or an opener that always fails if the token is too large for any node. Such a token is never sent,
 * because a proxy would reject it without giving the reason.
 */
export function unlessOversized(token: string | undefined, open: OpenSocket): OpenSocket {
  const problem = tokenSizeProblem(token ?? '');
  if (problem === null) return open;
  return (_url, listener) => {
    void Promise.resolve().then(() => closeAsUnauthenticated(listener, problem));
    return { send: () => {}, bufferedBytes: () => 0, close: () => {} };
  };
}
