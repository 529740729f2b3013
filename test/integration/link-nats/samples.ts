// The samples of `infra/nats` that are meant for several machines, as real servers.
import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/commands/certs/folder.ts';
import type { NatsTls } from '../../../packages/store/link-nats/src/server-address.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { NatsServer } from './nats-server.ts';

interface Sample {
  readonly servers: NatsServer[];
  /** How a node connects to each server. */
  readonly options: { readonly servers: string[]; readonly tls: () => NatsTls }[];
  readonly tls: NatsTls;
  /** The port on which the first server accepts other servers. */
  readonly serverPort: number;
}

/** The passwords begin with digits, which nats-server would parse as numbers without the samples' quotes. */
export const logins = {
  skerry: { user: 'skerry', pass: '1st' },
  leaf: { user: 'leaf', pass: '2nd' },
  route: { user: 'route', pass: '3rd' },
} as const;

/** Starts the sample hub for the first region, and a sample leaf for each other region. */
export async function startLeafNodes([first = '', ...others]: readonly string[]): Promise<
  Sample & { hub: NatsServer }
> {
  const [{ env, tls }, [leafPort = 0]] = await Promise.all([secure(), freePorts(1)]);
  const start = (config: string, name: string, own: Record<string, string>): Promise<NatsServer> =>
    NatsServer.start({ config, name, env: { ...env, ...own, NATS_DOMAIN: name, NATS_LEAF_PORT: String(leafPort) } });
  const hub = await start('leaf-hub.conf', first, { NATS_LEAF_PASSWORD: `"${logins.leaf.pass}"` });
  const toHub = { NATS_HUB: `"tls://leaf:${logins.leaf.pass}@127.0.0.1:${leafPort}"` };
  const leaves = await Promise.all(others.map((name) => start('leaf-region.conf', name, toHub)));
  return { hub, ...sampleOf([hub, ...leaves], tls, leafPort) };
}

/** Starts the sample cluster, with three servers. */
export async function startSharedCluster(): Promise<Sample> {
  const [{ env, tls }, ports] = await Promise.all([secure(), freePorts(3)]);
  const routes = {
    NATS_ROUTE_PASSWORD: `"${logins.route.pass}"`,
    NATS_ROUTES: JSON.stringify(ports.map((port) => `tls://route:${logins.route.pass}@127.0.0.1:${port}`)),
  };
  const servers = await Promise.all(
    ports.map((port, i) =>
      NatsServer.start({
        config: 'cluster.conf',
        name: `nats-${i + 1}`,
        env: { ...env, ...routes, NATS_ROUTE_PORT: String(port) },
      }),
    ),
  );
  return sampleOf(servers, tls, ports[0] ?? 0);
}

function sampleOf(servers: NatsServer[], tls: NatsTls, serverPort: number): Sample {
  const urls = servers.map(({ port }) => `tls://skerry:${logins.skerry.pass}@127.0.0.1:${port}`);
  return { servers, options: urls.map((url) => ({ servers: [url], tls: () => tls })), tls, serverPort };
}

/** Returns the variables that all samples share, and a node's certificate. */
async function secure(): Promise<{ env: Record<string, string>; tls: NatsTls }> {
  const folder = createTestDirectory('nats-samples');
  onTestFinished(() => removeTestDirectory(folder));
  const servers = [{ name: 'server', hosts: ['127.0.0.1'] }];
  await makeCertificates({ folder, nodes: [], servers, clients: ['node'], days: 30 });
  const [{ ca, cert, key }, own] = [filesOf(folder, 'server'), filesOf(folder, 'node')];
  const texts = {
    NATS_HOST: '127.0.0.1',
    NATS_CA: ca,
    NATS_CERT: cert,
    NATS_KEY: key,
    NATS_PASSWORD: logins.skerry.pass,
  };
  return {
    env: Object.fromEntries(Object.entries(texts).map(([variable, text]) => [variable, `"${text}"`])),
    tls: { ca: readFileSync(ca, 'utf8'), cert: readFileSync(own.cert, 'utf8'), key: readFileSync(own.key, 'utf8') },
  };
}
