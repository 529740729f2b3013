import { writeSync } from 'node:fs';
import type { Duplex } from 'node:stream';

interface SocketInternals {
  readonly encrypted?: boolean;
  readonly _handle?: { readonly fd?: number } | null;
}

/**
 * Like `socket.write` without a callback, but hands the bytes straight to the system if nothing is queued. The stream's own work costs half
 * as much as the system call, which counts when one change goes to thousands of sockets. Node does not document the descriptor, and has
 * none on Windows, so the stream remains the fallback. These bytes are not counted in `bytesWritten`.
 */
export function writeNow(socket: Duplex, bytes: Uint8Array): void {
  const { encrypted, _handle: handle } = socket as SocketInternals;
  const fd = encrypted === true || !socket.writable || socket.writableLength > 0 ? -1 : (handle?.fd ?? -1);
  let written = 0;
  try {
    if (fd >= 0) written = writeSync(fd, bytes);
  } catch {
    // The buffer is full, or the connection has failed. The stream waits for room, or reports the error.
  }
  if (written < bytes.length) socket.write(written === 0 ? bytes : bytes.subarray(written));
}
