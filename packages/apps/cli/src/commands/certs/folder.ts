import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  nodeUri,
  parseAll,
  parseKey,
  readCertificates,
  readPem,
  type CertificateFiles,
  type NodeName,
} from '@skerry/sockets';
import { CliError } from '@skerry/processes';
import { expiryMsOf, issue, makeAuthority, type CertificateAndKey, type CertificateRequest } from './authority.ts';
import { authorityFiles, filesOf } from './files.ts';

export interface NodeCertificateRequest extends NodeName {
  readonly hosts: readonly string[];
}

export interface CertificateSetRequest {
  readonly folder: string;
  readonly nodes: readonly NodeCertificateRequest[];
  /** NATS servers. Their certificates name no node, so that no node accepts them as peers. */
  readonly servers?: readonly Pick<CertificateRequest, 'name' | 'hosts'>[];
  /** The names of the applications and users that need client certificates. */
  readonly clients: readonly string[];
  readonly days: number;
}

/** The CA outlives everything that it signs, because replacing it means updating every node and client. */
const authorityDays = 3_650;

/** The host names and addresses of the local machine. */
export const loopback: readonly string[] = ['localhost', '127.0.0.1', '::1'];

/**
 * Creates the certificates for a small installation, and returns their paths. An existing CA is reused. An existing
 * certificate is replaced with a new one, which running nodes reload automatically.
 */
export async function makeCertificates({
  folder,
  nodes,
  servers = [],
  clients,
  days,
}: CertificateSetRequest): Promise<CertificateFiles[]> {
  const names = [...nodes.map(({ node }) => node), ...servers.map(({ name }) => name), ...clients];
  const twice = names.find((name, i) => names.indexOf(name) !== i || name === 'ca');
  if (twice !== undefined)
    throw new CliError(
      `the name ${twice} is used twice or is reserved, so its files would overwrite others. Choose another name`,
    );
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const authority = await authorityIn(folder);
  requireLifetime(authority, folder, days);
  const orders: CertificateRequest[] = [
    ...nodes.map(({ hosts, ...name }) => ({ name: name.node, hosts, uri: nodeUri(name), days })),
    ...servers.map((server) => ({ ...server, uri: null, days })),
    ...clients.map((name) => ({ name, hosts: [], uri: null, days })),
  ];
  const made: CertificateFiles[] = [];
  for (const order of orders) {
    const files = filesOf(folder, order.name);
    writeCertificate(files, await issue(authority, order));
    readCertificates(files);
    made.push(files);
  }
  return made;
}

/** Refuses certificates that would outlive the CA in `folder`. */
export function requireLifetime(authority: CertificateAndKey, folder: string, days: number): void {
  const restDays = Math.floor((expiryMsOf(authority) - Date.now()) / 86_400_000);
  if (days > restDays)
    throw new CliError(
      `the CA in ${folder} expires in ${restDays} days. Use a smaller --days, or create a new CA in another directory`,
    );
}

async function authorityIn(folder: string): Promise<CertificateAndKey> {
  const files = authorityFiles(folder);
  if (existsSync(files.cert) !== existsSync(files.key))
    throw new CliError(`${folder} contains only one of ca.pem and ca-key.pem. Both are needed to sign certificates`);
  if (existsSync(files.cert)) return readAuthority(files);
  const authority = await makeAuthority('Skerry authority', authorityDays);
  writeCertificate(files, authority);
  return authority;
}

/** Reads the CA of certificates that are in use, which a new CA could not replace. */
export function existingAuthority(folder: string): CertificateAndKey {
  const files = authorityFiles(folder);
  if (!existsSync(files.key))
    throw new CliError(
      `the CA's key ${files.key} does not exist. If you keep it elsewhere, name its directory with --ca`,
    );
  return readAuthority(files);
}

/** Refuses the CA in `folder` unless a server's `caFile` contains it. */
export function requireTrusted(caFile: string, authority: CertificateAndKey, folder: string): void {
  if (!parseAll(caFile, readPem(caFile)).some((trusted) => trusted.toString() === authority.cert))
    throw new CliError(
      `${caFile} does not contain the CA of ${folder}, so nothing was written. ` +
        `Name the CA that signed the certificates in ${dirname(caFile)} with --ca`,
    );
}

/** While a CA is rotated, its file holds several certificates. The one that matches the key signs. */
function readAuthority(files: Omit<CertificateFiles, 'ca'>): CertificateAndKey {
  const key = readPem(files.key);
  const privateKey = parseKey(files.key, key);
  const signer = parseAll(files.cert, readPem(files.cert)).find((each) => each.checkPrivateKey(privateKey));
  if (signer === undefined)
    throw new CliError(`the private key in ${files.key} matches no certificate in ${files.cert}`);
  return { cert: signer.toString(), key };
}

/** Replaces each file atomically, so that a node reads either the old or the new version. */
export function writeCertificate(files: Omit<CertificateFiles, 'ca'>, { cert, key }: CertificateAndKey): void {
  writeAtomically(files.key, key, 0o600);
  writeAtomically(files.cert, cert, 0o644);
}

function writeAtomically(file: string, text: string, mode: number): void {
  writeFileSync(`${file}.tmp`, text, { mode });
  renameSync(`${file}.tmp`, file);
}
