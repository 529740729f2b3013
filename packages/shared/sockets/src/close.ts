import { closeReason } from '@skerry/base';
import type { WebSocket } from 'ws';

/** The close code between nodes. The reason is `CODE: detail`. */
export const nodeCloseCode = 4_000;
/** How long the other side may take to confirm a close. */
const closeMsMax = 500;

/** Closes a connection to another node with a reason that it can log. */
export function closeWithReason(socket: WebSocket, code: string, detail: string): void {
  // A paused socket would not read the confirmation.
  if (socket.isPaused) socket.resume();
  socket.close(nodeCloseCode, closeReason(code, detail));
  setTimeout(() => socket.terminate(), closeMsMax).unref();
}
