import { join } from 'node:path';
import { freePorts } from '../ports.ts';

export type Settings = Readonly<Record<string, unknown>>;

/** What tells one node of a test from another, whether it runs in this process or in its own. */
export interface NodePlace {
  readonly name: string;
  readonly dataFolder: string;
  /** The ports for clients, for peers and for administration. */
  readonly ports: readonly number[];
}

export interface Peer {
  readonly node: string;
  readonly peerUrl: string;
}

export const portsPerNode = 3;

/**
 * The defaults of a node that runs in the test's process. Each node would start a thread for its watchdog, which could only kill
 * the test. Nodes in their own processes keep the watchdog.
 */
export const inProcessSettings: Settings = { applyCpuMsMax: 0 };

/** Assigns a node its data directory below `directory`, and free ports unless they are given. */
export async function placeNode(name: string, directory: string, ports?: readonly number[]): Promise<NodePlace> {
  return { name, dataFolder: join(directory, name), ports: ports ?? (await freePorts(portsPerNode)) };
}

/** The settings that every node of a test has. `members` may include the node itself. */
export function nodeSettings({ name, dataFolder, ports }: NodePlace, members: readonly Peer[]): Settings {
  const [clientPort, peerPort, adminPort] = ports;
  const peers = members.filter(({ node }) => node !== name);
  return { node: name, dataFolder, clientPort, peerPort, adminPort, peers, unsafeFaultInjection: true };
}

/** The settings of a region of one node as environment variables, on ports that the system chooses. */
export function singleNode(directory: string, region = 'north'): Record<string, string> {
  return {
    SKERRY_NODE: `${region}-1`,
    SKERRY_REGION: region,
    SKERRY_BOOTSTRAP: `${region}-1`,
    SKERRY_DATA_FOLDER: join(directory, region),
    SKERRY_CLIENT_PORT: '0',
    SKERRY_PEER_PORT: '0',
    SKERRY_ADMIN_PORT: '0',
  };
}
