import type { Server } from 'node:https';
import type { Socket } from 'node:net';

/** The first byte that a TLS client sends: the type of a handshake record (RFC 8446, section 5.1). */
const tlsRecord = 0x16;
/** A connection that sends nothing for this long is closed. */
const silentMsMax = 10_000;

/** The header of the plain HTTP response that explains that TLS is required. The Skerry client displays its value. */
export const refusalHeader = 'skerry-refusal';
const refusal = 'this port requires TLS: use https:// or wss://';

/** Makes a TLS server respond to plain HTTP with an explanation, instead of silently closing the connection. */
export function answerPlainText(server: Server): void {
  const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    const end = (): void => {
      socket.destroy();
    };
    socket.on('error', end);
    socket.setTimeout(silentMsMax, end);
    socket.once('data', (chunk: Buffer) => {
      socket.pause();
      socket.setTimeout(0);
      socket.off('timeout', end);
      if (chunk[0] !== tlsRecord) {
        socket.end(
          `HTTP/1.1 400 Bad Request\r\n${refusalHeader}: ${refusal}\r\nContent-Type: text/plain\r\n` +
            `Content-Length: ${refusal.length + 1}\r\nConnection: close\r\n\r\n${refusal}\n`,
        );
        return;
      }
      socket.off('error', end);
      socket.unshift(chunk);
      for (const listener of listeners) listener.call(server, socket);
    });
  });
}
