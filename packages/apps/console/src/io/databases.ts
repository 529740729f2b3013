import { type Client } from '@skerry/client';
import { answers, type NodeFact } from '@skerry/diagnosis';
import { access } from './access.ts';
import type { Nodes } from './nodes.ts';

/** After many failed connections, as during an outage, a browser delays new ones by seconds. */
const connectTimeoutMs = 12_000;

/** Connections of `@skerry/client`, opened when they are first used. */
export class Databases {
  readonly #nodes: Nodes;
  readonly #open = new Map<string, { readonly client: Promise<Client>; readonly nodes: readonly string[] }>();

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** A client that stays in this region. */
  ofRegion(region: string): Promise<Client> {
    const nodes = this.#nodes.cluster.value.nodes.filter((node) => node.region === region);
    // Responding nodes come first, starting with the node that served the page.
    const ranked = nodes.toSorted((a, b) => this.#rank(a) - this.#rank(b));
    return this.#connect(`region ${region}`, region, ranked);
  }

  /** A client of this node only, so its local reads show that node's state. */
  ofNode(node: NodeFact): Promise<Client> {
    return this.#connect(`node ${node.id}`, node.region, [node]);
  }

  /** A new client with this home region that can also reach the other regions, as global locks require. The caller closes it. */
  openApplication(region: string): Promise<Client> {
    const endpoints = this.#nodes.cluster.value.nodes
      .filter(answers)
      .flatMap((node) => this.#nodes.clientAddresses(node));
    return access.open({ endpoints, region, failover: false, discover: false, connectTimeoutMs });
  }

  #rank(node: NodeFact): number {
    return (answers(node) ? 0 : 2) + (node.id === this.#nodes.cluster.value.host ? 0 : 1);
  }

  #connect(name: string, region: string, nodes: readonly NodeFact[]): Promise<Client> {
    const known = this.#open.get(name);
    // A client knows only the nodes that existed when it was opened, and all of those may have been replaced.
    const live = nodes.filter(answers);
    if (known !== undefined && (live.length === 0 || live.some(({ id }) => known.nodes.includes(id))))
      return known.client;
    void known?.client.then((client) => client.close({ force: true })).catch(() => {});
    const endpoints = nodes.flatMap((node) => this.#nodes.clientAddresses(node));
    const made = access.open({ endpoints, region, failover: false, discover: false, connectTimeoutMs });
    this.#open.set(name, { client: made, nodes: nodes.map(({ id }) => id) });
    // Forget a failed connection, so that the next caller connects again.
    made.catch(() => this.#open.get(name)?.client === made && this.#open.delete(name));
    return made;
  }
}
