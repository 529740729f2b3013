// Reads the layout of a cluster back from its directory. The servers' own files are the only record, so it cannot be outdated.
import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isName, isTextList } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { readSettingsFile, readTextFile } from '../../shared/base/text-file.ts';
import type { ClusterPaths } from '../certs/paths.ts';
import { subdirectoriesOf } from '../certs/renew.ts';
import { defaultClientPort, formatAddress, parseAddress } from './address.ts';
import { natsCredentialsName } from './contents.ts';
import { natsConfigName } from './nats-config.ts';
import { natsUrl, newNatsPasswords, type NatsAccess, type NatsPasswords } from './nats.ts';
import type { ClusterPlan, PlannedRegion, PlannedServer } from './plan.ts';

export function isClusterDirectory({ deployScript, hosts, nodes }: ClusterPaths): boolean {
  return [deployScript, hosts, nodes].every((path) => existsSync(path));
}

export function readCluster(paths: ClusterPaths): ClusterPlan {
  const nodes = directoriesIn(paths.nodes).map(readNode);
  const natsServers = directoriesIn(paths.natsServers).map(readNatsServer);
  const [first] = nodes;
  if (first === undefined) throw new CliError(`${paths.nodes} has no node. Name a directory of skerry cluster init`);
  const natsPasswords = natsServers[0]?.passwords ?? null;
  const regions = [...new Set(nodes.map(({ server }) => server.region))].map((name): PlannedRegion => {
    const members = nodes.filter(({ server }) => server.region === name);
    const own = natsServers.flatMap(({ server }) => (server.region === name ? [server] : []));
    const nats =
      natsPasswords === null
        ? (members[0]?.nats ?? null)
        : { servers: own.map(({ address }) => natsUrl(address, 'skerry', natsPasswords)), credentialsFile: null };
    return { name, nodes: members.map(({ server }) => server), natsServers: own, nats };
  });
  return { cluster: first.cluster, partitions: first.partitions, regions, natsPasswords };
}

/** The names of the servers that `--remove` has taken out. With `file`, only of the servers that have this file. */
export function removedNames({ removed }: ClusterPaths, file: string = ''): string[] {
  return directoriesIn(removed).flatMap((directory) => (existsSync(join(directory, file)) ? basename(directory) : []));
}

export function readJson(file: string): Record<string, unknown> {
  return reading(file, readSettingsFile);
}

export function readText(file: string): string {
  return reading(file, readTextFile);
}

function reading<Result>(file: string, read: (file: string) => Result): Result {
  try {
    return read(file);
  } catch (error) {
    throw new CliError(`cannot read ${file}, so nothing was changed: ${(error as Error).message}`);
  }
}

function directoriesIn(parent: string): string[] {
  return subdirectoriesOf(parent).toSorted(new Intl.Collator('en', { numeric: true }).compare);
}

interface StoredNode extends Pick<ClusterPlan, 'cluster' | 'partitions'> {
  readonly server: PlannedServer;
  readonly nats: NatsAccess | null;
}

function readNode(directory: string): StoredNode {
  return reading(join(directory, 'node.json'), (file) => {
    const settings = readSettingsFile(file);
    const { cluster, region, node, host, clientPort = defaultClientPort, advertiseClientUrl, natsServers } = settings;
    const name = basename(directory);
    if (
      typeof cluster !== 'string' ||
      typeof region !== 'string' ||
      !isName(region) ||
      typeof host !== 'string' ||
      node !== name
    )
      throw new Error(`it needs the settings cluster, region and host, and ${name} as its node`);
    const address = parseAddress(
      typeof advertiseClientUrl === 'string'
        ? new URL(advertiseClientUrl).host
        : formatAddress({ host, port: Number(clientPort) }),
    );
    const credentialsFile =
      settings['natsCredentialsFile'] === natsCredentialsName ? join(directory, natsCredentialsName) : null;
    return {
      cluster,
      partitions: Number(settings['partitions'] ?? 1),
      server: {
        name,
        region,
        address,
        listenHost: host,
        service: serviceIn(directory),
        joins: settings['join'] === true,
      },
      nats:
        settings['link'] === 'nats' ? { servers: isTextList(natsServers) ? natsServers : [], credentialsFile } : null,
    };
  });
}

function readNatsServer(directory: string): { server: PlannedServer; passwords: NatsPasswords } {
  return reading(join(directory, natsConfigName), (file) => {
    const config = readTextFile(file);
    const find = (what: string, pattern: string, fallback?: string): string => {
      const found = new RegExp(pattern, 'm').exec(config)?.[1] ?? fallback;
      if (found === undefined) throw new Error(`it lacks ${what}, in the form in which skerry cluster init writes it`);
      return found;
    };
    const passwordOf = (user: keyof NatsPasswords, fallback?: string): string =>
      find(`the password of the user ${user}`, `user: ${user}, password: "([\\w.~-]+)"`, fallback);
    const listenHost = find('the address to listen on', '^listen: "\\[?(.*?)\\]?:\\d+"');
    // The first advertised port is that of routes, which follows the client port.
    const { host, port } = parseAddress(find('the advertised address', '^ +advertise: "(.*)"'));
    const region = find("the name of the server's NATS cluster", '^ +name: "(.*)"');
    return {
      server: {
        name: basename(directory),
        region,
        address: { host, port: port - 1 },
        listenHost,
        service: serviceIn(directory),
      },
      passwords: {
        skerry: passwordOf('skerry'),
        route: passwordOf('route'),
        gateway: passwordOf('gateway'),
        // Skerry 0.8 created no system user.
        system: passwordOf('system', newNatsPasswords().system),
      },
    };
  });
}

function serviceIn(directory: string): string {
  const unit = readdirSync(directory).find((file) => file.endsWith('.service'));
  if (unit === undefined) throw new Error('its directory has no systemd unit');
  return basename(unit, '.service');
}
