import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isLoopbackHost } from '@skerry/base';
import { connect, type Client, type ConnectOptions } from '@skerry/client';
import { createTestDirectory, removeTestDirectory } from '../directories.mjs';
import { freePorts } from '../ports.ts';
import { RegionNode, type FrontEnd, type Launcher, type Status } from './node.ts';
import { untilReady, type Readiness } from './readiness.ts';
import { nodeSettings, placeNode, portsPerNode, type Settings } from './settings.ts';
import { until } from './until.ts';

export interface RegionOptions {
  /** Where there are several; its nodes are named after it. Default `faults`, with nodes n1, n2, … */
  readonly name?: string;
  /** Default 3. */
  readonly nodes?: number;
  /** Nodes beyond those: planned and not started, to be added as members. Default none. */
  readonly spares?: number;
  /** Three for each node: for clients, for peers, for administration. Default: free ones. */
  readonly ports?: readonly number[];
  /**
   * The directory for data, settings and logs, which {@link Region.remove} deletes. Default: a new temporary directory.
   */
  readonly folder?: string;
  /** Fields of the server's configuration beyond addresses and names. */
  readonly settings?: Settings;
  /** The front ends that each node opens, on ports that it keeps across restarts. Default: none. */
  readonly frontEnds?: readonly FrontEnd[];
  /** The `skerry` command of another build, which runs all nodes. Default: `BASELINE_SKERRY_BIN`, or else this build's. */
  readonly bin?: string;
  /** The client library of {@link Region.client}. Default: this build's. */
  readonly connect?: typeof connect;
  /** Environment of a node's process. */
  readonly env?: (node: string) => Readonly<Record<string, string>>;
  /** Runs a node's process: a program and its arguments, to which those of the node are added. Default: none. */
  readonly runner?: (node: string) => readonly string[];
  /** Where a node listens. Default 127.0.0.1. */
  readonly host?: (node: string) => string;
  /** Where clients and peers are told to reach a node, when that is not where it listens. */
  readonly advertise?: (node: string, own: Addresses) => Addresses;
  /** For Node itself, of every process. */
  readonly nodeArgs?: readonly string[];
  /** What the processes send over their IPC channels. */
  readonly onMessage?: (node: string, message: unknown) => void;
  /** With `inThisProcess`, the nodes start several times as fast. Default: each node has its own process. */
  readonly launcher?: Launcher;
}

export interface Addresses {
  readonly clientUrl: string;
  readonly peerUrl: string;
}

/** A region of real nodes on loopback ports of this machine, with fault injection allowed. */
export class Region {
  readonly name: string;
  readonly folder: string;
  readonly nodes: readonly RegionNode[];
  readonly #clients = new Set<Client>();
  #connect: typeof connect = connect;

  private constructor(name: string, folder: string, nodes: readonly RegionNode[]) {
    this.name = name;
    this.folder = folder;
    this.nodes = nodes;
  }

