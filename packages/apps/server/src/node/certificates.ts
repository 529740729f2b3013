import { dateOf, describeName, isSameNode, LiveCertificates, type TestedCertificates } from '@skerry/sockets';
import type { Logger } from 'pino';
import type { ServerConfig } from '../config/config.ts';

const dayMs = 24 * 3_600_000;
/** A certificate that expires within this time causes a warning when it is loaded, and once a day. */
const expiryWarningMs = 14 * dayMs;

/** Null if the node does not use TLS. Rejects with `CertificateError` if the files are unusable or belong to another node. */
export async function certificatesOf(config: ServerConfig): Promise<LiveCertificates | null> {
  const { tlsCa: ca, tlsCert: cert, tlsKey: key } = config;
  if (ca === null || cert === null || key === null) return null;
  return LiveCertificates.open({ ca, cert, key }, (next, current) => {
    const { name, rejections } = next;
    if (name === null)
      return `the certificate in ${cert} is not a node certificate: create one with skerry certs create --node`;
    if (!isSameNode(name, config))
      return `the certificate in ${cert} was issued to ${describeName(name)}, but this node is ${describeName(config)}`;
    // Members and regions can be added without a change of settings, so a renewed certificate must stay usable for
    // peers if the current one is.
    const needsPeers = hasPeers(config) || (current !== null && handshakeProblem(current, config) === null);
    // A single node acts only as a TLS server. Its clients have their own root CA, and it needs one only to verify
    // their certificates.
    const canServe = rejections.asServer === null || (lacksRoot(rejections.asServer) && !config.tlsClients);
    return needsPeers || !canServe ? handshakeProblem(next, config) : null;
  });
}

function hasPeers({ node, peers, regions, link }: ServerConfig): boolean {
  return peers.some((peer) => peer.node !== node) || (link === 'direct' && regions.length > 0);
}

function lacksRoot(code: string): boolean {
  return code.startsWith('UNABLE_TO_GET_ISSUER_CERT');
}

/** The reason why other nodes with the same CAs would reject this node's certificate, or null. */
function handshakeProblem({ rejections }: TestedCertificates, { tlsCa, tlsCert }: ServerConfig): string | null {
  const code = rejections.asServer ?? rejections.asClient;
  if (code === null) return null;
  const subject = `the certificate in ${tlsCert}`;
  if (lacksRoot(code))
    return `${subject} does not lead to a root CA in ${tlsCa}: add the root certificate to that file`;
  if (code === 'INVALID_PURPOSE')
    return `${subject} or its CA does not allow ${rejections.asServer === null ? 'clientAuth' : 'serverAuth'}: issue one with both serverAuth and clientAuth`;
  return `${subject} fails verification against ${tlsCa} (${code}): check each certificate with skerry certs show`;
}

/** Empty without TLS. */
export function certificateMetrics(certificates: LiveCertificates | null): Record<string, number> {
  return certificates === null ? {} : { certificate_expiry_timestamp_seconds: certificates.current.endMs / 1_000 };
}

/** Starts to reload the certificate files when they change, and logs each result. */
export function watchCertificateFiles(certificates: LiveCertificates, config: ServerConfig, log: Logger): void {
  let warnedMs = Number.NEGATIVE_INFINITY;
  const expiresSoon = (): boolean => certificates.current.endMs - Date.now() < expiryWarningMs;
  const warn = (): void => {
    const { endMs } = certificates.current;
    warnedMs = Date.now();
    const state = endMs < warnedMs ? 'has expired' : 'expires soon';
    log.warn({ until: dateOf(endMs) }, `the node certificate ${state}: renew it`);
  };
  const logLoaded = (): void => {
    if (expiresSoon()) warn();
    else log.info({ until: dateOf(certificates.current.endMs) }, 'loaded the node certificate');
    const problem = handshakeProblem(certificates.current, config);
    if (problem !== null) log.warn(`other nodes would reject this node: ${problem}`);
  };
  logLoaded();
  certificates.watch({
    changed: logLoaded,
    polled: () => {
      if (expiresSoon() && Math.abs(Date.now() - warnedMs) >= dayMs) warn();
    },
    refused: ({ message }) => log.error(`cannot load the new certificates, keeping the previous ones: ${message}`),
  });
}
