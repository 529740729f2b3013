import type { X509Certificate } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CliError } from '@skerry/processes';
import { parseAll, readPem, splitNames, type CertificateFiles } from '@skerry/sockets';
import { issue, lifetimeDaysOf, type CertificateRequest } from './authority.ts';
import { filesOf } from './files.ts';
import { existingAuthority, requireLifetime, requireTrusted, writeCertificate } from './folder.ts';

export interface RenewalRequest {
  /** The directories that contain the certificates. */
  readonly directories: readonly string[];
  /** The directory with the CA's certificate and key. */
  readonly authority: string;
  /** If null, each certificate is valid for as long as the one that it replaces was. */
  readonly days: number | null;
}

/**
 * Replaces each certificate and its key with new ones for the same names, and returns their paths. It writes nothing
 * until it has issued all of them.
 */
export async function renewCertificates(request: RenewalRequest): Promise<CertificateFiles[]> {
  const authority = existingAuthority(request.authority);
  const renewed = [];
  for (const files of request.directories.flatMap(certificatesIn)) {
    requireTrusted(files.ca, authority, request.authority);
    const [old] = parseAll(files.cert, readPem(files.cert)) as [X509Certificate];
    const days = request.days ?? lifetimeDaysOf(old);
    requireLifetime(authority, request.authority, days);
    renewed.push({ files, next: await issue(authority, { ...namesOf(files.cert, old), days }) });
  }
  for (const { files, next } of renewed) writeCertificate(files, next);
  return renewed.map(({ files }) => files);
}

/** Returns nothing if the parent does not exist. */
export function subdirectoriesOf(parent: string): string[] {
  return entriesOf(parent)
    .map((name) => join(parent, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isDirectory());
}

function certificatesIn(directory: string): CertificateFiles[] {
  return entriesOf(directory)
    .flatMap((file) => /^(.+)-key\.pem$/.exec(file)?.[1] ?? [])
    .filter((name) => name !== 'ca')
    .map((name) => filesOf(directory, name));
}

function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory).toSorted();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return [];
    throw new CliError(`cannot read ${directory}: ${message}`);
  }
}

/** Refuses a certificate from another tool if a renewal would lose one of its names. */
function namesOf(file: string, { subject, subjectAltName = '' }: X509Certificate): Omit<CertificateRequest, 'days'> {
  const all = splitNames(subjectAltName);
  const hosts = all.flatMap((name) => /^(?:DNS|IP Address):([^"]+)$/.exec(name)?.[1] ?? []);
  const [uri = null] = all.flatMap((name) => /^URI:([^"]+)$/.exec(name)?.[1] ?? []);
  const [, name] = /^CN=([\w.-]+)$/.exec(subject) ?? [];
  if (name === undefined || all.length !== hosts.length + Number(uri !== null))
    throw new CliError(
      `${file} has names that Skerry cannot issue, so nothing was renewed. Move it and its key to another directory`,
    );
  return { name, hosts, uri };
}
