import { KeyObject, randomBytes, webcrypto } from 'node:crypto';
import type { CertificateAndKey } from '../commands/certs/authority.ts';

export interface ForeignCertificateRequest {
  /** A distinguished name such as `CN=a`; may be empty. */
  readonly subject: string;
  /** Self-signed by default. */
  readonly by?: ForeignCertificate;
  /** Without it, the certificate is a CA's. */
  readonly uri?: string;
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[];
  readonly algorithm?: keyof typeof algorithms;
  readonly fromMs?: number;
  readonly untilMs?: number;
}

export interface ForeignCertificate extends CertificateAndKey {
  readonly subject: string;
  readonly signingKey: webcrypto.CryptoKey;
}

const rsa = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256', publicExponent: new Uint8Array([1, 0, 1]) };
const algorithms = {
  'P-256': { name: 'ECDSA', namedCurve: 'P-256' },
  'P-384': { name: 'ECDSA', namedCurve: 'P-384' },
  'RSA-512': { ...rsa, modulusLength: 512 },
  'RSA-2048': { ...rsa, modulusLength: 2_048 },
} as const;

/** A certificate as other tools issue them. Its PEM text has no final newline. */
export async function foreignCertificate(order: ForeignCertificateRequest): Promise<ForeignCertificate> {
  const { subject, by, uri, usages = ['serverAuth', 'clientAuth'], algorithm = 'P-256' } = order;
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  const keys = await webcrypto.subtle.generateKey(algorithms[algorithm], true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: by?.subject ?? subject,
    notBefore: new Date(order.fromMs ?? Date.now() - 60_000),
    notAfter: new Date(order.untilMs ?? Date.now() + 400 * 86_400_000),
    publicKey: keys.publicKey,
    signingKey: by?.signingKey ?? keys.privateKey,
    extensions:
      uri === undefined
        ? [
            new x509.BasicConstraintsExtension(true, undefined, true),
            new x509.SubjectKeyIdentifierExtension(randomBytes(20).toString('hex')),
          ]
        : [
            new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
            new x509.SubjectAlternativeNameExtension(
              [
                { type: 'url', value: uri },
                { type: 'ip', value: '127.0.0.1' },
              ],
              subject === '',
            ),
          ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { subject, cert: certificate.toString('pem'), key, signingKey: keys.privateKey };
}
