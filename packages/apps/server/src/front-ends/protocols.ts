import type { FrontEndHost, RunningFrontEnd } from '@skerry/protocol';
import type { ListenAddress, ServerTls } from '@skerry/sockets';

export type ProtocolName = 'etcd' | 'consul';

export interface FrontEndAddress extends ListenAddress {
  readonly tls: ServerTls | null;
}

interface Protocol {
  readonly name: ProtocolName;
  /**
   * Starts a front end: a listener that translates the etcd or Consul API into calls to `host`, which is this node.
   * Imports the package lazily, so that a node without this front end starts faster. Rejects if the port cannot be
   * opened.
   */
  readonly start: (host: FrontEndHost, address: FrontEndAddress) => Promise<RunningFrontEnd>;
}

export const protocols: readonly Protocol[] = [
  { name: 'etcd', start: async (host, address) => (await import('@skerry/etcd')).startEtcd(host, address) },
  { name: 'consul', start: async (host, address) => (await import('@skerry/consul')).startConsul(host, address) },
];
