import type { NodeFact } from '@skerry/diagnosis';
import type { Databases } from '../../io/databases.ts';

/** Watches a key on every node, over separate connections, and reports when each node delivers a value. */
export class Arrivals {
  readonly #databases: Databases;
  readonly #key: string;
  readonly #onShown: (node: string, value: string) => void;
  readonly #watched = new Map<string, AbortController>();

  constructor(databases: Databases, key: string, onShown: (node: string, value: string) => void) {
    this.#databases = databases;
    this.#key = key;
    this.#onShown = onShown;
  }

  /** Starts a watch on each node that does not have one yet. */
  watch(nodes: readonly NodeFact[]): void {
    for (const node of nodes) {
      if (this.#watched.has(node.name)) continue;
      const abort = new AbortController();
      this.#watched.set(node.name, abort);
      void this.#follow(node, abort.signal)
        .catch(() => {})
        // Forget a watch that has ended, so that the node is watched again when it returns.
        .finally(() => this.#watched.delete(node.name));
    }
  }

  end(): void {
    for (const abort of this.#watched.values()) abort.abort();
  }

  async #follow(node: NodeFact, signal: AbortSignal): Promise<void> {
    const db = await this.#databases.ofNode(node);
    for await (const { events } of db.watch(this.#key, { cursor: '', signal })) {
      for (const { value } of events) if (value !== null) this.#onShown(node.name, value);
    }
  }
}
