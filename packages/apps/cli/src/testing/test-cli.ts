import { connectWith, type Client, type Entry, type Runtime } from '@skerry/client';
import {
  proxyOf,
  startVirtualCluster,
  type VirtualCluster,
  type VirtualClusterOptions,
} from '@skerry/testing/internal';
import { runCli } from '../program.ts';
import type { CliContext, ConnectOptions, Invocation } from '../shared/invocation/command.ts';
import { originWarnings } from '../shared/invocation/origin-warnings.ts';
import { CallLog } from './call-log.ts';
import { until } from './fake-node.ts';
import { testTerminal, type TestTerminal, type TestTerminalOptions } from './test-terminal.ts';

export type Run = TestTerminal & { readonly code: number };

/**
 * Runs commands against real nodes in this process. Each command gets its own client. Virtual time passes only while a
 * command waits for a call or a timer of that client, and not while it reads a file or runs a program.
 */
export class TestCli {
  readonly cluster: VirtualCluster;
  /** The test's own client, in the first region. */
  readonly db: Client;
  readonly calls: CallLog;
  /** The endpoints and options of each connection that a command has requested. */
  readonly connections: (ConnectOptions & { readonly endpoints: readonly string[] })[] = [];
  /** The mock admin ports, by node. Commands see no other address, because the nodes have no real ports. */
  readonly adminUrls = new Map<string, string>();
  /** The region that the endpoints of a command lead to. */
  region: string;
  /** Scripts a failure or an order of events in the clients of later commands. */
  script: (db: Client) => Partial<Client> = () => ({});

  constructor(cluster: VirtualCluster, db: Client) {
    this.cluster = cluster;
    this.db = db;
    this.region = db.home;
    this.calls = new CallLog(cluster);
  }

  readonly connect: CliContext['connect'] = async (endpoints, _signal, options = {}) => {
    this.connections.push({ ...options, endpoints });
    const db = await this.#open(options);
    // Connecting takes no virtual time, so its real time must not shorten `--timeout`.
    options.onSearch?.();
    const timed = proxyOf(this.#withMockAddresses(db), { runtime: this.#waking(db.runtime) });
    return this.calls.recording(proxyOf(timed, this.script(db)));
  };

  async run(args: readonly string[], options: TestTerminalOptions = {}): Promise<Run> {
    const terminal = testTerminal(options);
    return Object.assign(terminal, { code: await runCli(args, terminal, this.connect) });
  }

  /** Runs a command whose arguments contain no spaces. */
  async line(line: string, options: TestTerminalOptions = {}): Promise<{ code: number; out: string; err: string }> {
    const run = await this.run(line.split(' '), options);
    return { code: run.code, out: run.printed(), err: run.errors() };
  }

  /** Runs a command that watches keys, and calls `change` once the node has registered the watch. */
  async watch(args: readonly string[], change: () => Promise<unknown>): Promise<Run> {
    const before = this.calls.argumentsOf('watch').length;
    let hasEnded = false;
    const running = this.run(args).finally(() => (hasEnded = true));
    await until(() => hasEnded || this.calls.argumentsOf('watch').length > before);
    await this.cluster.advance(0);
    await change();
    return running;
  }

  /** Opens an invocation, for a test of a function below the commands. */
  async invocation(terminal: TestTerminal = testTerminal(), home: string | null = null): Promise<Invocation> {
    const db = await this.connect([], terminal.interrupted, { home });
    return { db, checkOrigin: originWarnings(db, terminal), terminal, output: 'table', home };
  }

  async entries(prefix = ''): Promise<Entry<Uint8Array>[]> {
    const entries: Entry<Uint8Array>[] = [];
    for await (const entry of this.db.entries(prefix, { as: 'bytes' })) entries.push(entry);
    return entries;
  }

  async keys(): Promise<string[]> {
    return (await this.entries()).map(({ key }) => key);
  }

  /** Returns all registers as `key=value`. */
  async pairs(): Promise<string[]> {
    return (await this.entries()).map(({ key, value }) => `${key}=${Buffer.from(value ?? []).toString()}`);
  }

  async entry(key: string): Promise<Entry<Uint8Array> | undefined> {
    return (await this.entries(key)).find((entry) => entry.key === key);
  }

  async text(key: string): Promise<string | null> {
    return (await this.db.get(key)).value;
  }

  async version(key: string): Promise<string> {
    const entry = await this.entry(key);
    if (entry === undefined) throw new Error(`the key ${key} does not exist`);
    return entry.version;
  }

  #open({ node, home = null, failover = true }: ConnectOptions): Promise<Client> {
    const { cluster } = this;
    if (node === undefined) {
      if (home === null) return cluster.connect(this.region, { failover });
      // Unlike the cluster's `connect`, a command accepts a home region that does not exist.
      const options = { endpoints: cluster.endpoints(this.region), region: home, failover };
      return cluster.finish(connectWith(cluster.host(this.region), options));
    }
    const at = cluster.nodes(node.region).indexOf(node.node);
    const endpoints = cluster.endpoints(node.region).slice(at, at + 1);
    return cluster.finish(connectWith(cluster.host(node.region), { endpoints, discover: false }));
  }

  /** Lets time pass until each timer has fired or is canceled. */
  #waking(runtime: Runtime): Runtime {
    const setTimer: Runtime['setTimer'] = (delayMs, run) => {
      let end = (): void => {};
      void this.cluster.finish(new Promise<void>((resolve) => (end = resolve)), delayMs + 1);
      const cancel = runtime.setTimer(delayMs, () => {
        end();
        run();
      });
      return () => {
        end();
        cancel();
      };
    };
    return proxyOf(runtime, { setTimer });
  }

  #withMockAddresses(db: Client): Client {
    const addressed = <Node extends { readonly node: string }>(node: Node): Node => ({
      ...node,
      clientUrl: '',
      peerUrl: '',
      adminUrl: this.adminUrls.get(node.node) ?? '',
    });
    return proxyOf(db, {
      get connection() {
        return db.connection && { ...db.connection, url: '' };
      },
      get members() {
        return db.members.map(addressed);
      },
      regions: async (options) =>
        (await db.regions(options)).map((one) => ({ ...one, nodes: one.nodes.map(addressed) })),
    });
  }
}

/** `nodes` has the number of nodes of `region-1`, `region-2` and so on. The default is one region with one node. */
export async function startCli({
  nodes = [1],
  ...options
}: Omit<VirtualClusterOptions, 'regions'> & { readonly nodes?: readonly number[] } = {}): Promise<TestCli> {
  const regions = Object.fromEntries(nodes.map((count, at) => [`region-${at + 1}`, count]));
  const cluster = await startVirtualCluster({ ...options, regions });
  return new TestCli(cluster, await cluster.connect());
}

/** Runs one command. It starts an empty cluster only if the command connects, and `cli` is null otherwise. */
export async function runOnce(
  args: readonly string[],
  options: TestTerminalOptions = {},
): Promise<Run & { readonly cli: TestCli | null }> {
  const terminal = testTerminal(options);
  let cli: TestCli | null = null;
  const code = await runCli(args, terminal, async (...request) => (cli ??= await startCli()).connect(...request));
  return Object.assign(terminal, { code, cli });
}
