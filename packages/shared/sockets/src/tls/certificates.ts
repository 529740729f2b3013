import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readNodeName, type NodeName } from './node-name.ts';

/** The paths of the PEM files. */
export interface CertificateFiles {
  /** The certificates of the trusted CAs. */
  readonly ca: string;
  /** This process's own certificate, followed by any intermediate certificates. */
  readonly cert: string;
  readonly key: string;
}

/** The PEM contents of the certificate files. */
export interface Certificates extends CertificateFiles {
  /** The node that the certificate identifies, or null if it is not a node certificate. */
  readonly name: NodeName | null;
  /** The earliest expiry in the chain from this process's certificate to its root CA, in Unix milliseconds. */
  readonly endMs: number;
}

/** Certificates that cannot be used; the message names the file, and what is wrong with it. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
  /** True if the period of validity excludes the present, which a corrected clock or a renewal ends. */
  readonly isUntimely: boolean;

  constructor(message: string, { isUntimely = false }: { readonly isUntimely?: boolean } = {}) {
    super(isUntimely ? `${message}. If this machine's clock is wrong, correct it` : message);
    this.isUntimely = isUntimely;
  }
}

/** Reads and validates the certificate files. Throws {@link CertificateError}. */
export function readCertificates(files: CertificateFiles, nowMs: number = Date.now()): Certificates {
  const ca = readPem(files.ca);
  const cert = readPem(files.cert);
  const key = readPem(files.key);
  const authorities = parseAll(files.ca, ca);
  const chain = parseAll(files.cert, cert);
  const [own] = chain as [X509Certificate];
  const privateKey = parseKey(files.key, key);
  if (!own.checkPrivateKey(privateKey))
    throw new CertificateError(`the private key in ${files.key} does not match the certificate in ${files.cert}`);
  const from = Date.parse(own.validFrom);
  const endMs = Date.parse(own.validTo);
  if (nowMs > endMs || nowMs < from) {
    const state = nowMs > endMs ? `expired on ${dateOf(endMs)}` : `is not valid until ${dateOf(from)}`;
    throw new CertificateError(`the certificate in ${files.cert} ${state}`, { isUntimely: true });
  }
  const isKnown = chain.some((each) => authorities.some((authority) => isIssuedBy(each, authority)));
  if (!isKnown) throw new CertificateError(`the certificate in ${files.cert} is not signed by any CA in ${files.ca}`);
  return {
    ca,
    cert,
    key,
    name: readNodeName(own.subjectAltName ?? ''),
    endMs: endOfPath(own, [...chain, ...authorities]),
  };
}

/** A bundle may hold unrelated CAs, or a CA together with its renewal: only the longest-lived path counts. */
function endOfPath(certificate: X509Certificate, candidates: readonly X509Certificate[]): number {
  const endMs = Date.parse(certificate.validTo);
  if (isIssuedBy(certificate, certificate)) return endMs;
  const others = candidates.filter(({ raw }) => !raw.equals(certificate.raw));
  const ends = others.filter((other) => isIssuedBy(certificate, other)).map((issuer) => endOfPath(issuer, others));
  return ends.length === 0 ? endMs : Math.min(endMs, Math.max(...ends));
}

/** Puts each PEM block on a new line. OpenSSL rejects or skips blocks that `cat` joined from files without a final newline. */
export function separatePem(text: string): string {
  return text.replaceAll(/(-----END [A-Z0-9 ]+-----)[ \t]*(?=-----BEGIN )/g, '$1\n');
}

/** All certificates of a text in PEM. */
export function parseAll(file: string, text: string): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^]+?-----END CERTIFICATE-----/g) ?? [];
  if (blocks.length === 0) throw new CertificateError(`${file} contains no PEM certificate`);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (error) {
    throw new CertificateError(`${file} contains a certificate that cannot be parsed: ${(error as Error).message}`);
  }
}

export function dateOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}

function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

/** Throws {@link CertificateError}. */
export function parseKey(file: string, text: string): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(text);
  } catch {
    throw new CertificateError(`${file} contains no unencrypted PEM private key`);
  }
}

/** Throws {@link CertificateError}. */
export function readPem(file: string): string {
  try {
    return separatePem(readFileSync(file, 'utf8'));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new CertificateError(`cannot read ${file}: ${code === 'ENOENT' ? 'the file does not exist' : message}`);
  }
}
