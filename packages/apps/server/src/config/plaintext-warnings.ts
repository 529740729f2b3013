import { usesTls, withoutCredentials } from '@skerry/base';
import type { Warning } from '@skerry/node';
import type { ServerConfig } from './config.ts';

const advertised = ['advertiseClientUrl', 'advertiseAdminUrl', 'advertisePeerUrl', 'advertiseEtcdUrl'] as const;

/** Describes the plaintext addresses in the settings of a node that is meant to be secure. */
export function plaintextWarnings(config: ServerConfig): Warning[] {
  return [...advertisedWarnings(config), ...natsWarnings(config)];
}

function advertisedWarnings(config: ServerConfig): Warning[] {
  const settings = advertised.flatMap((field) => {
    const url = config[field];
    return url === null || usesTls(url) ? [] : [`${withoutCredentials(url)} (${field})`];
  });
  if (config.tlsCert === null || settings.length === 0) return [];
  return [
    {
      what: `Node ${config.node} uses TLS, but advertises the plaintext address ${settings.join(' and ')}. Callers that require TLS skip such an address, and others send their tokens to it in clear text.`,
      todo: 'Advertise wss:// and https:// addresses, and restart the node.',
    },
  ];
}

function natsWarnings({ node, link, natsServers, secure, tlsCert }: ServerConfig): Warning[] {
  const exposed = natsServers.filter((server) => server.includes('@') && !usesTls(server));
  if (link !== 'nats' || exposed.length === 0 || (!secure && tlsCert === null)) return [];
  return [
    {
      what: `Node ${node} has a password or a token in ${exposed.map(withoutCredentials).join(' and ')} (natsServers). A nats:// address does not require TLS, so that secret may travel in clear text.`,
      todo: 'Use tls:// addresses, and restart the node.',
    },
  ];
}
