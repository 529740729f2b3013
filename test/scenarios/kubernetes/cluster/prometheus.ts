import { once } from 'node:events';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet } from 'node:https';
import { text } from 'node:stream/consumers';
import { decoded, pathOf, type Api, type Secret } from './api.ts';
import type { Network } from './network.ts';

interface KeyReference {
  readonly name: string;
  readonly key: string;
}

interface ServiceMonitor {
  readonly spec: {
    readonly jobLabel: string;
    readonly selector: { readonly matchLabels: Readonly<Record<string, string>> };
    readonly endpoints: readonly [
      {
        readonly port: string;
        readonly scheme: string;
        readonly authorization?: { readonly credentials: KeyReference };
        readonly tlsConfig?: { readonly serverName: string; readonly ca: { readonly secret: KeyReference } };
      },
    ];
  };
}

export interface Scrape {
  readonly job: string | undefined;
  readonly status: number | undefined;
  readonly metrics: string;
}

/** Scrapes each target of a ServiceMonitor once, with its credentials, as the Prometheus Operator's configuration would. */
export async function scrape(
  api: Api,
  network: Network,
  { namespace, name }: { namespace: string; name: string },
): Promise<Scrape[]> {
  const monitor = await api.get<ServiceMonitor>(
    `/apis/monitoring.coreos.com/v1/namespaces/${namespace}/servicemonitors/${name}`,
  );
  if (monitor === null) return [];
  const {
    jobLabel,
    selector,
    endpoints: [{ port: portName, scheme, authorization, tlsConfig }],
  } = monitor.spec;
  const read = async (reference: KeyReference): Promise<string> =>
    decoded(await api.get<Secret>(pathOf('secrets', { namespace, name: reference.name })), reference.key).trim();
  const headers = authorization ? { authorization: `Bearer ${await read(authorization.credentials)}` } : {};
  const tls = tlsConfig ? { servername: tlsConfig.serverName, ca: await read(tlsConfig.ca.secret) } : {};
  const scrapes: Scrape[] = [];
  for (const service of network.services.values()) {
    const { labels = {} } = service.metadata;
    const isSelected = Object.entries(selector.matchLabels).every(([label, value]) => labels[label] === value);
    if (service.metadata.namespace !== namespace || !isSelected) continue;
    const port = service.spec.ports.find((candidate) => candidate.name === portName)?.port;
    for (const { addresses } of network.endpoints(service)) {
      const options = { host: addresses[0], port, path: '/metrics', headers, agent: false, ...tls };
      const [response] = (await once((scheme === 'https' ? httpsGet : httpGet)(options), 'response')) as [
        IncomingMessage,
      ];
      scrapes.push({ job: labels[jobLabel], status: response.statusCode, metrics: await text(response) });
    }
  }
  return scrapes;
}
