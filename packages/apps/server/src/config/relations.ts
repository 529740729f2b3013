import { isSocketUrl } from '@skerry/base';
import { directLinkLimits } from '@skerry/link-direct';
import { exposureProblems } from './exposure.ts';
import type { ServerConfig } from './fields.ts';

/** Checks the constraints between settings, and returns each violation with the field that it is reported for. */
export function relationProblems(config: ServerConfig): [keyof ServerConfig, string][] {
  const problems: [keyof ServerConfig, string][] = [];
  const known = new Set([config.node, ...config.peers.map((peer) => peer.node)]);
  if (config.join && config.bootstrap.length > 0)
    problems.push(['join', 'cannot be combined with bootstrap: a node either creates a region or joins one']);
  if (!config.join && config.bootstrap.length === 0)
    problems.push(['bootstrap', 'list the initial voters of the new region, or set join']);
  if (config.join && config.peers.length === 0)
    problems.push(['peers', 'must list at least one peer when join is set']);
  if (config.bootstrap.length > 0 && !config.bootstrap.includes(config.node))
    problems.push(['bootstrap', `must include this node, ${config.node}`]);
  if (new Set(config.bootstrap).size !== config.bootstrap.length) problems.push(['bootstrap', 'lists a node twice']);
  for (const voter of config.bootstrap) {
    if (!known.has(voter)) problems.push(['peers', `has no address for ${voter}, which is listed in bootstrap`]);
  }
  if (new Set(config.peers.map((peer) => peer.node)).size !== config.peers.length)
    problems.push(['peers', 'lists a node twice']);
  const ports = [config.clientPort, config.peerPort, config.adminPort].filter((used) => used !== 0);
  if (new Set(ports).size !== ports.length)
    problems.push(['clientPort', 'clientPort, peerPort and adminPort must differ']);
  const host = config.host.includes(':') ? `[${config.host}]` : config.host;
  if (['0.0.0.0', '::'].includes(config.host) || !isSocketUrl(`ws://${host}`)) {
    for (const field of ['advertiseClientUrl', 'advertisePeerUrl', 'advertiseAdminUrl'] as const) {
      if (config[field] === null)
        problems.push([
          field,
          `is required when host is ${config.host}, which is not an address that others can connect to`,
        ]);
    }
  }
  const { heartbeatTicks, electionTicksMin, electionTicksMax } = config.timing;
  if (heartbeatTicks * 2 > electionTicksMin)
    problems.push(['timing', 'electionTicksMin must be at least twice heartbeatTicks']);
  if (electionTicksMin >= electionTicksMax)
    problems.push(['timing', 'electionTicksMax must be greater than electionTicksMin']);
  if (config.clientLimits.frameBytesMax < 2 * config.limits.valueBytesMax)
    problems.push([
      'clientLimits',
      `frameBytesMax (${config.clientLimits.frameBytesMax}) must be at least twice limits.valueBytesMax (${config.limits.valueBytesMax}), because a swap carries two values`,
    ]);
  if (config.peerLimits.frameBytesMax < 2 * config.limits.uncommittedBytesMax)
    problems.push(['peerLimits', 'frameBytesMax must be at least twice limits.uncommittedBytesMax']);
  problems.push(
    ...frontEndProblems(config),
    ...linkProblems(config),
    ...tlsProblems(config),
    ...exposureProblems(config),
  );
  return problems;
}

function frontEndProblems(config: ServerConfig): [keyof ServerConfig, string][] {
  const problems: [keyof ServerConfig, string][] = [];
  const taken = new Set([config.clientPort, config.peerPort, config.adminPort]);
  for (const field of ['etcdPort', 'consulPort'] as const) {
    const port = config[field];
    if (port === null) continue;
    if (port !== 0 && taken.has(port))
      problems.push([field, `must differ from the node's other ports, not be ${port}`]);
    taken.add(port);
    if (config.partitions > 1)
      problems.push([field, `requires a region with one partition, but partitions is ${config.partitions}`]);
    if (!config.history) problems.push([field, 'requires history, but history is false']);
  }
  return problems;
}

function linkProblems({
  region,
  regions,
  link,
  natsServers,
  linkLimits,
}: ServerConfig): [keyof ServerConfig, string][] {
  const problems: [keyof ServerConfig, string][] = [];
  const names = regions.map((other) => other.region);
  if (names.includes(region)) problems.push(['regions', `must not include this node's own region, ${region}`]);
  if (new Set(names).size !== names.length) problems.push(['regions', 'lists a region twice']);
  if (link === 'nats' && natsServers.length === 0) problems.push(['natsServers', 'is required when link is nats']);
  try {
    directLinkLimits(linkLimits);
  } catch (error) {
    problems.push(['linkLimits', (error as Error).message]);
  }
  return problems;
}

function tlsProblems(config: ServerConfig): [keyof ServerConfig, string][] {
  const given = (['tlsCa', 'tlsCert', 'tlsKey'] as const).filter((field) => config[field] !== null);
  const missing = (['tlsCa', 'tlsCert', 'tlsKey'] as const).filter((field) => config[field] === null);
  if (given.length > 0 && missing.length > 0)
    return missing.map((field) => [field, `is required: TLS needs tlsCa, tlsCert and tlsKey`]);
  if (given.length === 0) return config.tlsClients ? [['tlsClients', 'requires tlsCa, tlsCert and tlsKey']] : [];
  const plain = (url: string): boolean => url.startsWith('ws:');
  const notTlsMessage = (url: string): string => `${url} is not a TLS address, but this node uses TLS: use wss://`;
  const problems: [keyof ServerConfig, string][] = [];
  for (const { peerUrl } of config.peers) if (plain(peerUrl)) problems.push(['peers', notTlsMessage(peerUrl)]);
  for (const url of config.regions.flatMap(({ urls }) => urls))
    if (plain(url)) problems.push(['regions', notTlsMessage(url)]);
  return problems;
}