  /** Plans the nodes and writes their settings; none is started. */
  static async plan({
    name: regionName = 'faults',
    nodes: count = 3,
    spares = 0,
    ports,
    folder,
    settings = {},
    frontEnds = [],
    bin = process.env['BASELINE_SKERRY_BIN'],
    connect: open = connect,
    env,
    runner,
    host = () => '127.0.0.1',
    advertise,
    nodeArgs = [],
    onMessage,
    launcher,
  }: RegionOptions = {}): Promise<Region> {
    const home = folder ?? createTestDirectory('faults');
    mkdirSync(home, { recursive: true });
    const names = Array.from({ length: count + spares }, (_, index) =>
      regionName === 'faults' ? `n${index + 1}` : `${regionName}-${index + 1}`,
    );
    const places = [];
    for (const [index, name] of names.entries()) {
      const place = await placeNode(name, home, ports?.slice(portsPerNode * index, portsPerNode * (index + 1)));
      const own = {
        clientUrl: `ws://${host(name)}:${place.ports[0]}`,
        peerUrl: `ws://${host(name)}:${place.ports[1]}`,
      };
      const free = await freePorts(frontEnds.length);
      const frontEndPorts = Object.fromEntries(frontEnds.map((frontEnd, at) => [frontEnd, free[at]]));
      places.push({ ...place, ...(advertise?.(name, own) ?? own), frontEndPorts });
    }
    const members = places.map(({ name, peerUrl }) => ({ node: name, peerUrl }));
    const nodes = places.map((place, index) => {
      const { name, clientUrl, peerUrl } = place;
      const configFile = join(home, `${name}.json`);
      const config = {
        ...nodeSettings(place, members),
        region: regionName,
        cluster: 'skerry-faults',
        host: host(name),
        ...(advertise !== undefined && { advertiseClientUrl: clientUrl, advertisePeerUrl: peerUrl }),
        ...(index < count ? { bootstrap: names.slice(0, count) } : { join: true }),
        ...settings,
      };
      writeFileSync(configFile, JSON.stringify(config));
      // The previous release ignores this variable, but would reject the setting in the file.
      const exposedEnv = isLoopbackHost(host(name)) ? {} : { SKERRY_INSECURE: 'true' };
      const frontEndEnv = frontEnds.map((one) => [`SKERRY_${one.toUpperCase()}_PORT`, `${place.frontEndPorts[one]}`]);
      return new RegionNode({
        ...place,
        adminUrl: `http://${host(name)}:${place.ports[2]}`,
        configFile,
        logFile: join(home, `${name}.log`),
        env: { ...Object.fromEntries(frontEndEnv), ...exposedEnv, ...env?.(name) },
        runner: runner?.(name) ?? [],
        nodeArgs,
        launcher,
        ...(typeof settings['bootstrapToken'] === 'string' && { accessToken: settings['bootstrapToken'] }),
        ...(bin === undefined ? {} : { bin }),
        ...(onMessage === undefined ? {} : { onMessage: (message) => onMessage(name, message) }),
      });
    });
    const region = new Region(regionName, home, nodes);
    region.#connect = open;
    return region;
  }

  /** Starts all nodes, and waits until each serves consistent calls. */
  static async start(options: RegionOptions = {}): Promise<Region> {
    const region = await Region.plan(options);
    region.found(region.nodes.slice(0, options.nodes ?? 3));
    try {
      await region.ready();
      return region;
    } catch (error) {
      await region.stop();
      throw error;
    }
  }

  /**
   * Starts the region's first voters. If none has data, they skip the bootstrap check and its wait of one second, as the nodes of
   * `skerry dev` do. {@link RegionNode.start} runs the check.
   */
  found(founders: readonly RegionNode[] = this.nodes): void {
    const args = founders.every((node) => node.isNewOnThisBuild) ? ['--new-region'] : [];
    for (const node of founders) node.start({ args });
  }

  node(name: string): RegionNode {
    const found = this.nodes.find((node) => node.name === name);
    if (found === undefined) throw new Error(`there is no node ${name}`);
    return found;
  }

  get running(): readonly RegionNode[] {
    return this.nodes.filter((node) => node.isRunning);
  }

  /** Every other node than these. */
  others(...nodes: readonly RegionNode[]): RegionNode[] {
    return this.nodes.filter((node) => !nodes.includes(node));
  }

  /** Waits until all running nodes serve consistent calls. */
  async ready(timeoutMs = 60_000): Promise<void> {
    for (const node of this.running) {
      const query = (): Promise<Readiness> => {
        this.requireNoCrash();
        return node.readiness();
      };
      await untilReady(node.name, query, timeoutMs);
    }
  }

  /** Waits until all running nodes have the newest cluster version, which a new cluster commits by itself. */
  async finalized(): Promise<void> {
    for (const node of this.running)
      await until(`${node.name} to be finalized`, async () => (await node.status())?.upgrade?.state === 'finalized');
  }

  /** These nodes take orders, though they may have no quorum yet. */
  async listening(nodes: readonly RegionNode[], timeoutMs = 30_000): Promise<void> {
    for (const node of nodes) {
      await until(
        `${node.name} to be up`,
        () => {
          this.requireNoCrash();
          return node.isUp();
        },
        timeoutMs,
      );
    }
  }

  /** The highest term of all running nodes and partitions. */
  async term(): Promise<number> {
    const statuses = await Promise.all(this.running.map((node) => node.status(30_000)));
    return Math.max(...statuses.flatMap((status) => status?.partitions.map(({ term }) => term) ?? []));
  }

