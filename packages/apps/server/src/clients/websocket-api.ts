import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { errorEntry, knowsRemovalHeader, type ErrorCode } from '@skerry/protocol';
import { refusalHeader, type IncomingUpgrade, writeNow } from '@skerry/sockets';
import { WebSocketServer, type WebSocket } from 'ws';
import { rejectWithGoodbye, type Caller, type ClientGateway, type ClientSocket } from '@skerry/node';
import { tokenOf } from '../http/callers.ts';
import { foreignOriginMessage, type Origins } from '../network/origins.ts';
import { originForm, pathOf } from '../network/request-path.ts';
import { untilDrained } from '../runtime/drain.ts';

/** The first byte of a frame that holds an unfragmented binary message (RFC 6455, section 5.2). */
const finalBinary = 0x82;
/**
 * A payload length below this value fits in the frame's second byte. This value means that the length is in the next
 * two bytes.
 */
const twoByteLength = 126;

/**
 * `ws` rejects a frame from its header if it exceeds the limit by this factor. A smaller oversized frame gets a goodbye
 * message.
 */
const frameSlack = 2;
const paths: ReadonlySet<string> = new Set(['/', '/v1/ws']);

/** Upgrades HTTP requests to WebSocket connections, and passes them to the node's gateway. */
export class WebSocketApi {
  readonly #gateway: ClientGateway;
  readonly #origins: Origins;
  readonly #sockets: WebSocketServer;
  readonly #framer: ShortMessageFramer = new ShortMessageFramer();

  constructor(gateway: ClientGateway, origins: Origins) {
    this.#gateway = gateway;
    this.#origins = origins;
    this.#sockets = new WebSocketServer({
      noServer: true,
      maxPayload: frameSlack * gateway.limits.frameBytesMax,
      perMessageDeflate: false,
      clientTracking: false,
    });
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    // The HTTP server no longer handles this socket's errors, and the client may disconnect while it waits.
    destroyOnError(socket);
    this.#gateway.paceSetup(() => {
      if (!socket.destroyed) this.#verify({ request, socket, head });
    });
  }

  /** Shuts down gracefully. After `drainMs`, the remaining connections close even if they have open requests. */
  async stop(drainMs: number, isRemoved?: () => boolean): Promise<void> {
    this.#gateway.drain();
    await untilDrained(() => this.#gateway.connectionCount === 0, drainMs, isRemoved);
    this.#gateway.close();
    this.#sockets.close();
  }

  #verify({ request, socket, head }: IncomingUpgrade): void {
    if (!paths.has(pathOf(originForm(request.url ?? '')))) return refuseUpgrade(socket, 'NOT_FOUND');
    if (this.#origins.classify(request) === 'foreign') {
      this.#gateway.countGoodbye('BAD_REQUEST');
      return refuseUpgrade(socket, 'BAD_REQUEST', { detail: foreignOriginMessage(request) });
    }
    const caller = this.#gateway.callerOf(tokenOf(request.headers));
    const verification = caller.authenticate?.();
    if (verification == null) return this.#accept(caller, { request, socket, head });
    void verification.then(() => this.#accept(caller, { request, socket, head }));
  }

  #accept(caller: Caller, { request, socket, head }: IncomingUpgrade): void {
    const client = { caller, knowsRemoval: knowsRemovalHeader in request.headers };
    const refusal = this.#gateway.refusalOf(client);
    if (refusal?.kind === 'upgrade')
      return refuseUpgrade(socket, refusal.code, { ...refusal, isShown: refusal.detail !== undefined });
    this.#sockets.handleUpgrade(request, socket, head, (webSocket) => {
      if (refusal !== null) return rejectWithGoodbye(webSocket, refusal);
      // An HTTP server's upgraded socket is a TCP or TLS socket, so it has `bytesRead`.
      const receivedBytes = (): number => (socket as Duplex & { readonly bytesRead?: number }).bytesRead ?? 0;
      this.#gateway.accept(this.#framer.extend(webSocket, socket), receivedBytes, client);
    });
  }
}

/** A listener made inside `upgrade` would keep the HTTP request in memory for as long as the connection lasts. */
function destroyOnError(socket: Duplex): void {
  socket.on('error', () => socket.destroy());
}

/** With `isShown`, the detail is repeated in the header that client libraries report. It must then be the node's own text. */
function refuseUpgrade(
  socket: Duplex,
  code: ErrorCode,
  { detail, isShown = false }: { readonly detail?: string; readonly isShown?: boolean } = {},
): void {
  const { text, httpStatus } = errorEntry(code);
  const body = JSON.stringify({ title: text, status: httpStatus, code, ...(detail === undefined ? {} : { detail }) });
  socket.end(
    `HTTP/1.1 ${httpStatus} ${code}\r\nContent-Type: application/problem+json\r\n` +
      (isShown ? `${refusalHeader}: ${detail}\r\n` : '') +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
}

/**
 * Frames short messages for the sockets of one node. `ws` frames a message for each socket, and writes header and
 * payload as two buffers. When one change goes to thousands of sockets, that is the largest cost after the system call.
 */
class ShortMessageFramer {
  #data: Uint8Array | null = null;
  #frame: Buffer = Buffer.alloc(0);

  /**
   * Adds `sendShort` to `webSocket`. Compression must be off, because `ws` would then queue frames and short messages
   * would overtake them.
   */
  extend(webSocket: WebSocket, socket: Duplex): ClientSocket {
    return Object.assign(webSocket, { sendShort: (data: Uint8Array) => writeNow(socket, this.#frameOf(data)) });
  }

  #frameOf(data: Uint8Array): Buffer {
    if (data === this.#data) return this.#frame;
    const start = data.length < twoByteLength ? 2 : 4;
    const frame = Buffer.allocUnsafe(start + data.length);
    frame[0] = finalBinary;
    frame[1] = Math.min(data.length, twoByteLength);
    if (start === 4) frame.writeUInt16BE(data.length, 2);
    frame.set(data, start);
    this.#data = data;
    return (this.#frame = frame);
  }
}
