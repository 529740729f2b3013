import { headerLimitProblem, headerToken, mayRefuseHeaders } from '@skerry/base';
import { knowsRemovalHeader } from '@skerry/protocol';
import { dial, dialFailure, refusalHeader } from '@skerry/sockets';
import { pemText } from './arguments.ts';
import { closeAsUnauthenticated, unlessOversized } from './connection/token-refusal.ts';
import type { OpenSocket, Socket, SocketListener, SocketOptions } from './host.ts';

/**
 * The client sends a WebSocket ping after this many bytes, even in the middle of a message (RFC 6455, section 5.4). The
 * pongs show the progress of a large write. The kernel does not, because it accepts megabytes immediately and reports
 * nothing while they cross a slow link. At 1 Mbit/s, one piece takes a quarter of a second.
 */
const pieceBytes = 32 * 1_024;
/**
 * The maximum number of pings without a pong. Further data waits. This allows 1.5 MiB in transit, which fills a 50
 * Mbit/s link with a round trip of 250 ms. The node's `ws` library closes a connection on which 60 pongs are waiting to
 * be sent.
 */
const pongsDueMax = 48;

/** If the upgrade is refused, the client reads this much of the response body to find the cause. */
const refusalLengthMax = 4_096;

interface Piece {
  readonly bytes: Uint8Array;
  /** True for the last piece of a message. */
  readonly fin: boolean;
}

/** Opens sockets with the `ws` library, which is faster than the built-in WebSocket of newer Node.js versions. */
export function socketOpener(options: SocketOptions = {}): OpenSocket {
  return unlessOversized(options.accessToken, (url, listener) => openSocket(url, { ...options, listener }));
}

function openSocket(
  url: string,
  { tls, accessToken, listener }: SocketOptions & { readonly listener: SocketListener },
): Socket {
  const startMs = performance.now();
  let connectMs: number | null = null;
  const socket = dial(url, {
    finishRequest: (request) => {
      request.once('socket', (tcp) => {
        if (!tcp.connecting) connectMs = 0;
        else tcp.once('connect', () => (connectMs = performance.now() - startMs));
      });
      request.end();
    },
    skipUTF8Validation: true,
    tls: tls && { ca: pemText(tls.ca), cert: pemText(tls.cert), key: pemText(tls.key) },
    headers: {
      [knowsRemovalHeader]: '1',
      // A node without access control ignores this header.
      ...(accessToken !== undefined && { authorization: `Bearer ${headerToken(accessToken)}` }),
    },
  });
  let failure = '';
  /** Set if the upgrade was refused for the size of the token. */
  let tokenProblem: string | null = null;
  let transport: { readonly bytesRead: number } | null = null;
  /** The number of bytes sent since the last ping. */
  let unaskedBytes = 0;
  let pongsDue = 0;
  /** The pieces that cannot be sent until more pongs arrive, and their total size. */
  let waiting: Piece[] = [];
  let waitingBytes = 0;
  const send = ({ bytes, fin }: Piece): void => {
    socket.send(bytes, { binary: true, fin });
    unaskedBytes += bytes.length;
    if (unaskedBytes < pieceBytes) return;
    unaskedBytes = 0;
    pongsDue++;
    socket.ping();
  };
  const sendWaiting = (): void => {
    let count = 0;
    while (count < waiting.length && pongsDue < pongsDueMax) {
      const piece = waiting[count++] as Piece;
      waitingBytes -= piece.bytes.length;
      send(piece);
    }
    waiting.splice(0, count);
  };
  socket.on('upgrade', (response) => {
    transport = response.socket;
  });
  socket.on('open', () => {
    listener.onOpen();
  });
  socket.on('message', (data, isBinary) => {
    listener.onFrame(isBinary ? (data as Buffer) : new Uint8Array(0));
  });
  socket.on('pong', () => {
    if (pongsDue > 0) pongsDue--;
    if (waiting.length > 0) sendWaiting();
  });
  socket.on('unexpected-response', (_request, response) => {
    const { headers, statusCode = 0 } = response;
    failure = String(headers[refusalHeader] ?? `the WebSocket upgrade failed with HTTP status ${statusCode}`);
    if (accessToken === undefined || refusalHeader in headers || !mayRefuseHeaders(statusCode))
      return socket.terminate();
    let body = '';
    const conclude = (): void => {
      tokenProblem = headerLimitProblem(accessToken, statusCode, body);
      socket.terminate();
    };
    response
      .on('error', conclude)
      .on('end', conclude)
      .on('data', (chunk: Buffer) => {
        body += chunk.toString();
        if (body.length >= refusalLengthMax) conclude();
      });
  });
  // A 'close' event always follows, and reports the failure to the listener.
  socket.on('error', (error) => {
    if (failure === '') failure = dialFailure(error, url);
  });
  socket.on('close', (code, reason) => {
    if (tokenProblem !== null) closeAsUnauthenticated(listener, tokenProblem);
    else listener.onClose(failure === '' ? `${code} ${reason.toString()}`.trim() : failure);
  });
  return {
    send: (bytes) => {
      // Drop the message if the connection is closing.
      if (socket.readyState !== socket.OPEN) return;
      if (bytes.length <= pieceBytes && waiting.length === 0 && pongsDue < pongsDueMax) {
        send({ bytes, fin: true });
        return;
      }
      for (let at = 0; at < bytes.length; at += pieceBytes)
        waiting.push({ bytes: bytes.subarray(at, at + pieceBytes), fin: at + pieceBytes >= bytes.length });
      waitingBytes += bytes.length;
      sendWaiting();
    },
    bufferedBytes: () => waitingBytes + pongsDue * pieceBytes,
    heardBytes: () => transport?.bytesRead ?? 0,
    connectMs: () => connectMs,
    close: () => {
      waiting = [];
      waitingBytes = 0;
      socket.close();
      // The peer of a half-open connection never completes the closing handshake.
      setTimeout(() => {
        socket.terminate();
      }, 1_000).unref();
    },
  };
}
