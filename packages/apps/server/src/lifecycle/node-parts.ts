import type { Server } from 'node:http';
import { nodeId, regionId } from '@skerry/base';
import type { Storage } from '@skerry/replica';
import { portOf, type LiveCertificates } from '@skerry/sockets';
import type { FolderStorage } from '@skerry/storage-lmdb';
import type { Logger } from 'pino';
import type { Fatal } from '@skerry/node';
import type { ServerConfig } from '../config/config.ts';
import type { MakeLink } from '../links/node-link.ts';
import type { OpenFiles } from '../runtime/open-files.ts';
import type { Contact } from '../peers/bootstrap-check.ts';
import { peerProtocolVersion, type PeerHello } from '../peers/handshake.ts';
import { randomProcessId } from '../runtime/random.ts';

/** The core's storage interface, plus the methods that only the server needs. */
export type NodeStorage = Storage & Pick<FolderStorage, 'identity' | 'stats' | 'scrub' | 'pendingForMs'>;

export interface Urls {
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly adminUrl: string;
}

export interface NodeServerParts {
  readonly config: ServerConfig;
  readonly version: string;
  readonly storage: NodeStorage;
  readonly log: Logger;
  readonly logLinesDropped: () => number;
  readonly makeLink: MakeLink;
  readonly openFiles: OpenFiles;
  readonly memoryLimitBytes: number;
  /** Null if the node does not use TLS. */
  readonly certificates: LiveCertificates | null;
  readonly onFatal: (fatal: Fatal) => void;
  /** The node has stored that its data directory is an older copy or has a conflicting history, and must start again in that state. */
  readonly onUnfit: () => void;
}

export function helloOf({
  config,
  storage,
}: {
  readonly config: ServerConfig;
  readonly storage: Pick<NodeStorage, 'identity'>;
}): PeerHello {
  return {
    peerProtocolVersion,
    cluster: config.cluster,
    region: regionId(config.region),
    node: nodeId(config.node),
    replica: storage.identity.replica,
    partitionCount: config.partitions,
    process: randomProcessId(),
  };
}

/** The configured peers, without this node. */
export function contactsOf({ node: own, peers }: ServerConfig): Contact[] {
  return peers.filter(({ node }) => node !== own).map(({ node, peerUrl }) => ({ node: nodeId(node), peerUrl }));
}

/** The configured `advertise…` URLs, which default to the addresses that the node listens on. */
export function advertisedUrls(
  { config, certificates }: NodeServerParts,
  { client, peer, admin }: { readonly client: Server; readonly peer: number; readonly admin: Server },
): Urls {
  const at = (port: number): string => `${config.host.includes(':') ? `[${config.host}]` : config.host}:${port}`;
  const s = certificates === null ? '' : 's';
  return {
    clientUrl: config.advertiseClientUrl ?? `ws${s}://${at(portOf(client))}`,
    peerUrl: config.advertisePeerUrl ?? `ws${s}://${at(peer)}`,
    adminUrl: config.advertiseAdminUrl ?? `http${s}://${at(portOf(admin))}`,
  };
}
