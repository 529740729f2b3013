import type { FrontEndHost, RunningFrontEnd } from '@skerry/protocol';
import type { ServerTls } from '@skerry/sockets';

export type ProtocolName = 'etcd' | 'consul';

export interface FrontEndAddress {
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  readonly tls: ServerTls | null;
}

interface Protocol {
  readonly name: ProtocolName;
  /**
   * Imports the front end's package lazily, so that it does not slow the startup of other nodes. Rejects if the port
   * cannot be opened.
   */
  readonly start: (host: FrontEndHost, address: FrontEndAddress) => Promise<RunningFrontEnd>;
}

export const protocols: readonly Protocol[] = [
  { name: 'etcd', start: async (host, address) => (await import('@skerry/etcd')).startEtcd(host, address) },
  { name: 'consul', start: async (host, address) => (await import('@skerry/consul')).startConsul(host, address) },
];