  /** Waits until one of the nodes in `among` leads partition 0 and reports a quorum. */
  async leader(among: readonly RegionNode[] = this.running): Promise<RegionNode> {
    return until('a leader', async () => {
      const statuses = await Promise.all(among.map((node) => node.status()));
      const leading = among
        .map((node, index) => ({ node, partition: statuses[index]?.partitions[0] }))
        .filter(({ partition }) => partition?.role === 'leader' && partition.quorum)
        .sort((a, b) => (b.partition?.term ?? 0) - (a.partition?.term ?? 0));
      return leading[0]?.node;
    });
  }

  /** Waits until all nodes that run have applied the same, and nothing is pending; returns their states. */
  async settled(timeoutMs = 60_000): Promise<Status[]> {
    const what = `${this.running.map(({ name }) => name).join(', ')} to have applied the same`;
    return until(
      what,
      async () => {
        this.requireNoCrash();
        const statuses = await Promise.all(this.running.map((node) => node.status()));
        const known = statuses.filter((status) => status !== null);
        if (known.length < this.running.length) return null;
        const facts = known.map(({ partitions }) =>
          partitions.map(({ applied, commit, leader }) => `${applied} ${commit} ${leader}`).join(),
        );
        const isDone = new Set(facts).size === 1 && known.every(isQuiet);
        return isDone ? known : null;
      },
      timeoutMs,
    );
  }

  /** A client of the region, closed by {@link stop}. `nodes`: whom it may know at first, in order of preference. */
  async client(nodes: readonly RegionNode[] = this.nodes, options: Partial<ConnectOptions> = {}): Promise<Client> {
    const client = await this.#connect({ endpoints: nodes.map(({ clientUrl }) => clientUrl), ...options });
    this.#clients.add(client);
    return client;
  }

  /** A client that stays with one node whatever happens to it, also while it is paused. */
  pinned(node: RegionNode): Promise<Client> {
    const never = 24 * 3_600_000;
    return this.client([node], {
      timing: { quietMs: never, idleMs: never, stallMs: never },
      discover: false,
    });
  }

  /** Fails if a node ended by itself. */
  requireNoCrash(): void {
    const crash = this.nodes.map((node) => node.crash).find((text) => text !== null);
    if (crash !== undefined) throw new Error(`${crash}; its log is in ${this.folder}`);
  }

  /** What each node says of itself, a line each, for people. */
  async describe(): Promise<string> {
    const lines = this.nodes.map(async (node) => {
      const status = await node.status(500);
      const state =
        status === null ? (node.isRunning ? 'says nothing' : 'does not run') : JSON.stringify(status.partitions);
      return `${node.name}: ${state} connected to ${status?.connectedPeers.join(' ') ?? 'nobody'}`;
    });
    return (await Promise.all(lines)).join('\n');
  }

  /** Closes the clients and ends the nodes at once. */
  async stop(): Promise<void> {
    await Promise.all([...this.#clients].map((client) => client.close()));
    this.#clients.clear();
    await Promise.all(
      this.nodes.map((node) => {
        node.resume();
        return node.kill();
      }),
    );
  }

  remove(): void {
    if (this.running.length > 0)
      throw new Error(`stop ${this.name} before removing it, because its nodes still write files`);
    removeTestDirectory(this.folder);
  }
}

function isQuiet({ partitions }: Status): boolean {
  return partitions.every(
    ({ leader, applied, commit, pending }) => leader !== null && applied === commit && pending === 0,
  );
}

/**
 * Runs `use` with a region, and then stops it. If `use` fails or returns violations, the directory with the logs is
 * kept.
 */
export async function withRegion<T>(options: RegionOptions, use: (region: Region) => Promise<T>): Promise<T> {
  return useAndStop(await Region.start(options), use);
}

export async function useAndStop<Servers extends Pick<Region, 'folder' | 'describe' | 'stop' | 'remove'>, T>(
  servers: Servers,
  use: (servers: Servers) => Promise<T>,
): Promise<T> {
  try {
    const result = await use(servers);
    await servers.stop();
    if (hasViolations(result)) process.stderr.write(`  logs: ${servers.folder}\n`);
    else servers.remove();
    return result;
  } catch (error) {
    const states = await servers.describe();
    await servers.stop();
    throw new Error(`${(error as Error).message}\n${states}\nlogs: ${servers.folder}`, { cause: error });
  }
}

function hasViolations(result: unknown): boolean {
  const found = Array.isArray(result) ? result : (result as { violations?: unknown } | null)?.violations;
  return Array.isArray(found) && found.length > 0;
}
