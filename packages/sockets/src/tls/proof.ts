import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { WebSocket } from 'ws';
import { describeName, isSameNode, readNodeName, type NodeName } from './node-name.ts';

/** The result of authenticating a peer: its node name, or the reason why it is not a trusted node. */
export type Proof = { readonly name: NodeName } | { readonly problem: string };

const proofs = new WeakMap<WebSocket, Proof>();

/** Asks the certificate of the other side, which both have shown by now. */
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

/** Remembers it of a WebSocket over that socket. */
export function setProof(webSocket: WebSocket, socket: Duplex): void {
  proofs.set(webSocket, proofOf(socket));
}

/** null: nothing is to be proven here, for the connection was made without certificates of nodes. */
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
