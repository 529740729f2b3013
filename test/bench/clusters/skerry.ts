import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RegionNode } from '../../support/harness/node.ts';
import { Region } from '../../support/harness/region.ts';
import { repositoryRoot } from '../lib/programs.ts';
import { startSkerryPair } from '../two-regions/skerry.ts';
import type { RaftState, SystemUnderTest } from './cluster.ts';
import { packagePath } from '../../support/package-path.mjs';

export interface SkerryOptions {
  readonly partitions: number | null;
  readonly settings?: object;
  /** The path of the Go load generator. With it, the system is measured through its etcd port. */
  readonly goGenerator?: string;
  /** The built checkout whose client library is used. Default: that of the nodes. */
  readonly clientDirectory?: string;
  /** The variables of the nodes. Default: the `MALLOC_` variables of the checkout's systemd unit. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The nodes and the client of the built checkout in `directory`. */
export function skerrySystem(
  id: string,
  directory: string,
  { partitions, settings: more = {}, goGenerator, clientDirectory = directory, env }: SkerryOptions,
): SystemUnderTest {
  const bundle = join(directory, 'dist', 'skerry', 'skerry.cjs');
  const library = packagePath(clientDirectory, 'client', 'dist/index.js');
  const absent = [bundle, library].find((file) => !existsSync(file));
  if (absent !== undefined)
    throw new Error(`${directory} is not a built checkout of Skerry: ${absent} is missing. Run npm run build there`);
  const { version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { version: string };
  // Profiles name source files only when the nodes run unbundled.
  const binOf = (nodeArgs: readonly string[]): string =>
    nodeArgs.length > 0 ? packagePath(directory, 'cli', 'bin/skerry.mjs') : bundle;
  const launch = { bin: bundle, env: () => env ?? allocatorVariables(directory) };
  return {
    id,
    label: 'Skerry',
    version,
    durability: 'synced on a majority',
    settings: partitions === null ? 'defaults' : `${partitions} partitions`,
    runsOnNode: true,
    binOf,
    launch,
    startPair: (options) => startSkerryPair(launch, options),
    ...(goGenerator === undefined ? {} : { goGenerator, settings: 'etcd port; Go client, connected to the leader' }),
    start: async ({ nodes, folder, nodeArgs }) => {
      const settings = { ...more, unsafeFaultInjection: false, ...(partitions === null ? {} : { partitions }) };
      const frontEnds = goGenerator === undefined ? [] : (['etcd'] as const);
      const region = await Region.start({
        ...launch,
        nodes,
        folder,
        nodeArgs,
        bin: binOf(nodeArgs),
        settings,
        frontEnds,
      });
      // Deadlines need the newest cluster version.
      if (directory === repositoryRoot) await region.finalized();
      return {
        target:
          goGenerator === undefined
            ? { client: 'skerry', library, endpoints: region.nodes.map(({ clientUrl }) => clientUrl) }
            : { client: 'etcd', endpoints: region.nodes.map((node) => `http://127.0.0.1:${node.frontEndPorts.etcd}`) },
        processIds: () => region.nodes.map(({ pid }) => pid ?? 0),
        raftStates: () => Promise.all(region.nodes.map(raftStateOf)),
        fillPace: { batch: 100, inFlight: 8 },
        stop: async () => {
          // A CPU profile is written only on a graceful stop.
          if (nodeArgs.includes('--cpu-prof')) await Promise.all(region.nodes.map((node) => node.stop()));
          await region.stop();
        },
      };
    },
  };
}

function allocatorVariables(directory: string): Record<string, string> {
  const path = join(directory, 'infra', 'systemd', 'skerry.service');
  const lines = (existsSync(path) ? readFileSync(path, 'utf8') : '').matchAll(/^Environment=(MALLOC_.*)$/gm);
  const assignments = [...lines].flatMap(([, line = '']) => line.split(' '));
  return Object.fromEntries(assignments.map((assignment) => assignment.split('=') as [string, string]));
}

/** The state of the first partition. */
async function raftStateOf(node: RegionNode): Promise<RaftState> {
  const partition = (await node.status(30_000))?.partitions[0];
  if (partition === undefined) throw new Error(`${node.name} did not report its status`);
  const { role, term, commit } = partition;
  const syncs = await node.metric('skerry_storage_syncs_total');
  return { isLeader: role === 'leader', term, commitIndex: commit, syncs };
}
