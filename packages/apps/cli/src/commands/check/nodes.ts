import type { Client } from '@skerry/client';
import { isTypedError } from '../../shared/base/typed-error.ts';
import type { NodeAddresses } from '../../shared/cluster/admin.ts';
import type { CliContext } from '../../shared/invocation/command.ts';
import { callTimeoutMs } from './entries.ts';

/** A node or an entire region that could not be compared, and the reason. */
export interface MissingNode {
  readonly region: string;
  readonly node: string | null;
  readonly problem: string;
}

export interface DiscoveredNodes {
  readonly nodes: readonly NodeAddresses[];
  readonly missing: readonly MissingNode[];
  /** Evicted regions, which are not guaranteed to converge. */
  readonly evicted: readonly string[];
}

/** Lists the nodes of all regions, or of the given `regions`, as the connected node knows them. */
export async function findNodes(
  db: Client,
  regions: readonly string[] | null,
  signal: AbortSignal,
): Promise<DiscoveredNodes> {
  const known = await db.regions({ timeoutMs: callTimeoutMs, signal });
  const nodes: NodeAddresses[] = [];
  const missing: MissingNode[] = [];
  const evicted: string[] = [];
  for (const region of regions ?? []) {
    if (!known.some((each) => each.region === region)) missing.push({ region, node: null, problem: 'unknown region' });
  }
  for (const { region, state, nodes: members } of known) {
    if (regions !== null && !regions.includes(region)) continue;
    if (state === 'evicted') evicted.push(region);
    else if (members.length === 0) missing.push({ region, node: null, problem: 'no known nodes yet' });
    else nodes.push(...members.map((member) => ({ region, ...member })));
  }
  return { nodes, missing, evicted };
}

/** Direct connections to individual nodes, opened on demand and reused. */
export class NodeConnections {
  readonly #via: Client;
  readonly #connect: CliContext['connect'];
  readonly #signal: AbortSignal;
  readonly #open = new Map<string, Client>();

  constructor(via: Client, connect: CliContext['connect'], signal: AbortSignal) {
    this.#via = via;
    this.#connect = connect;
    this.#signal = signal;
  }

  /** Connects to all nodes. Nodes that do not accept a connection are returned as missing. */
  async all(
    nodes: readonly NodeAddresses[],
  ): Promise<{ readonly dbs: ReadonlyMap<NodeAddresses, Client>; readonly missing: readonly MissingNode[] }> {
    const dbs = new Map<NodeAddresses, Client>();
    const missing: MissingNode[] = [];
    const unlisted = new Map<string, MissingNode>();
    const listed = new Set(nodes.map(nameOf));
    await Promise.all(
      nodes.map(async (node) => {
        try {
          const db =
            this.#open.get(nameOf(node)) ??
            (await this.#connect([node.clientUrl], this.#signal, { node: { ...node, via: this.#via } }));
          this.#open.set(nameOf(node), db);
          // The list may be incomplete after a start or a membership change, so query each node for its region's
          // members.
          const { partitions } = await db.status({ timeoutMs: callTimeoutMs, signal: this.#signal });
          for (const member of partitions.flatMap(({ voters, learners }) => [...voters, ...learners])) {
            const other = { region: node.region, node: member, problem: 'its address is not known yet' };
            if (!listed.has(nameOf(other))) unlisted.set(nameOf(other), other);
          }
        } catch (error) {
          await this.drop(node);
          missing.push(missingNode(node, error, this.#signal));
        }
      }),
    );
    // Keep the given order, not the order of the responses.
    for (const node of nodes) {
      const db = this.#open.get(nameOf(node));
      if (db !== undefined) dbs.set(node, db);
    }
    return { dbs, missing: [...missing, ...unlisted.values()] };
  }

  /** Closes a failed connection, so that the next use dials again. */
  async drop(node: NodeAddresses): Promise<void> {
    const db = this.#open.get(nameOf(node));
    this.#open.delete(nameOf(node));
    await db?.close({ force: true });
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open.values()].map((db) => db.close({ force: true })));
    this.#open.clear();
  }
}

function nameOf({ region, node }: Pick<NodeAddresses, 'region' | 'node'>): string {
  return `${region}/${node}`;
}

/** Describes a failed node. Rethrows errors that are not the node's fault: an interrupt by the user, or a bug. */
export function missingNode({ region, node }: NodeAddresses, error: unknown, signal: AbortSignal): MissingNode {
  if (signal.aborted) throw error;
  const isExpected = isTypedError(error) || (error instanceof Error && error.name === 'CliError');
  if (!isExpected) throw error;
  return { region, node, problem: error.message };
}
