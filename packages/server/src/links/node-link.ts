import type { RegionId } from '@skerry/base';
import type { LinkEvents, RegionLink } from '@skerry/replica';
import type { LiveCertificates } from '@skerry/sockets';
import type { Logger } from 'pino';
import type { ServerConfig } from '../config.ts';
import type { Upgrade } from '../peers/listener.ts';

/** A node's connection to NATS. `servers` contains no credentials. */
export interface NatsStatus {
  readonly servers: readonly string[];
  readonly connected: boolean;
}

/** One link as the server needs it, of whichever kind. */
export interface NodeLink {
  readonly link: RegionLink;
  /** Takes connections of other regions at the peer listener; null: they do not come there. */
  readonly upgrade: Upgrade | null;
  /** Connections refused to others, by code. */
  readonly refusals: () => ReadonlyMap<string, number>;
  /** Makes the connected nodes of a region log `detail`, if this kind of link can. */
  readonly reportRejection: (region: RegionId, detail: string) => void;
  /** Which node of a region frames go to; null: it cannot be said. */
  readonly via: (region: RegionId) => string | null;
  /** Absent if the link does not use NATS. */
  readonly nats?: () => NatsStatus;
  /** Why the link does not work fully; null if no cause is known. */
  readonly error: () => string | null;
  /** Ends it without a word, as a crash would. */
  readonly terminate: () => void;
}

export type MakeLink = (
  config: ServerConfig,
  events: LinkEvents,
  log: Logger,
  /** null: this node speaks no TLS. */
  certificates: LiveCertificates | null,
) => NodeLink;
