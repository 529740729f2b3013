import { answers, type NodeFact } from '@skerry/diagnosis';
import type { NodeHistory, Sample } from '../model/traffic.ts';
import type { Nodes } from './nodes.ts';

const keptMs = 16 * 60_000;
/** How long a read waits for all nodes. The samples of a slower node appear in the next round. */
const patienceMs = 100;

const known = new WeakMap<Nodes, Histories>();

/** All views share one instance, so that samples are fetched once. */
export function historiesOf(nodes: Nodes): Histories {
  const histories = known.get(nodes) ?? new Histories(nodes);
  known.set(nodes, histories);
  return histories;
}

/** Caches the metric samples of all nodes, and fetches only the samples that it does not have yet. */
class Histories {
  readonly #nodes: Nodes;
  readonly #samples = new Map<string, readonly Sample[]>();

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** Reads the nodes of one region, or all nodes if `regionName` is null. */
  async read(regionName: string | null): Promise<NodeHistory[]> {
    const nodes = this.#nodes.cluster.value.nodes.filter(({ region }) => (regionName ?? region) === region);
    const asked = Promise.all(nodes.filter(answers).map((node) => this.#ask(node)));
    await Promise.race([asked, new Promise((resolve) => setTimeout(resolve, patienceMs))]);
    if (!nodes.some(({ id }) => this.#samples.has(id))) await asked;
    return nodes.map(({ id, name, region }) => ({ node: name, region, samples: this.#samples.get(id) ?? [] }));
  }

  async #ask(node: NodeFact): Promise<void> {
    const lastMs = (): number => this.#samples.get(node.id)?.at(-1)?.atMs ?? 0;
    const { samples } = await this.#nodes
      .ask<{ readonly samples: readonly Sample[] }>(node, `admin/history?after=${lastMs()}`)
      .catch(() => ({ samples: [] }));
    // A concurrent request may have delivered some of these samples.
    const news = samples.filter(({ atMs }) => atMs > lastMs());
    const all = [...(this.#samples.get(node.id) ?? []), ...news];
    this.#samples.set(
      node.id,
      all.filter(({ atMs }) => atMs > Date.now() - keptMs),
    );
  }
}
