import type { ReplicaId } from '@skerry/base';
import { storedFacts, type Storage } from '@skerry/replica';
import type { ServerConfig } from '../config/config.ts';

/**
 * The settings that identify the owner of a data directory. Its records are meaningless, or mean something else, if any
 * of them changes.
 */
type DirectoryOwner = Pick<ServerConfig, 'cluster' | 'region' | 'node' | 'partitions'>;

const key = 'server/home';
const fields = ['cluster', 'region', 'node', 'partitions'] as const satisfies readonly (keyof DirectoryOwner)[];

/** The settings differ from those that the data directory was created with. The directory is unchanged. */
export class DataDirectoryMismatchError extends Error {
  override readonly name = 'FolderSettingsError';
}

type Settings = DirectoryOwner &
  Pick<ServerConfig, 'dataFolder'> &
  Partial<Pick<ServerConfig, 'etcdPort' | 'consulPort'>>;

/**
 * Records this node as the owner of the data directory, or throws {@link DataDirectoryMismatchError} if it belongs to another
 * node. Earlier versions neither write nor read the owner record. For their directories, the owner is derived from the
 * stored data, with the settings as a fallback.
 */
export function claimDataDirectory(
  config: Settings,
  storage: Pick<Storage, 'get' | 'scan' | 'submit'>,
  replica: ReplicaId,
): void {
  const record = storage.get(key);
  const owner = record === undefined ? inferOwner(storage, replica) : decodeOwner(record);
  const problems = fields.flatMap((field) => {
    const stored = owner[field];
    return stored === undefined || stored === config[field] ? [] : [mismatchMessage(field, stored, config)];
  });
  if (problems.length > 0) throw new DataDirectoryMismatchError(problems.join(' '));
  if (record !== undefined) return;
  const { cluster, region, node, partitions } = config;
  const value = new TextEncoder().encode(
    JSON.stringify({ cluster, region, node, partitions } satisfies DirectoryOwner),
  );
  // Do not await the write: on a full disk it would block startup, although reads still work. Later writes are ordered
  // after it, and report any storage failure.
  storage.submit([{ key, value }]).catch(() => {});
}

function decodeOwner(bytes: Uint8Array): Partial<DirectoryOwner> {
  return JSON.parse(new TextDecoder().decode(bytes)) as Partial<DirectoryOwner>;
}

function inferOwner(storage: Pick<Storage, 'get' | 'scan'>, replica: ReplicaId): Partial<DirectoryOwner> {
  const { partitionCount, node, region } = storedFacts(storage, replica);
  return {
    ...(partitionCount === 0 ? {} : { partitions: partitionCount }),
    ...(node === null ? {} : { node }),
    ...(region === null ? {} : { region }),
  };
}

function mismatchMessage(field: keyof DirectoryOwner, stored: string | number, config: Settings): string {
  const { dataFolder, etcdPort = null, consulPort = null } = config;
  if (field === 'partitions' && (etcdPort !== null || consulPort !== null)) {
    return (
      `${dataFolder} was created with --partitions ${stored}, but the etcd and Consul APIs require one partition: start without ` +
      'their ports, or restore a backup into a new region that has one partition.'
    );
  }
  if (field === 'partitions') {
    return (
      `${dataFolder} was created with --partitions ${stored}, not ${config.partitions}: start with --partitions ${stored}, the ` +
      'initial partition count of the region. To add partitions, use skerry partitions split.'
    );
  }
  return (
    `${dataFolder} contains the data of ${field} ${stored}, not ${config[field]}: start with --${field} ${stored}, ` +
    'or choose another directory with --data-folder.'
  );
}
