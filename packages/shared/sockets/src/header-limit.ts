import { maxHeaderSize, STATUS_CODES, type Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { tokenLengthMax } from '@skerry/base';

/**
 * The bytes that a server reads for an access token, in addition to its limit for the other headers. This is well above the limit of a
 * token, so that each API can refuse a larger one in its own protocol, where its clients see the reason.
 */
export const tokenRoomBytes: number = 4 * tokenLengthMax;

export const headerLimitMessage: string = `the access token exceeds the limit of ${tokenLengthMax} characters, or the URL and the other headers exceed the limit of ${maxHeaderSize} bytes; shorten them. NODE_OPTIONS=--max-http-header-size=BYTES on the nodes raises only the second limit`;

/** How long the rest of an unreadable request is discarded. Closing earlier would reset the connection before the client reads. */
const lingerMs = 1_000;

/** Sends `response` and closes a connection whose request could not be parsed. The parser reports each further chunk too. */
export function refuseUnreadable(socket: Duplex, response: () => string): void {
  if (socket.writableEnded) return;
  if (!socket.writable) return void socket.destroy();
  socket.end(response());
  setTimeout(() => socket.destroy(), lingerMs).unref();
}

const statusOfError: Readonly<Record<string, number>> = {
  HPE_HEADER_OVERFLOW: 431,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};

/** Makes a server respond to unreadable requests with Node's own statuses, but with the reason for 431. */
export function explainHeaderLimit(server: Server): void {
  server.on('clientError', ({ code = '' }: NodeJS.ErrnoException, socket) => {
    const status = statusOfError[code] ?? 400;
    const body = status === 431 ? headerLimitMessage : '';
    const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain\r\nContent-Length: ${body.length}`;
    refuseUnreadable(socket, () => `${head}\r\nConnection: close\r\n\r\n${body}`);
  });
}
