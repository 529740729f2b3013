import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Api, ApiObject } from './api.ts';

export interface Service extends ApiObject {
  readonly spec: { readonly clusterIP: string; readonly ports: readonly { name?: string; port: number }[] };
}

interface EndpointSlice extends ApiObject {
  readonly endpoints: readonly Endpoint[] | null;
}

interface Endpoint {
  readonly addresses: readonly [string];
  readonly hostname?: string;
  readonly conditions: { readonly ready?: boolean };
}

export const dnsAddress = '10.96.0.10';

/** The resolver settings that the kubelet gives to a pod. */
export function resolvConf(namespace: string): string {
  return `nameserver ${dnsAddress}\nsearch ${namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n`;
}

/** Stands in for CoreDNS, kube-proxy and ExternalDNS. */
export class Network {
  services: ReadonlyMap<string, Service> = new Map();
  #slices: ReadonlyMap<string, EndpointSlice> = new Map();
  readonly #proxies = new Map<string, Server>();
  readonly #cache = new Map<string, { readonly addresses: readonly string[]; readonly untilMs: number }>();
  readonly #cacheMs: number;
  #nextBackend = 0;

  private constructor(cacheMs: number) {
    this.#cacheMs = cacheMs;
  }

  /** DNS caches every result for `cacheMs`, including the absence of a name. */
  static async start(api: Api, cacheMs: number): Promise<Network> {
    const network = new Network(cacheMs);
    network.#slices = await api.mirror('/apis/discovery.k8s.io/v1/endpointslices');
    network.services = await api.mirror('/api/v1/services', () => network.#openProxies());
    const dns = createSocket('udp4', (query, { address, port }) => dns.send(network.#respond(query), port, address));
    await once(dns.bind(53, dnsAddress), 'listening');
    return network;
  }

  /** The endpoints that the Service routes to. */
  endpoints({ metadata: { namespace, name } }: ApiObject): Endpoint[] {
    return [...this.#slices.values()]
      .filter(
        ({ metadata }) => metadata.namespace === namespace && metadata.labels?.['kubernetes.io/service-name'] === name,
      )
      .flatMap(({ endpoints }) => endpoints ?? [])
      .filter(({ conditions }) => conditions.ready !== false);
  }

  #openProxies(): void {
    for (const service of this.services.values()) {
      const { clusterIP, ports } = service.spec;
      if (clusterIP === 'None' || service.metadata.name === 'kubernetes') continue;
      for (const { port } of ports) {
        if (this.#proxies.has(`${clusterIP}:${port}`)) continue;
        const proxy = createServer({ noDelay: true }, (client) => this.#forward(client, service, port));
        this.#proxies.set(`${clusterIP}:${port}`, proxy.listen(port, clusterIP));
      }
    }
  }

  #forward(client: Socket, service: Service, port: number): void {
    const endpoints = this.endpoints(service);
    const host = endpoints[this.#nextBackend++ % endpoints.length]?.addresses[0];
    if (host === undefined) return void client.resetAndDestroy();
    const backend = connect({ host, port, noDelay: true });
    client.on('error', () => backend.destroy()).pipe(backend);
    backend.on('error', () => client.destroy()).pipe(client);
  }

  #addressesOf(name: string): string[] {
    for (const service of this.services.values()) {
      const { metadata, spec } = service;
      const domain = `${metadata.name}.${metadata.namespace}.svc.cluster.local`;
      if (spec.clusterIP !== 'None') {
        const external = metadata.annotations?.['external-dns.alpha.kubernetes.io/hostname'];
        if (name === domain || name === external) return [spec.clusterIP];
      } else if (name === domain || name.endsWith(`.${domain}`)) {
        const named = this.endpoints(service).filter(
          ({ hostname }) => name === domain || name === `${hostname}.${domain}`,
        );
        return named.map(({ addresses }) => addresses[0]);
      }
    }
    return [];
  }

  /** RFC 1035, section 4.1. Only A records exist. */
  #respond(query: Buffer): Buffer {
    const labels: string[] = [];
    let at = 12;
    for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
      labels.push(query.toString('latin1', at + 1, at + 1 + length));
      at += 1 + length;
    }
    const name = labels.join('.').toLowerCase();
    let cached = this.#cache.get(name);
    if (cached === undefined || cached.untilMs < performance.now()) {
      cached = { addresses: this.#addressesOf(name), untilMs: performance.now() + this.#cacheMs };
      this.#cache.set(name, cached);
    }
    const addresses = query.readUInt16BE(at + 1) === 1 ? cached.addresses : [];
    const header = Buffer.alloc(12);
    query.copy(header, 0, 0, 2);
    header.writeUInt16BE(cached.addresses.length === 0 ? 0x8583 : 0x8580, 2);
    header.writeUInt16BE(1, 4);
    header.writeUInt16BE(addresses.length, 6);
    // A pointer to the question's name, type A, class IN, a TTL of 0, and four bytes of data.
    const records = addresses.map((ip) =>
      Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...ip.split('.').map(Number)]),
    );
    return Buffer.concat([header, query.subarray(12, at + 5), ...records]);
  }
}
