// The real etcd and Consul, on loopback.
import { Program } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { programPath } from './programs.ts';

export type Protocol = 'etcd' | 'consul';

export interface RealServer {
  /** `host:port` of each node. */
  readonly endpoints: readonly string[];
  readonly nodes: readonly Program[];
  /** Kills the nodes and deletes their data. */
  stop(): Promise<void>;
}

export async function startEtcd({
  nodes = 1,
  flags = [],
}: { nodes?: number; flags?: readonly string[] } = {}): Promise<RealServer> {
  const directory = createTestDirectory('etcd');
  const endpoints = (await freePorts(nodes)).map((port) => `127.0.0.1:${port}`);
  const peerUrls = (await freePorts(nodes)).map((port) => `http://127.0.0.1:${port}`);
  const programs = endpoints.map(
    (endpoint, index) =>
      new Program(
        [
          programPath('etcd'),
          `--name=n${index}`,
          `--listen-client-urls=http://${endpoint}`,
          `--advertise-client-urls=http://${endpoint}`,
          `--listen-peer-urls=${peerUrls[index]}`,
          `--initial-advertise-peer-urls=${peerUrls[index]}`,
          `--initial-cluster=${peerUrls.map((url, peer) => `n${peer}=${url}`).join(',')}`,
          '--log-level=error',
          ...flags,
        ],
        { cwd: directory },
      ),
  );
  return whenReady({ endpoints, programs, directory }, '/health');
}

/** One server that keeps its data in memory. */
export async function startConsul({
  datacenter = 'region-1',
  node = 'n0',
}: { datacenter?: string; node?: string } = {}): Promise<RealServer> {
  const directory = createTestDirectory('consul');
  const [http, server, serf] = await freePorts(3);
  const config = `
    disable_update_check = true
    connect { enabled = false }
    ports { http = ${http}, server = ${server}, serf_lan = ${serf}, serf_wan = -1, dns = -1, grpc = -1 }`;
  const flags = [
    '-dev',
    '-bind=127.0.0.1',
    `-node=${node}`,
    `-datacenter=${datacenter}`,
    '-log-level=err',
    `-hcl=${config}`,
  ];
  const programs = [new Program([programPath('consul'), 'agent', ...flags], { cwd: directory })];
  // Consul refuses sessions until the node's health check is in the catalog.
  return whenReady({ endpoints: [`127.0.0.1:${http}`], programs, directory }, `/v1/health/node/${node}`, 'passing');
}

async function whenReady(
  { endpoints, programs, directory }: { endpoints: string[]; programs: Program[]; directory: string },
  path: string,
  expected = '',
): Promise<RealServer> {
  const stop = async (): Promise<void> => {
    await Promise.all(programs.map((program) => program.kill()));
    removeTestDirectory(directory);
  };
  try {
    for (const [index, program] of programs.entries())
      await program.until('the server to be ready', async () =>
        (await bodyOf(`http://${endpoints[index]}${path}`))?.includes(expected),
      );
  } catch (error) {
    await stop();
    throw error;
  }
  return { endpoints, nodes: programs, stop };
}

/** The body of a successful GET, or null if the request fails. */
export async function bodyOf(url: string): Promise<string | null> {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(5_000) });
    const body = await response.text();
    return response.ok ? body : null;
  } catch {
    return null;
  }
}
