import { join } from 'node:path';
import { Program } from '../../support/harness/program.ts';
import { freePorts } from '../../support/ports.ts';
import type { RaftState, SystemUnderTest } from './cluster.ts';

/** Its history of revisions grows with every write of a run; the default of 2 GiB would end a long one. */
const quotaBytes = 8 * 2 ** 30;

/** etcd always syncs its log on a majority before it responds. */
export function etcdSystem(program: string, version: string): SystemUnderTest {
  return {
    id: 'etcd',
    label: 'etcd',
    version,
    durability: 'synced on a majority',
    settings: `quota-backend-bytes ${quotaBytes}, otherwise defaults`,
    start: async ({ nodes: count, folder }) => {
      const ports = await freePorts(2 * count);
      const members = Array.from({ length: count }, (_, index) => ({
        name: `etcd-${index + 1}`,
        clientUrl: `http://127.0.0.1:${ports[2 * index]}`,
        peerUrl: `http://127.0.0.1:${ports[2 * index + 1]}`,
      }));
      const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
      const servers = members.map(({ name, clientUrl, peerUrl }) => {
        const args = {
          name,
          'data-dir': join(folder, name),
          'listen-client-urls': clientUrl,
          'advertise-client-urls': clientUrl,
          'listen-peer-urls': peerUrl,
          'initial-advertise-peer-urls': peerUrl,
          'initial-cluster': cluster,
          'initial-cluster-state': 'new',
          'quota-backend-bytes': String(quotaBytes),
          logger: 'zap',
        };
        const list = Object.entries(args).map(([flag, value]) => `--${flag}=${value}`);
        return new Program([program, ...list], { isAttached: true });
      });
      await Promise.all(
        servers.map((server, index) =>
          server.until('etcd to be healthy', () => isHealthy(members[index]?.clientUrl as string)),
        ),
      );
      return {
        target: { client: 'etcd', endpoints: members.map(({ clientUrl }) => clientUrl) },
        processIds: () => servers.map(({ child }) => child.pid ?? 0),
        raftStates: () => Promise.all(members.map(({ clientUrl }) => raftStateOf(clientUrl))),
        fillPace: { batch: 100, inFlight: 4 },
        stop: async () => {
          await Promise.all(servers.map((server) => server.kill()));
        },
      };
    },
  };
}

async function isHealthy(url: string): Promise<boolean> {
  try {
    const response = await fetch(`${url}/health`, { signal: AbortSignal.timeout(1_000) });
    return ((await response.json()) as { health: string }).health === 'true';
  } catch {
    return false;
  }
}

async function raftStateOf(url: string): Promise<RaftState> {
  const signal = AbortSignal.timeout(30_000);
  const response = await fetch(`${url}/v3/maintenance/status`, { method: 'POST', body: '{}', signal });
  const { raftTerm, raftIndex } = (await response.json()) as { raftTerm: string; raftIndex: string };
  const metrics = await (await fetch(`${url}/metrics`, { signal })).text();
  const metric = (name: string): number => Number(new RegExp(`^etcd_${name} (.+)$`, 'm').exec(metrics)?.[1]);
  return {
    isLeader: metric('server_is_leader') === 1,
    term: Number(raftTerm),
    commitIndex: Number(raftIndex),
    syncs: metric('disk_wal_fsync_duration_seconds_count') + metric('disk_backend_commit_duration_seconds_count'),
  };
}
