import {
  exceptSynchronization,
  readinessOf,
  untilReady,
  type Readiness,
} from '../../../../../test/support/harness/readiness.ts';
import {
  inProcessSettings,
  nodeSettings,
  placeNode,
  type NodePlace,
  type Settings,
} from '../../../../../test/support/harness/settings.ts';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { loadConfig, type ServerConfig } from '../config/config.ts';
import type { Fatal } from '../../../node/src/runtime/fatal.ts';
import { startServer, type RunningServer, type RecoveryMode, type ServerParts } from '../server.ts';
import { capturingLog } from '../../../node/src/testing/logs.ts';
import { until } from './until.ts';

export interface RegionNode extends NodePlace {
  /** Null while the node is not running. */
  server: RunningServer | null;
}

/** Nodes restart on the same ports, so connections must not be reused. */
const fresh = { connection: 'close' } as const;

/** A founder's bootstrap check listens for twice this time. */
const foundingRedialMsMax = 20;

/** The in-process form of `test/support/harness`: a region of nodes with real replicas, disks and sockets. */
export class TestRegion {
  readonly nodes: RegionNode[] = [];
  readonly fatals: Fatal[] = [];
  /** The log lines of all nodes. */
  readonly logLines: string[] = [];
  /** Replaces components of the nodes that start from now on. */
  parts: ServerParts = {};
  readonly #folder = createTestDirectory('region');
  readonly #options: Settings;

  private constructor(options: Settings) {
    this.#options = options;
  }

  /** Allocates the nodes without starting them. */
  static async plan(names: readonly string[], options: Settings = {}): Promise<TestRegion> {
    const region = new TestRegion(options);
    for (const name of names) await region.add(name);
    return region;
  }

  static async start(names: readonly string[], options: Settings = {}): Promise<TestRegion> {
    const region = await TestRegion.plan(names, options);
    await region.found();
    return region;
  }

  /** Allocates a data directory and ports for a node, without starting it. */
  async add(name: string): Promise<RegionNode> {
    const node = { ...(await placeNode(name, this.#folder)), server: null };
    this.nodes.push(node);
    return node;
  }

  node(name: string): RegionNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  /**
   * Starts all nodes as the voters of a new region. `own` has the settings of individual nodes. No member can know these nodes yet, so
   * their bootstrap check does not listen for one for its usual second.
   */
  async found(own: Readonly<Record<string, Settings>> = {}): Promise<void> {
    const bootstrap = this.nodes.map(({ name }) => name);
    const starts = bootstrap.map(async (name) => {
      const config = this.#configOf(name, { bootstrap, ...own[name] });
      const peerLimits = { ...config.peerLimits, redialMsMax: foundingRedialMsMax };
      await this.#start({ ...config, peerLimits }, { name, order: null });
      // The check has set its timer, and the node's connections are not created before that fires.
      Object.assign(peerLimits, config.peerLimits);
    });
    await Promise.all(starts);
  }

  async startNode(name: string, options: Settings, order: RecoveryMode | null = null): Promise<RunningServer> {
    return this.#start(this.#configOf(name, options), { name, order });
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
  readiness(name: string, mode?: string): Promise<Readiness> {
    return readinessOf(`http://127.0.0.1:${this.node(name).ports[2]}`, mode, { headers: fresh });
  }

  untilReady(name: string): Promise<void> {
    return untilReady(name, () => this.readiness(name));
  }

  /** Waits until all running nodes serve consistent calls. */
  async ready(): Promise<void> {
    for (const { name } of this.running()) await this.untilReady(name);
  }

  /** Like {@link ready}, for a region that cannot reach its other regions yet. */
  async readyUnsynchronized(): Promise<void> {
    for (const { name } of this.running())
      await untilReady(name, () => this.readiness(name).then(exceptSynchronization));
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

  #configOf(name: string, options: Settings): ServerConfig {
    const members = this.nodes.map(({ name: node, ports }) => ({ node, peerUrl: `ws://127.0.0.1:${ports[1]}` }));
    const usual = { ...nodeSettings(this.node(name), members), region: 'region-1', cluster: 'test' };
    return loadConfig({ file: { ...inProcessSettings, ...usual, ...this.#options, ...options } });
  }

  async #start(
    config: ServerConfig,
    { name, order }: { name: string; order: RecoveryMode | null },
  ): Promise<RunningServer> {
    const events = { onFatal: (fatal: Fatal) => this.fatals.push(fatal), order };
    const server = await startServer(config, events, { log: capturingLog(this.logLines), ...this.parts });
    this.node(name).server = server;
    return server;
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
