import type { RegionId } from '@skerry/base';
import type { LinkEvents, RegionLink } from '@skerry/replica';
import type { LiveCertificates } from '@skerry/sockets';
import type { Logger } from 'pino';
import type { Warning } from '@skerry/node';
import type { ServerConfig } from '../config/config.ts';
import type { Upgrade } from '../peers/listener.ts';

/** A node's connection to NATS. `servers` contains no credentials. */
export interface NatsStatus {
  readonly servers: readonly string[];
  readonly connected: boolean;
}

/** The server's interface to the link between regions, whether direct or over NATS. */
export interface NodeLink {
  readonly link: RegionLink;
  /** Accepts connections from other regions at the peer listener. Null if the link has no inbound connections. */
  readonly upgrade: Upgrade | null;
  /** The number of refused connections, by error code. */
  readonly refusals: () => ReadonlyMap<string, number>;
  /** Makes the connected nodes of a region log `detail`, if this kind of link can. */
  readonly reportRejection: (region: RegionId, detail: string) => void;
  /** The regions that refuse this one because it was removed from the cluster. */
  readonly removedBy: () => readonly RegionId[];
  /** The node of `region` to which frames are sent, or null if it is unknown. */
  readonly via: (region: RegionId) => string | null;
  /** Absent if the link does not use NATS. */
  readonly nats?: () => NatsStatus;
  /** Why the link does not work fully; null if no cause is known. */
  readonly error: () => string | null;
  /** Further problems, which {@link error} may cause. */
  readonly warnings?: () => Warning[];
  /** Closes the link without notifying other regions, as a crash would. */
  readonly terminate: () => void;
}

export type MakeLink = (
  config: ServerConfig,
  events: LinkEvents,
  log: Logger,
  /** Null if this node does not use TLS. */
  certificates: LiveCertificates | null,
) => NodeLink;
