import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { skerryBin, startCli } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { openSession } from '../sessions/open.ts';
import type { Target } from '../sessions/session.ts';
import type { StartOptions, SystemUnderTest } from './cluster.ts';

const accessToken = 'the-token-of-the-bench';

/** Skerry with TLS between all who talk, and access rules in force; or, `secure` false, the same nodes without. */
export function guardedSkerry(version: string, secure: boolean): SystemUnderTest {
  return {
    id: secure ? 'secure' : 'plain',
    label: secure ? 'Skerry with TLS and access rules' : 'Skerry',
    version,
    durability: 'synced on a majority',
    settings: secure ? 'certificates from skerry certs create, a token for every call' : 'defaults',
    start: (options) => start(options, secure),
  };
}

async function start({ nodes, folder, nodeArgs }: StartOptions, secure: boolean): ReturnType<SystemUnderTest['start']> {
  const certs = join(folder, 'certs');
  const overTls = (url: string): string => (secure ? url.replace('ws:', 'wss:') : url);
  const guardsOf = (node: string): Record<string, string> => ({
    SKERRY_TLS_CA: join(certs, 'ca.pem'),
    SKERRY_TLS_CERT: join(certs, `${node}.pem`),
    SKERRY_TLS_KEY: join(certs, `${node}-key.pem`),
    SKERRY_BOOTSTRAP_TOKEN: accessToken,
  });
  const region = await Region.plan({
    name: 'r',
    nodes,
    folder,
    nodeArgs,
    bin: skerryBin,
    settings: { cluster: 'skerry', unsafeFaultInjection: false },
    advertise: (_, own) => ({ clientUrl: overTls(own.clientUrl), peerUrl: overTls(own.peerUrl) }),
    ...(secure && { env: guardsOf }),
  });
  const certified = region.nodes.flatMap(({ name }) => ['--node', `r/${name}`]);
  if (secure) await outputOf(startCli(['certs', 'create', certs, ...certified]));
  region.found();
  const target: Omit<Target, 'connections'> = {
    client: 'skerry',
    endpoints: region.nodes.map(({ clientUrl }) => clientUrl),
    ...(secure ? { credentials: { tls: { ca: readFileSync(join(certs, 'ca.pem'), 'utf8') }, accessToken } } : {}),
  };
  // The harness does not trust the certificate of the admin port, so a read stands in for `/readyz`.
  const isServing = (): Promise<boolean> => {
    region.requireNoCrash();
    return answers(target);
  };
  await until('the region to serve', isServing, 60_000);
  return {
    target,
    processIds: () => region.nodes.map(({ pid }) => pid ?? 0),
    fillPace: { batch: 100, inFlight: 8 },
    stop: async () => {
      // A profile is written on a planned stop only.
      if (nodeArgs.length > 0) await Promise.all(region.nodes.map((node) => node.stop()));
      await region.stop();
    },
  };
}

async function answers(target: Omit<Target, 'connections'>): Promise<boolean> {
  try {
    const session = await openSession({ ...target, connections: 1 });
    try {
      await session.get('none');
    } finally {
      await session.close();
    }
    return true;
  } catch {
    return false;
  }
}
