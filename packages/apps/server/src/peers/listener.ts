import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { linkPath } from '@skerry/link-direct';
import { listen, makeServer, setProof, type ListenAddress, type LiveCertificates } from '@skerry/sockets';
import { WebSocketServer, type WebSocket } from 'ws';
import type { PeerLimits } from '../config/limits.ts';
import { featuresHeader, formatFeatures, readFeatures, type PeerFeatures } from './features.ts';

export interface PeerListener {
  readonly port: number;
  /** Stops accepting connections. The mesh and the region link close the existing ones. */
  readonly close: () => void;
}

/** Accepts incoming connections from nodes of this region, with the features that each announced. */
export interface PeerAcceptor {
  accept(socket: WebSocket, features: PeerFeatures): void;
}

export type Upgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) => void;

/**
 * Listens for the nodes of this region and, at `linkPath`, for the nodes of other regions. The port must be known
 * before the `acceptor` and `link` are created, so connections are dropped while those return null. `link` always
 * returns null if regions do not connect directly.
 */
export async function listenForPeers(
  options: ListenAddress & {
    readonly limits: PeerLimits;
    /** By default, connections are unencrypted and peers are not authenticated. */
    readonly certificates?: LiveCertificates | null;
    /** The features that this node currently announces. */
    readonly features: () => readonly string[];
    readonly acceptor: () => PeerAcceptor | null;
    readonly link: () => Upgrade | null;
  },
): Promise<PeerListener> {
  const sockets = new WebSocketServer({
    noServer: true,
    maxPayload: options.limits.frameBytesMax,
    perMessageDeflate: false,
    autoPong: false,
    clientTracking: false,
  });
  sockets.on('headers', (headers) => headers.push(`${featuresHeader}: ${formatFeatures(options.features())}`));
  const { certificates = null } = options;
  const server = makeServer(
    (_request, response) => {
      response
        .writeHead(426, { 'content-type': 'text/plain' })
        .end('this is the peer port, which accepts only WebSocket connections from other nodes\n');
    },
    // A missing or wrong certificate is refused in the peer handshake rather than in TLS, so that both sides learn the
    // reason.
    certificates === null ? null : { certificates, callers: 'asked' },
  );
  server.on('upgrade', (request, socket, head) => {
    socket.on('error', () => socket.destroy());
    // Only browsers send `Origin`, and a browser is never a peer.
    if (request.headers.origin !== undefined) {
      socket.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
      return;
    }
    if (request.url === linkPath) {
      const upgradeLink = options.link();
      if (upgradeLink === null) socket.destroy();
      else upgradeLink(request, socket, head);
      return;
    }
    sockets.handleUpgrade(request, socket, head, (webSocket) => {
      if (certificates !== null) setProof(webSocket, socket);
      const acceptor = options.acceptor();
      if (acceptor === null) webSocket.terminate();
      else acceptor.accept(webSocket, readFeatures(request.headers));
    });
  });
  const port = await listen(server, options);
  return { port, close: () => server.close() };
}
