import { once } from 'node:events';
import { createServer, maxHeaderSize, type RequestListener, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { createServer as createPlainServer, type AddressInfo } from 'node:net';
import { queueConnections } from './accept-queue.ts';
import type { DescriptorShare } from './descriptors.ts';
import { tokenRoomBytes } from './header-limit.ts';
import type { LiveCertificates } from './tls/live-certificates.ts';
import { answerPlainText } from './tls/plain-text.ts';

export interface ServerTls {
  readonly certificates: LiveCertificates;
  /**
   * Whether clients must present a certificate.
   * - `none`: the server does not request one.
   * - `required`: the server closes the connection unless a trusted CA signed the certificate.
   * - `asked`: the server requests one but accepts any. The caller of {@link makeServer} verifies it, so that it can
   *   report what is wrong.
   */
  readonly callers: 'none' | 'required' | 'asked';
}

/**
 * Creates a server for HTTP and, through its `upgrade` event, for WebSockets. It is not listening yet. If `tls` is
 * null, connections are plaintext.
 */
export function makeServer(
  handler: RequestListener,
  tls: ServerTls | null = null,
  alpn: string[] = ['http/1.1'],
): Server {
  const limits = { maxHeaderSize: maxHeaderSize + tokenRoomBytes };
  if (tls === null) return createServer(limits, handler);
  const { certificates, callers } = tls;
  const server = createSecureServer(
    { ...limits, requestCert: callers !== 'none', rejectUnauthorized: callers === 'required', ALPNProtocols: alpn },
    handler,
  );
  // Existing connections keep the certificate with which they were established.
  certificates.follow(({ ca, cert, key }) => server.setSecureContext({ ca, cert, key }));
  answerPlainText(server);
  return server;
}

/**
 * Connections that may wait to be accepted; the kernel lowers this to its own limit. Node accepts one connection per turn, and with its
 * default of 511, the rest of a burst would retry only after one, three and seven seconds.
 */
export const listenBacklog = 65_535;

export interface ListenAddress {
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  /** The ports of a node have a share of its descriptors, and an accept queue; see {@link queueConnections}. */
  readonly descriptors?: DescriptorShare | undefined;
}

/** Starts listening and resolves to the port. Rejects with the operating system's error. */
export async function listen(server: Server, { host, port, descriptors }: ListenAddress): Promise<number> {
  if (descriptors !== undefined) queueConnections(server, descriptors);
  server.listen(port, host, listenBacklog);
  await once(server, 'listening');
  return portOf(server);
}

/** The port of a listening server. */
export function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

/** Checks whether this port is free on the loopback interface. */
export function isPortFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createPlainServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(true)));
  });
}
