import { join } from 'node:path';
import type { CertificateFiles } from '@skerry/sockets';

/**
 * The paths of the CA's certificate and key in a directory. The key is only needed for signing, not for using
 * certificates.
 */
export function authorityFiles(folder: string): Omit<CertificateFiles, 'ca'> {
  return { cert: join(folder, 'ca.pem'), key: join(folder, 'ca-key.pem') };
}

/** The paths of the certificate files of `name`, a node or a client. */
export function filesOf(folder: string, name: string): CertificateFiles {
  return { ca: join(folder, 'ca.pem'), cert: join(folder, `${name}.pem`), key: join(folder, `${name}-key.pem`) };
}
