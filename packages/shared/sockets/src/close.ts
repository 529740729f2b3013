import { utf8Encode } from '@skerry/base';
import type { WebSocket } from 'ws';

/** The close code between nodes. The reason is `CODE: detail`. */
export const nodeCloseCode = 4_000;
/** How long the other side may take to confirm a close. */
const closeMsMax = 500;

/** A close reason has at most 123 bytes of UTF-8 (RFC 6455, section 5.5.1). */
export function closeReason(code: string, detail: string): string {
  let reason = `${code}: ${detail}`;
  while (utf8Encode(reason).length > 123) reason = reason.slice(0, -1);
  return reason;
}

/** Closes a connection to another node with a reason that it can log. */
export function closeWithReason(socket: WebSocket, code: string, detail: string): void {
  // A paused socket would not read the confirmation.
  if (socket.isPaused) socket.resume();
  socket.close(nodeCloseCode, closeReason(code, detail));
  setTimeout(() => socket.terminate(), closeMsMax).unref();
}
