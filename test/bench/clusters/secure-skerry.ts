import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { skerryBin, startCli } from '../../support/harness/cli.ts';
import type { Status } from '../../support/harness/node.ts';
import { outputOf } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { packagePath } from '../../support/package-path.mjs';
import { repositoryRoot } from '../lib/programs.ts';
import { openSession } from '../sessions/open.ts';
import type { Target } from '../sessions/session.ts';
import type { RaftState, RunningCluster, StartOptions, SystemUnderTest } from './cluster.ts';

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

/** Like the secure {@link guardedSkerry}, with a token that has only the rights of an instance. */
export function secureFleetSystem(version: string): SystemUnderTest {
  return {
    ...guardedSkerry(version, true),
    id: 'skerry-secure',
    label: 'Skerry',
    settings: 'TLS on all connections; the instances share a token that may read, watch and report under one prefix',
    runsOnNode: true,
    start: startForFleet,
  };
}

async function startForFleet(options: StartOptions): Promise<RunningCluster> {
  const { adminUrls, target, ...cluster } = await start(options, true);
  const ca = target.credentials?.tls.ca ?? '';
  const statusOf = async (url: string): Promise<Status> => JSON.parse(await call(`${url}/status`, { ca })) as Status;
  for (const url of adminUrls)
    await until(`${url} to be finalized`, async () => (await statusOf(url)).upgrade?.state === 'finalized');
  const [prefix, access] = ['shop/', `${target.endpoints[0]}/v1/access`];
  const rules = [{ prefix, allow: ['read', 'watch', 'report'] }];
  await call(`${access}/roles/shop`, { ca, method: 'PUT', body: { rules } });
  const body = { name: 'shop', roles: ['shop'], endMs: null };
  const { token } = JSON.parse(await call(`${access}/tokens`, { ca, method: 'POST', body })) as { token: string };
  const raftStateOf = async (url: string): Promise<RaftState> => {
    const { role, term, commit } = (await statusOf(url)).partitions[0] as Status['partitions'][number];
    const syncs = /^skerry_storage_syncs_total\S* (\d+)$/m.exec(await call(`${url}/metrics`, { ca }))?.[1];
    return { isLeader: role === 'leader', term, commitIndex: commit, syncs: Number(syncs) };
  };
  const library = packagePath(repositoryRoot, 'client', 'dist/index.js');
  return {
    ...cluster,
    target: { ...target, library, instanceAccess: { accessToken: token, prefix } },
    raftStates: () => Promise.all(adminUrls.map(raftStateOf)),
  };
}

/** An administrator's request over HTTPS, whatever the scheme of `url`. `fetch` cannot be given a CA. */
function call(
  url: string,
  { ca, method = 'GET', body }: { ca: string; method?: string; body?: object },
): Promise<string> {
  const headers = { authorization: `Bearer ${accessToken}`, ...(body && { 'content-type': 'application/json' }) };
  return new Promise((resolve, reject) => {
    request(url.replace(/^\w+:/, 'https:'), { ca, method, headers, agent: false }, (response) => {
      const isOk = (response.statusCode ?? 500) < 300;
      text(response).then(
        (all) => (isOk ? resolve(all) : reject(new Error(`${method} ${url} failed: ${all}`))),
        reject,
      );
    })
      .on('error', reject)
      .end(body && JSON.stringify(body));
  });
}

async function start(
  { nodes, folder, nodeArgs }: StartOptions,
  secure: boolean,
): Promise<RunningCluster & { readonly adminUrls: readonly string[] }> {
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
    adminUrls: region.nodes.map(({ adminUrl }) => adminUrl),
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
