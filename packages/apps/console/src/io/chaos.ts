import { answers, type NodeFact } from '@skerry/diagnosis';
import type { Nodes } from './nodes.ts';

export type NodeAction = 'kill' | 'restart' | 'pause' | 'resume' | 'remove';

/** The processes of a dev cluster, as its supervisor reports them. */
export interface Processes {
  readonly nodes: readonly {
    readonly name: string;
    readonly region: string;
    readonly state: 'running' | 'paused' | 'stopped' | 'crashed';
    /** The node was added while the cluster ran, and can be removed again. */
    readonly added?: boolean;
  }[];
  /** The replication factor. 0 means every node of the region. */
  readonly replication: number;
}

/** A node that has been started but is not a member of its region yet. */
export interface StartedNode {
  readonly node: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly adminUrl: string;
}

/** Injects the faults of `skerry chaos`, through the admin API. */
export class Chaos {
  readonly #nodes: Nodes;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Only the supervisor of a dev cluster can kill and start processes. */
  async hasSupervisor(): Promise<boolean> {
    const [teller] = this.#running();
    if (teller === undefined) return false;
    return this.#nodes.ask(teller, 'chaos/nodes').then(
      () => true,
      () => false,
    );
  }

  /** Lists the dev cluster's processes. Throws if the cluster has no supervisor. */
  processes(): Promise<Processes> {
    return this.#nodes.ask(this.#teller(), 'chaos/nodes');
  }

  /** Starts an additional node process for a region. */
  async add(region: string): Promise<StartedNode> {
    const { started } = await this.#nodes.ask<{ readonly started: StartedNode }>(this.#teller(), 'chaos/nodes', {
      action: 'add',
      region,
    });
    return started;
  }

  /** Sends the command through another node, because the target may not survive it. */
  async process(action: NodeAction, name: string): Promise<void> {
    await this.#nodes.ask(
      this.#teller((node) => node.name !== name),
      'chaos/nodes',
      { action, node: name },
    );
    this.#nodes.refresh();
  }

  /** Kills all nodes of a region, and removes the injected partitions between it and the other regions. */
  async killRegion(region: string): Promise<void> {
    await this.#actOnRegion('kill', region);
    await this.#healTowards(region);
  }

  /** Removes the injected partitions towards a region, and starts its nodes that are not running. */
  async restoreRegion(region: string): Promise<void> {
    await this.#healTowards(region);
    await this.#actOnRegion('restart', region);
  }

  /** Partitions a region from all other regions, in both directions. */
  async cutRegion(name: string): Promise<void> {
    const others = [...new Set(this.#running().map(({ region }) => region))].filter((region) => region !== name);
    await this.#each((node) => ({ regions: node.region === name ? others : [name] }));
  }

  /** Partitions a node from the rest of its region, in both directions. */
  async cutNode({ name, region }: NodeFact): Promise<void> {
    const members = this.#nodes.cluster.value.nodes.filter((node) => node.region === region).map((node) => node.name);
    const others = members.filter((member) => member !== name);
    await this.#each((node) => (node.region === region ? { peers: node.name === name ? others : [name] } : null));
  }

  /** Removes every injected partition. */
  async heal(): Promise<void> {
    await Promise.all(this.#running().map((node) => this.#nodes.ask(node, 'chaos/heal', {})));
    this.#nodes.refresh();
  }

  async #actOnRegion(action: 'kill' | 'restart', region: string): Promise<void> {
    const teller = this.#teller((node) => node.region !== region);
    const { nodes } = await this.#nodes.ask<Processes>(teller, 'chaos/nodes');
    const targets = nodes.filter(
      (node) => node.region === region && (node.state === 'running' || node.state === 'paused') === (action === 'kill'),
    );
    await Promise.all(targets.map(({ name }) => this.#nodes.ask(teller, 'chaos/nodes', { action, node: name })));
    this.#nodes.refresh();
  }

  async #healTowards(region: string): Promise<void> {
    const others = this.#running().filter((node) => node.region !== region);
    await Promise.all(others.map((node) => this.#nodes.ask(node, 'chaos/heal', { regions: [region] })));
  }

  async #each(from: (node: NodeFact) => object | null): Promise<void> {
    const orders = this.#running().map(async (node) => {
      const body = from(node);
      if (body !== null) await this.#nodes.ask(node, 'chaos/cut', body);
    });
    await Promise.all(orders);
    this.#nodes.refresh();
  }

  /** A node that forwards commands to the supervisor. */
  #teller(isSuitable: (node: NodeFact) => boolean = () => true): NodeFact {
    const teller = this.#running().find(isSuitable);
    if (teller === undefined) throw new Error('no other node is reachable to forward the command');
    return teller;
  }

  #running(): NodeFact[] {
    return this.#nodes.cluster.value.nodes.filter(answers);
  }
}
