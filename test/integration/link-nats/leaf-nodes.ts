import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/certs/folder.ts';
import type { NatsTls } from '../../../packages/store/link-nats/src/server-address.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { NatsServer } from './nats-server.ts';

interface LeafNodes {
  readonly hub: NatsServer;
  /** How each region connects to its server. */
  readonly options: { readonly servers: string[]; readonly tls: () => NatsTls }[];
}

/** Starts the sample hub for the first region, and a sample leaf for each other region. */
export async function startLeafNodes([first = '', ...others]: readonly string[]): Promise<LeafNodes> {
  const folder = createTestDirectory('leaf-nodes');
  onTestFinished(() => removeTestDirectory(folder));
  const nodes = [{ cluster: 'test', region: 'nats', node: 'server', hosts: ['127.0.0.1'] }];
  await makeCertificates({ folder, nodes, clients: ['node'], days: 30 });
  const { ca, cert, key } = filesOf(folder, 'server');
  const [leafPort = 0] = await freePorts(1);
  const start = (config: string, name: string, own: Record<string, string>): Promise<NatsServer> => {
    const texts = { NATS_HOST: '127.0.0.1', NATS_CA: ca, NATS_CERT: cert, NATS_KEY: key, NATS_PASSWORD: '1st', ...own };
    const quoted = Object.entries(texts).map(([variable, text]) => [variable, `"${text}"`] as const);
    const env = { NATS_DOMAIN: name, NATS_LEAF_PORT: String(leafPort), ...Object.fromEntries(quoted) };
    return NatsServer.start({ config, name, env });
  };
  const hub = await start('leaf-hub.conf', first, { NATS_LEAF_PASSWORD: '2nd' });
  const toHub = { NATS_HUB: `tls://leaf:2nd@127.0.0.1:${leafPort}` };
  const leaves = await Promise.all(others.map((name) => start('leaf-region.conf', name, toHub)));
  const own = filesOf(folder, 'node');
  const tls = {
    ca: readFileSync(ca, 'utf8'),
    cert: readFileSync(own.cert, 'utf8'),
    key: readFileSync(own.key, 'utf8'),
  };
  const options = [hub, ...leaves].map(({ port }) => ({
    servers: [`tls://skerry:1st@127.0.0.1:${port}`],
    tls: () => tls,
  }));
  return { hub, options };
}
