/* The rules for a node that other machines can reach, and for plaintext addresses in the settings of a secured node. */
import { exposesNatsTraffic, isLoopbackHost, usesTls, withoutCredentials } from '@skerry/base';
import type { ServerConfig } from './fields.ts';

type Problem = [keyof ServerConfig, string];

const advertised = ['advertiseClientUrl', 'advertiseAdminUrl', 'advertisePeerUrl', 'advertiseEtcdUrl'] as const;
const acceptPlaintext = 'or set allowPlaintext (--allow-plaintext) to accept that';
const acceptOpen = 'To let anyone who can connect read, change and delete all data, set insecure (--insecure)';

/** True if callers need a token whatever rules are stored, so that no reload, restore or empty disk can open the node. */
export function alwaysRequiresToken({ host, secure, tlsProxy, insecure }: ServerConfig): boolean {
  return secure || tlsProxy || (!isLoopbackHost(host) && !insecure);
}

/** The problems that the settings alone show. {@link accessControlProblem} also needs the data directory. */
export function exposureProblems(config: ServerConfig): Problem[] {
  return [...listenProblems(config), ...(config.allowPlaintext ? [] : plaintextProblems(config))];
}

function listenProblems({ host, tlsCert, tlsProxy, secure, insecure, bootstrapToken }: ServerConfig): Problem[] {
  if (secure && insecure) return [['insecure', 'cannot be combined with secure: remove one of them']];
  if (isLoopbackHost(host) || tlsCert !== null || tlsProxy || insecure) return [];
  const missing = secure || bootstrapToken !== null ? 'tlsCert and tlsKey' : 'tlsCert, tlsKey and bootstrapToken';
  return [
    [
      'host',
      `${host} is not a loopback address, so the node needs TLS and access control: set tlsCa, ${missing} ` +
        `(see docs/security.md), or tlsProxy behind a proxy that ends TLS. ${acceptOpen}`,
    ],
  ];
}

function plaintextProblems(config: ServerConfig): Problem[] {
  const problems: Problem[] = [];
  for (const field of config.tlsCert === null ? [] : advertised) {
    const url = config[field];
    if (url === null || usesTls(url)) continue;
    const why = 'is not a TLS address, but this node uses TLS, so callers would send their tokens in clear text';
    problems.push([field, `${withoutCredentials(url)} ${why}: use wss:// or https://, ${acceptPlaintext}`]);
  }
  if (config.link !== 'nats' || (config.tlsCert === null && !config.secure && !config.tlsProxy)) return problems;
  for (const url of config.natsServers.filter(exposesNatsTraffic)) {
    const why = 'does not require TLS, so its password and all writes may travel in clear text';
    problems.push(['natsServers', `${withoutCredentials(url)} ${why}: use tls://, ${acceptPlaintext}`]);
  }
  return problems;
}

/**
 * Refuses an exposed node for which nobody has set up access control, because it would reject every caller. A node that
 * joins its region receives the rules from there.
 */
export function accessControlProblem(
  config: ServerConfig,
  { hasStoredRules }: { hasStoredRules: boolean },
): string | null {
  const { host, insecure, secure, tlsProxy, bootstrapToken, join } = config;
  if (isLoopbackHost(host) || insecure) return null;
  if (secure || tlsProxy || bootstrapToken !== null || hasStoredRules || join) return null;
  return (
    `host: ${host} is not a loopback address, and access control is off: set bootstrapToken, or secure if the access ` +
    `rules will arrive from other nodes. ${acceptOpen}`
  );
}

/**
 * The address of the peer port. Without TLS, that port trusts every caller, and so would bypass the tokens that
 * `tlsProxy` requires. It therefore stays on loopback unless the settings name a node or region that needs it.
 */
export function peerHost({ host, tlsProxy, tlsCert, peers, regions, link }: ServerConfig): string {
  const isNeeded = peers.length > 0 || (link === 'direct' && regions.length > 0);
  return tlsProxy && tlsCert === null && !isNeeded && !isLoopbackHost(host) ? '127.0.0.1' : host;
}

/** Describes the risk that `insecure` or `tlsProxy` has accepted, for the log and the status. Null if there is none. */
export function exposureWarning(config: ServerConfig, { hasRules }: { readonly hasRules: boolean }): string | null {
  const { host, tlsCert, tlsProxy } = config;
  if (isLoopbackHost(peerHost(config))) return null;
  const withoutTls = tlsProxy ? 'its peer port trusts every caller' : 'TLS is off, so traffic is not encrypted';
  const problems = [
    ...(hasRules ? [] : ['access control is off, so anyone who can connect can read, change and delete all data']),
    ...(tlsCert === null ? [withoutTls] : []),
  ];
  return problems.length === 0
    ? null
    : `the node listens on ${host}, and ${problems.join('; ')} (see docs/security.md)`;
}
