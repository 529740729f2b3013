import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { WebSocket } from 'ws';
import { describeName, isSameNode, readNodeName, type NodeName } from './node-name.ts';

/** The result of authenticating a peer: its node name, or the reason why it is not a trusted node. */
export type Proof = { readonly name: NodeName } | { readonly problem: string };

const proofs = new WeakMap<WebSocket, Proof>();

/** Authenticates the peer by its certificate. The TLS handshake must have completed. */
export function proofOf(socket: Duplex): Proof {
  if (!(socket instanceof TLSSocket)) return { problem: 'the connection is not encrypted' };
  const certificate = socket.getPeerCertificate();
  if (certificate.raw === undefined) return { problem: 'the peer presented no certificate' };
  // SPIFFE certificates may have no subject.
  const subject = String(certificate.subject?.CN ?? 'unnamed');
  if (!socket.authorized)
    return { problem: `peer certificate "${subject}" is not trusted: ${reasonOf(String(socket.authorizationError))}` };
  const name = readNodeName(certificate.subjectaltname ?? '');
  return name === null ? { problem: `peer certificate "${subject}" is not a node certificate` } : { name };
}

/** Authenticates the peer of `socket`, and stores the result for the WebSocket that runs over it. */
export function setProof(webSocket: WebSocket, socket: Duplex): void {
  proofs.set(webSocket, proofOf(socket));
}

/** Returns the stored authentication result, or null if the connection was made without node certificates. */
export function proofOfWebSocket(webSocket: WebSocket): Proof | null {
  return proofs.get(webSocket) ?? null;
}

function reasonOf(code: string): string {
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return 'it has expired';
    case 'CERT_NOT_YET_VALID':
      return 'it is not valid yet';
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'CERT_SIGNATURE_FAILURE':
      return 'it is not signed by a CA in tlsCa';
    case 'INVALID_PURPOSE':
      return 'its key usage does not allow both serverAuth and clientAuth';
    default:
      return code;
  }
}

/** Returns the reason why `proof` does not establish that the peer is `claimed`, or null if it does. */
export function problemWith(proof: Proof, claimed: NodeName): string | null {
  if ('problem' in proof) return proof.problem;
  return isSameNode(proof.name, claimed)
    ? null
    : `the peer certificate is for ${describeName(proof.name)}, but the peer claims to be ${describeName(claimed)}`;
}
