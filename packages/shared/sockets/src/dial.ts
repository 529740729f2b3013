import type { ClientRequest } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import { withTls } from '@skerry/base';
import { WebSocket, type ClientOptions } from 'ws';
import { AddressCache } from './dns/address-cache.ts';
import { resolveIsolated } from './dns/system-resolver.ts';
import { separatePem } from './tls/certificates.ts';
import type { LiveCertificates } from './tls/live-certificates.ts';
import { setProof } from './tls/proof.ts';

/** The caller's TLS certificates and key, in PEM format. */
export interface CallerTls {
  /** The certificates of the trusted CAs. The default is Node's own list. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

export interface DialOptions extends Pick<
  ClientOptions,
  'headers' | 'maxPayload' | 'handshakeTimeout' | 'autoPong' | 'skipUTF8Validation' | 'finishRequest'
> {
  readonly tls?: CallerTls | undefined;
}

/** Opens a WebSocket. Never throws: every failure, including an invalid URL or header, is an `error` and then a `close` event. */
export function dial(url: string | URL, { tls, ...options }: DialOptions = {}): WebSocket {
  return open(url, { ...options, ...tlsOptionsOf(tls) });
}

/** Accepts the same PEM text as a node does. */
export function tlsOptionsOf({ ca, cert, key }: CallerTls = {}): CallerTls {
  return { ca: ca && separatePem(ca), cert: cert && separatePem(cert), key: key && separatePem(key) };
}

/** ws passes these on to `tls.connect`, but its types omit or misdeclare them. */
type OpenOptions = Omit<ClientOptions, 'checkServerIdentity'> &
  Pick<ConnectionOptions, 'lookup' | 'checkServerIdentity'>;

function open(url: string | URL, { finishRequest, ...options }: OpenOptions): WebSocket {
  try {
    return new WebSocket(url, {
      ...(options as object),
      ...always,
      finishRequest: (request, socket) => {
        probeUntilUpgraded(request);
        if (finishRequest === undefined) request.end();
        else finishRequest(request, socket);
      },
    });
  } catch (error) {
    // Callers dial from timers, where an exception would end the process. This socket fails without any network traffic.
    return new WebSocket('ws://invalid', {
      createConnection: () => {
        throw error;
      },
    });
  }
}

/** The silence after which the kernel probes an accepted dial. It then repeats the probe every second. */
const dialProbeMs = 1_000;

/**
 * Callers wait long for an accepted dial, because a paused or busy node serves it later. If that node's machine restarts
 * meanwhile, nothing is left to send, so only a TCP keepalive probe provokes the reset that ends the wait. The kernel
 * responds to the probes, so they add no work to a busy node.
 */
function probeUntilUpgraded(request: ClientRequest): void {
  request.setSocketKeepAlive(true, dialProbeMs);
  request.once('upgrade', (_response, tcp) => tcp.setKeepAlive(false));
}

const always: ClientOptions = {
  perMessageDeflate: false,
  // An all-zero mask lets both sides skip masking the payload. Masks protect web proxies from scripts in browsers (RFC
  // 6455, section 10.3), and browsers use their own WebSocket implementation, not this one.
  generateMask: () => {},
};

/** The DNS cache for all host names that a node resolves. */
export const nodeAddresses: AddressCache = /* @__PURE__ */ new AddressCache(resolveIsolated);

/**
 * Opens a WebSocket from one node to another. With certificates, both sides authenticate. Once the socket is open, the
 * caller must check the peer's identity with {@link proofOfWebSocket} before it uses the socket.
 */
export function dialNode(
  url: string | URL,
  certificates: LiveCertificates | null,
  given: Omit<DialOptions, 'tls'>,
): WebSocket {
  // The handshake timer restarts after the lookup, so the lookup only has to respond before the timer first expires.
  const options = { ...given, lookup: nodeAddresses.lookupWithin((given.handshakeTimeout ?? 2_000) / 4) };
  if (certificates === null) return open(url, options);
  const { ca, cert, key } = certificates.current;
  // Addresses that were stored before TLS was enabled still say ws://, and a plaintext connection could never prove an identity.
  const socket = open(withTls(String(url)), {
    ...options,
    ca,
    cert,
    key,
    // The caller rejects an untrusted peer itself, so that both sides can log the reason.
    rejectUnauthorized: false,
    // A node's identity is the URI in its certificate, not its host name.
    checkServerIdentity: () => undefined,
  });
  socket.once('upgrade', (response) => setProof(socket, response.socket));
  return socket;
}
