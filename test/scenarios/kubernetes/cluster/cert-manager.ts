import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createTestDirectory } from '../../../support/directories.mjs';
import { decoded, pathOf, type Api, type ApiObject, type Secret } from './api.ts';
import { defineResource } from './control-plane.ts';

interface Certificate extends ApiObject {
  readonly spec: {
    readonly secretName: string;
    readonly issuerRef: { readonly name: string };
    readonly commonName: string;
    readonly usages: readonly string[];
    readonly uris: readonly string[];
    readonly dnsNames: readonly string[];
  };
}

const group = 'cert-manager.io';
const extendedUsages: Readonly<Record<string, string>> = { 'server auth': 'serverAuth', 'client auth': 'clientAuth' };

/** Stands in for cert-manager's CA issuer: OpenSSL signs what each Certificate asks for, and the Secret gets cert-manager's keys. */
export async function startCertManager(api: Api, state: string): Promise<void> {
  await defineResource(api, group, { kind: 'Certificate', scope: 'Namespaced' });
  await defineResource(api, group, { kind: 'ClusterIssuer', scope: 'Cluster' });
  await api.send('POST /api/v1/namespaces', { metadata: { name: 'cert-manager' } });
  const issued = new Set<string>();
  const certificates = await api.mirror<Certificate>(`/apis/${group}/v1/certificates`, () => {
    for (const certificate of certificates.values()) {
      const request = JSON.stringify([certificate.metadata.uid, certificate.spec]);
      if (!issued.has(request)) void issue(api, certificate, createTestDirectory('issue', state));
      issued.add(request);
    }
  });
}

async function issue(api: Api, { metadata, spec }: Certificate, directory: string): Promise<void> {
  const issuer = await api.send<{ spec: { ca: { secretName: string } } }>(
    `GET /apis/${group}/v1/clusterissuers/${spec.issuerRef.name}`,
  );
  const ca = await api.get<Secret>(
    pathOf('secrets', { namespace: 'cert-manager', name: issuer?.spec.ca.secretName ?? '' }),
  );
  writeFileSync(join(directory, 'ca.crt'), decoded(ca, 'tls.crt'));
  writeFileSync(join(directory, 'ca.key'), decoded(ca, 'tls.key'));
  const names = [...spec.dnsNames.map((name) => `DNS:${name}`), ...spec.uris.map((uri) => `URI:${uri}`)];
  const extensions = [
    'basicConstraints=critical,CA:FALSE',
    'keyUsage=critical,digitalSignature',
    `extendedKeyUsage=${spec.usages.flatMap((usage) => extendedUsages[usage] ?? []).join(',')}`,
    `subjectAltName=${names.join(',')}`,
  ];
  const fixed =
    'req -x509 -CA ca.crt -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 90 -keyout tls.key -out tls.crt';
  const args = [
    ...fixed.split(' '),
    '-subj',
    `/CN=${spec.commonName}`,
    ...extensions.flatMap((text) => ['-addext', text]),
  ];
  await promisify(execFile)('openssl', args, { cwd: directory });
  const files = ['ca.crt', 'tls.crt', 'tls.key'].map(
    (name) => [name, readFileSync(join(directory, name), 'base64')] as const,
  );
  const secret = { metadata: { name: spec.secretName }, type: 'kubernetes.io/tls', data: Object.fromEntries(files) };
  const created = await api.send(`POST /api/v1/namespaces/${metadata.namespace}/secrets`, secret, [409]);
  if (created === null) await api.send(`PATCH ${pathOf('secrets', { ...metadata, name: spec.secretName })}`, secret);
}
