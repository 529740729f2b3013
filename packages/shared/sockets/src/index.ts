export { queueConnections } from './accept-queue.ts';
export { closeWithReason, nodeCloseCode } from './close.ts';
export { Dialer, handshakeMsMax, type Dialed, type DialFailure } from './dialer.ts';
export { Keepalive } from './keepalive.ts';
export { dial, dialNode, type CallerTls, type DialOptions } from './dial.ts';
export { DescriptorBudget, openFilesLimit, type DescriptorShare } from './descriptors.ts';
export { download } from './download.ts';
export { DualServer, type DualServerOptions } from './dual-server.ts';
export { dialFailure } from './failure.ts';
export { explainHeaderLimit, headerLimitMessage, refuseUnreadable } from './header-limit.ts';
export { Http1Shutdown } from './http1-shutdown.ts';
export type { Http2StreamListener } from './http2-session.ts';
export { limitFrames } from './frame-limit.ts';
export { isPortFree, listen, listenBacklog, makeServer, portOf, type ListenAddress, type ServerTls } from './listen.ts';
export { forwardUpgrade, type IncomingUpgrade } from './forward.ts';
export {
  locateNode,
  receivingNodePath,
  replicaHeader,
  urlUnder,
  type KnownNode,
  type Located,
  type LocateOptions,
  type NotLocated,
} from './locate.ts';
export { Pipelines } from './pipeline.ts';
export { isProxyUrl, tunnelAgent, usesProxy, type ProxySettings } from './proxy.ts';
export { currentToken, request, sentByTlsHeader, type AccessToken, type RequestOptions } from './request.ts';
export {
  CertificateError,
  dateOf,
  parseAll,
  parseKey,
  readCertificates,
  readPem,
  type CertificateFiles,
  type Certificates,
} from './tls/certificates.ts';
export { LiveCertificates, type TestedCertificates } from './tls/live-certificates.ts';
export { describeName, isSameNode, nodeUri, readNodeName, splitNames, type NodeName } from './tls/node-name.ts';
export { refusalHeader } from './tls/plain-text.ts';
export { problemWith, proofOf, proofOfWebSocket, setProof, type Proof } from './tls/proof.ts';
export { writeNow } from './write-now.ts';
