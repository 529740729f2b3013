import type { NodeId } from '@skerry/base';
import type { DirectoryEntry } from '@skerry/replica';

/**
 * Tracks the identity of each peer's data directory, as a server does on disk. A node that returns under the same name
 * with a different directory has forgotten its votes and acknowledged entries, so it is rejected until an operator
 * replaces the member.
 */
export class Incarnations {
  readonly #known: Map<NodeId, number> = new Map();
  #directory: Map<NodeId, number | null> = new Map();

  admit(node: NodeId, replica: number): boolean {
    const known = this.#known.get(node);
    if (known !== undefined) return known === replica;
    this.#known.set(node, replica);
    return true;
  }

  learn(entries: readonly DirectoryEntry[]): void {
    const directory = new Map(entries.map(({ node, replica }): [NodeId, number | null] => [node, replica]));
    for (const [node, replica] of directory) {
      // Null means that a group still relies on a member whose identity is unknown. Keep the known identity, so that no
      // other one is admitted.
      if (replica !== null) this.#known.set(node, replica);
    }
    for (const node of this.#directory.keys()) if (!directory.has(node)) this.#known.delete(node);
    this.#directory = directory;
  }

  /** True if `node` is a member, or still leaving. */
  lists(node: NodeId): boolean {
    return this.#directory.has(node);
  }

  replaced(node: NodeId, replica: number): void {
    this.#known.set(node, replica);
  }

  wipe(): void {
    this.#known.clear();
    this.#directory.clear();
  }
}
