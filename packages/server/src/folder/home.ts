import type { ReplicaId } from '@skerry/base';
import { storedFacts, type Storage } from '@skerry/replica';
import type { ServerConfig } from '../config.ts';

/** Whose folder it is. What was written under one of these means nothing, or something else, under another. */
type Home = Pick<ServerConfig, 'cluster' | 'region' | 'node' | 'partitions'>;

const key = 'server/home';
const fields = ['cluster', 'region', 'node', 'partitions'] as const satisfies readonly (keyof Home)[];

/** The settings are not those that the data folder was made with. Nothing in it was changed. */
export class FolderSettingsError extends Error {
  override readonly name = 'FolderSettingsError';
}

type Settings = Home & Pick<ServerConfig, 'dataFolder'> & Partial<Pick<ServerConfig, 'etcdPort' | 'consulPort'>>;

/**
 * Makes the folder the home of this node, or throws {@link FolderSettingsError} where it is another one's. A folder that has
 * nothing written down, as an older build leaves it, learns it now: from its records, and where they say nothing, from the
 * settings. Older builds do not look at what is written down here.
 */
export function claimFolder(
  config: Settings,
  storage: Pick<Storage, 'get' | 'scan' | 'submit'>,
  replica: ReplicaId,
): void {
  const written = storage.get(key);
  const known = written === undefined ? learnedHome(storage, replica) : readHome(written);
  const problems = fields.flatMap((field) => {
    const made = known[field];
    return made === undefined || made === config[field] ? [] : [describe(field, made, config)];
  });
  if (problems.length > 0) throw new FolderSettingsError(problems.join(' '));
  if (written !== undefined) return;
  const { cluster, region, node, partitions } = config;
  const value = new TextEncoder().encode(JSON.stringify({ cluster, region, node, partitions } satisfies Home));
  // Nobody waits: on a full disk that would be for ever, and what is there can be read. All that is written later comes after it,
  // and says so if storage has failed.
  storage.submit([{ key, value }]).catch(() => {});
}

function readHome(bytes: Uint8Array): Partial<Home> {
  return JSON.parse(new TextDecoder().decode(bytes)) as Partial<Home>;
}

function learnedHome(storage: Pick<Storage, 'get' | 'scan'>, replica: ReplicaId): Partial<Home> {
  const { partitionCount, node, region } = storedFacts(storage, replica);
  return {
    ...(partitionCount === 0 ? {} : { partitions: partitionCount }),
    ...(node === null ? {} : { node }),
    ...(region === null ? {} : { region }),
  };
}

function describe(field: keyof Home, made: string | number, config: Settings): string {
  const { dataFolder, etcdPort = null, consulPort = null } = config;
  if (field === 'partitions' && (etcdPort !== null || consulPort !== null)) {
    return (
      `${dataFolder} was created with --partitions ${made}, but the etcd and Consul APIs require one partition: start without ` +
      'their ports, or restore a backup into a new region that has one partition.'
    );
  }
  if (field === 'partitions') {
    return (
      `${dataFolder} was created with --partitions ${made}, not ${config.partitions}: start with --partitions ${made}, the ` +
      'initial partition count of the region. To add partitions, use skerry partitions split.'
    );
  }
  return (
    `${dataFolder} contains the data of ${field} ${made}, not ${config[field]}: start with --${field} ${made}, ` +
    'or choose another directory with --data-folder.'
  );
}
