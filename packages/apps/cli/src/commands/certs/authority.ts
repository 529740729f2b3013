import { createPrivateKey, KeyObject, randomBytes, webcrypto, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type * as X509 from '@peculiar/x509';
import type { JsonGeneralName, X509CertificateGenerator } from '@peculiar/x509';
import { CliError } from '@skerry/processes';

/** A certificate and its key, in PEM. */
export interface CertificateAndKey {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  /** The subject's common name. */
  readonly name: string;
  /** The host names and IP addresses of a server. Empty for a client. */
  readonly hosts: readonly string[];
  /** The URI that identifies a node, or null for a client or a NATS server. */
  readonly uri: string | null;
  readonly days: number;
}

/** P-256 with SHA-256, which every version of Node, every browser and NATS accept. */
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/** Every node's certificate has this host name, because a proxy such as nginx verifies all servers of a group against one name. */
const sharedNodeHost = 'skerry';
const dayMs = 24 * 3_600_000;
/** Certificates are backdated by this much, to tolerate clock skew. */
const backdateMs = 3_600_000;

/** Creates a self-signed certificate authority (CA). */
export async function makeAuthority(name: string, days: number): Promise<CertificateAndKey> {
  const { BasicConstraintsExtension, KeyUsageFlags, KeyUsagesExtension, SubjectKeyIdentifierExtension, create } =
    await library();
  const keys = await newKeys();
  const certificate = await create({
    ...common(days),
    subject: [{ CN: [name] }],
    issuer: [{ CN: [name] }],
    publicKey: keys.publicKey,
    signingKey: keys.privateKey,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { cert: `${certificate.toString('pem')}\n`, key: pemOf(keys.privateKey) };
}

/**
 * Issues a certificate signed by the CA `authority`: for server and client use if it has hosts or a URI, and otherwise
 * for client use only.
 */
export async function issue(
  authority: CertificateAndKey,
  { name, hosts, uri, days }: CertificateRequest,
): Promise<CertificateAndKey> {
  const x509 = await library();
  const signer = new x509.X509Certificate(authority.cert);
  const signingKey = await importKey(authority.key);
  const keys = await newKeys();
  const allHosts = uri === null ? hosts : [...new Set([...hosts, sharedNodeHost])];
  const names: JsonGeneralName[] = allHosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }));
  if (uri !== null) names.push({ type: 'url', value: uri });
  // Verifiers compare it with the identifier in the CA's certificate, which each tool derives differently.
  const keyId = signer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const certificate = await x509.create({
    ...common(days),
    subject: [{ CN: [name] }],
    issuer: signer.subjectName,
    publicKey: keys.publicKey,
    signingKey,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(names.length === 0 ? [clientAuth] : [serverAuth, clientAuth]),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(keyId)]),
    ],
  });
  return { cert: `${certificate.toString('pem')}\n`, key: pemOf(keys.privateKey) };
}

/** The certificate's expiry time. Once a CA expires, all certificates that it signed are invalid too. */
export function expiryMsOf({ cert }: CertificateAndKey): number {
  return Date.parse(new X509Certificate(cert).validTo);
}

/** The number of days for which a certificate was issued. */
export function lifetimeDaysOf({ validFrom, validTo }: X509Certificate): number {
  return Math.max(1, Math.round((Date.parse(validTo) - Date.parse(validFrom)) / dayMs));
}

/** Loads the X.509 library on demand, because that takes 0.3 s. */
async function library(): Promise<typeof X509 & { create: typeof X509CertificateGenerator.create }> {
  // A dependency of the library requires this polyfill.
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  return { ...x509, create: (options) => x509.X509CertificateGenerator.create(options) };
}

function common(days: number): {
  serialNumber: string;
  notBefore: Date;
  notAfter: Date;
  signingAlgorithm: typeof algorithm;
} {
  const nowMs = Date.now();
  // The serial number must be positive (RFC 5280, section 4.1.2.2).
  const serialNumber = `01${randomBytes(15).toString('hex')}`;
  return {
    serialNumber,
    notBefore: new Date(nowMs - backdateMs),
    notAfter: new Date(nowMs + days * dayMs),
    signingAlgorithm: algorithm,
  };
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
}

function pemOf(key: webcrypto.CryptoKey): string {
  return KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString();
}

const curves: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' };

function importKey(pem: string): Promise<webcrypto.CryptoKey> {
  const key = createPrivateKey(pem);
  const der = key.export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey('pkcs8', der, algorithmOf(key), false, ['sign']);
}

function algorithmOf(key: KeyObject): Parameters<typeof webcrypto.subtle.importKey>[2] {
  const { asymmetricKeyType: type, asymmetricKeyDetails: { namedCurve: curve = '' } = {} } = key;
  if (type === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
  if (type === 'ed25519') return { name: 'Ed25519' };
  const namedCurve = curves[curve];
  if (namedCurve !== undefined) return { name: 'ECDSA', namedCurve };
  throw new CliError(`cannot sign with a CA key of type ${curve || type}: use RSA, Ed25519, P-256, P-384 or P-521`);
}
