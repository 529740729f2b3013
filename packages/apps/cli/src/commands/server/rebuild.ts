import { nodeId, replicaId } from '@skerry/base';
import type { Client } from '@skerry/client';
import type { MemberSpec } from '@skerry/protocol';
import type { ServerConfig } from '@skerry/server';
import { openStorage, retireFolder, StorageOpenError } from '@skerry/storage-lmdb';
import { CliError, exitCode } from '@skerry/processes';
import { isTypedError } from '../../shared/base/typed-error.ts';

/** Connects to the running nodes of the region for a rebuild. */
export interface RebuildPeers {
  connect(signal: AbortSignal): Promise<Client>;
}

/** Moves the contents of the data directory aside, and returns their new path. Returns null if there was no data. */
export function setDataAside(folder: string): string | null {
  try {
    return retireFolder(folder);
  } catch (error) {
    if (error instanceof StorageOpenError && error.code === 'FOLDER_MISSING') return null;
    throw error;
  }
}

/**
 * Gives the empty data directory a new identity, and has the members accept it in place of the old one. The returned
 * configuration joins the region, because the node must not bootstrap a new cluster from its original list of voters.
 */
export async function rebuildNode(
  config: ServerConfig,
  peers: RebuildPeers,
  signal: AbortSignal,
): Promise<{ config: ServerConfig; replica: number }> {
  const storage = await openStorage({ folder: config.dataFolder, events: { onFull: () => {}, onCorrupt: () => {} } });
  const { replica } = storage.identity;
  await storage.close();
  const db = await peers.connect(signal);
  try {
    await replaceMember(db, { config, replica }, signal);
  } finally {
    await db.close({ force: true });
  }
  return { config: { ...config, join: true, bootstrap: [] }, replica };
}

function memberOf(config: ServerConfig, replica: number): MemberSpec {
  const s = config.tlsCert === null ? '' : 's';
  const host = config.host.includes(':') ? `[${config.host}]` : config.host;
  const url = (scheme: string, port: number): string => `${scheme}://${host}:${port}`;
  return {
    node: nodeId(config.node),
    peerUrl: config.advertisePeerUrl ?? url(`ws${s}`, config.peerPort),
    clientUrl: config.advertiseClientUrl ?? url(`ws${s}`, config.clientPort),
    adminUrl: config.advertiseAdminUrl ?? url(`http${s}`, config.adminPort),
    learner: false,
    replica: replicaId(replica),
  };
}

const orderTimeoutMs = 30_000;

async function replaceMember(
  db: Client,
  { config, replica }: { readonly config: ServerConfig; readonly replica: number },
  signal: AbortSignal,
): Promise<void> {
  const { cluster = null, region = null } = db.connection ?? {};
  if (cluster !== config.cluster || region !== config.region)
    throw new CliError(
      `--via leads to region ${region} of cluster ${cluster}, but this node belongs to region ${config.region} ` +
        `of cluster ${config.cluster}. Its old data remains set aside. Try again with a node of its own region`,
      exitCode.refused,
    );
  try {
    const change = { add: [memberOf(config, replica)], remove: [] };
    await db.changeMembers({ ...change, blocking: false, timeoutMs: orderTimeoutMs, signal });
  } catch (error) {
    if (!isTypedError(error)) throw error;
    if (!error.definite)
      throw new CliError(
        `the region may still accept the rebuilt node (${error.message}). Its old data remains set aside. Run the ` +
          'command again when the region has a quorum',
        exitCode.timeout,
      );
    throw new CliError(
      `no member accepted the rebuilt node (${error.message}). Its old data remains set aside. Try again when the ` +
        'region has a quorum',
      exitCode.refused,
    );
  }
}
