import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../../../../test/lib/directories.mjs';
import { loadConfig } from '../config/config.ts';
import type { Fatal } from '../runtime/fatal.ts';
import { startServer, type RunningServer, type RecoveryMode } from '../server.ts';
import { freePorts } from '../../../../test/lib/ports.ts';
import { capturingLog } from './logs.ts';
import { until } from './until.ts';

export interface RegionNode {
  readonly name: string;
  readonly dataFolder: string;
  readonly ports: readonly number[];
  /** Null while the node is not running. */
  server: RunningServer | null;
}

/** Nodes restart on the same ports, so connections must not be reused. */
const fresh = { connection: 'close' } as const;

/** A region of real nodes in this process: real replicas, disks and sockets. */
export class TestRegion {
  readonly nodes: RegionNode[] = [];
  readonly fatals: Fatal[] = [];
  /** The log lines of all nodes. */
  readonly logLines: string[] = [];
  readonly #folder = createTestDirectory('region');
  readonly #options: Readonly<Record<string, unknown>>;

  private constructor(options: Readonly<Record<string, unknown>>) {
    this.#options = options;
  }

  /** Allocates the nodes without starting them. */
  static async plan(names: readonly string[], options: Readonly<Record<string, unknown>> = {}): Promise<TestRegion> {
    const region = new TestRegion(options);
    for (const name of names) await region.add(name);
    return region;
  }

  static async start(names: readonly string[], options: Readonly<Record<string, unknown>> = {}): Promise<TestRegion> {
    const region = await TestRegion.plan(names, options);
    await Promise.all(names.map((name) => region.startNode(name, { bootstrap: names })));
    return region;
  }

  /** Allocates a data directory and ports for a node, without starting it. */
  async add(name: string): Promise<RegionNode> {
    const node = { name, dataFolder: join(this.#folder, name), ports: await freePorts(3), server: null };
    this.nodes.push(node);
    return node;
  }

  node(name: string): RegionNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  async startNode(
    name: string,
    options: Readonly<Record<string, unknown>>,
    order: RecoveryMode | null = null,
  ): Promise<RunningServer> {
    const node = this.node(name);
    const [clientPort, peerPort, adminPort] = node.ports;
    const config = loadConfig({
      file: {
        node: name,
        region: 'region-1',
        cluster: 'test',
        dataFolder: node.dataFolder,
        clientPort,
        peerPort,
        adminPort,
        peers: this.nodes
          .filter((other) => other !== node)
          .map((other) => ({ node: other.name, peerUrl: `ws://127.0.0.1:${other.ports[1]}` })),
        unsafeFaultInjection: true,
        ...this.#options,
        ...options,
      },
    });
    node.server = await startServer(
      config,
      { onFatal: (fatal) => this.fatals.push(fatal), order },
      { log: capturingLog(this.logLines) },
    );
    return node.server;
  }

  async kill(name: string): Promise<void> {
    const node = this.node(name);
    const { server } = node;
    node.server = null;
    await server?.kill();
  }

  running(): { readonly name: string; readonly server: RunningServer }[] {
    return this.nodes.flatMap(({ name, server }) => (server === null ? [] : [{ name, server }]));
  }

  /** The leader of partition 0 if all running nodes agree on it, and null otherwise. */
  leader(): string | null {
    const votes = this.running().map(({ server }) => server.status().partitions[0]?.leader ?? null);
    const [first] = votes;
    return first !== undefined && votes.every((vote) => vote === first) ? first : null;
  }

  async untilLeader(timeoutMs = 10_000): Promise<string> {
    await until(
      'all running nodes know one leader that runs',
      () => {
        const leader = this.leader();
        return leader !== null && this.node(leader).server !== null;
      },
      timeoutMs,
    );
    return this.leader() ?? '';
  }

  /** Queries a node's `/readyz`, and returns the HTTP status and the reason if it is not ready. */
  async readiness(name: string, mode = 'consistent'): Promise<{ status: number; detail: string }> {
    const response = await fetch(`http://127.0.0.1:${this.node(name).ports[2]}/readyz?mode=${mode}`, {
      headers: fresh,
    });
    const { detail = '' } = (await response.json()) as { detail?: string };
    return { status: response.status, detail };
  }

  async untilReady(name: string): Promise<void> {
    const deadline = performance.now() + 10_000;
    for (let said = await this.readiness(name); said.status !== 200; said = await this.readiness(name))
      if (performance.now() > deadline) throw new Error(`${name} is not ready: ${said.detail}`);
  }

  async set(
    name: string,
    key: string,
    value: string,
    query = '',
  ): Promise<{ status: number; body: Record<string, unknown> }> {
    return this.#fetch(name, `/v1/kv/${key}?${query}`, { method: 'PUT', body: value });
  }

  async get(name: string, key: string, query = ''): Promise<unknown> {
    const { body } = await this.#fetch(name, `/v1/kv/${key}?${query}`, {});
    return body['value'];
  }

  async adminPost(
    name: string,
    path: string,
    body: object,
  ): Promise<{ status: number; body: Record<string, unknown> }> {
    const url = (this.node(name).server?.adminUrl ?? '') + path;
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...fresh },
      body: JSON.stringify(body),
    });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  }

  async adminStatus(name: string): Promise<Record<string, unknown>> {
    const response = await fetch(`${this.node(name).server?.adminUrl}/status`, { headers: fresh });
    return (await response.json()) as Record<string, unknown>;
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map(async ({ server }) => server?.kill()));
    removeTestDirectory(this.#folder);
  }

  async #fetch(
    name: string,
    path: string,
    init: RequestInit,
  ): Promise<{ status: number; body: Record<string, unknown> }> {
    const url = this.node(name).server?.clientUrl.replace('ws:', 'http:') ?? '';
    const response = await fetch(url + path, { ...init, headers: fresh });
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  }
}
