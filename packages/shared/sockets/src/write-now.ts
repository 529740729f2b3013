import { writeSync } from 'node:fs';
import type { Duplex } from 'node:stream';

interface SocketInternals {
  readonly encrypted?: boolean;
  readonly _handle?: { readonly fd?: number } | null;
}

/**
 * Like `socket.write` without a callback, but writes directly to the file descriptor if nothing is queued. The stream's
 * overhead is half the cost of the system call, which matters when one change is sent to thousands of sockets. The
 * descriptor is undocumented, and does not exist on Windows, so the stream remains the fallback. Bytes that are written
 * directly are not counted in `bytesWritten`.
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
