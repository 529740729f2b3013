import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Program } from '../../support/harness/program.ts';
import { freePorts } from '../../support/ports.ts';
import { programPath } from './programs.ts';
import type { Sandbox } from './scenario.ts';

export interface ApiServer {
  readonly program: Program;
  /** Also the issuer of its service account tokens. */
  readonly url: string;
  readonly send: (path: string, body?: object) => Promise<IncomingMessage>;
}

export async function startApiServer(sandbox: Sandbox, endpoints: readonly string[]): Promise<ApiServer> {
  const [port] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(sandbox.directory, 'accounts.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
  writeFileSync(join(sandbox.directory, 'tokens.csv'), `${token},admin,admin,system:masters\n`);
  const program = sandbox.start([
    programPath('kube-apiserver'),
    `--etcd-servers=${endpoints.map((endpoint) => `http://${endpoint}`).join(',')}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    // The reconciler rejects a loopback address.
    '--endpoint-reconciler-type=none',
    `--secure-port=${port}`,
    '--cert-dir=.',
    '--token-auth-file=tokens.csv',
    `--service-account-issuer=${url}`,
    `--service-account-jwks-uri=${url}/openid/v1/jwks`,
    '--authorization-mode=RBAC',
    '--service-account-key-file=accounts.key',
    '--service-account-signing-key-file=accounts.key',
    '--service-cluster-ip-range=10.0.0.0/24',
  ]);
  const send = (path: string, body?: object): Promise<IncomingMessage> =>
    new Promise((resolve, reject) => {
      const options = {
        method: body === undefined ? 'GET' : 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        ca: readFileSync(join(sandbox.directory, 'apiserver.crt')),
      };
      request(url + path, options, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  await program.prints('Serving securely');
  const server = { program, url, send };
  await untilReady(server);
  return server;
}

export async function untilReady({ program, send }: ApiServer): Promise<void> {
  await program.until('readiness', async () => (await text(await send('/readyz'))) === 'ok', 120_000);
}
