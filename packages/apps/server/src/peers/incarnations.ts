import { ByteReader, ByteWriter, nodeId, type NodeId, replicaId, type ReplicaId } from '@skerry/base';
import type { DirectoryEntry, Storage } from '@skerry/replica';

const prefix = 'server/peer-incarnation/';
/** The first string above all that start with {@link prefix}: '0' follows '/'. */
const prefixEnd = 'server/peer-incarnation0';

/**
 * Tracks the incarnation (data directory ID) of each peer. The first one seen is trusted and stored on disk. A node
 * that returns with a different data directory has lost its votes and acknowledged entries. It is refused until the
 * member directory or its handshake shows that the operator has replaced the member.
 */
export class Incarnations {
  readonly #storage: Pick<Storage, 'scan' | 'submit'>;
  readonly #known = new Map<NodeId, ReplicaId>();
  #directory: ReadonlyMap<NodeId, DirectoryEntry> = new Map();

  constructor(storage: Pick<Storage, 'scan' | 'submit'>) {
    this.#storage = storage;
    for (const { key, value } of storage.scan({ from: prefix, to: prefixEnd })) {
      this.#known.set(nodeId(key.slice(prefix.length)), replicaId(new ByteReader(value).u48()));
    }
  }

  known(node: NodeId): ReplicaId | null {
    return this.#known.get(node) ?? null;
  }

  /**
   * Resolves to true if `node` may connect with the incarnation `replica`, once that is on disk. Rejects if storage
   * fails.
   */
  async admit(node: NodeId, replica: ReplicaId, isReplacement: () => boolean = () => false): Promise<boolean> {
    const known = this.#known.get(node);
    if (known === replica) return true;
    if (known !== undefined && !isReplacement()) return false;
    await this.#remember(node, replica);
    // The member directory may have changed the incarnation during the write.
    return this.#known.get(node) === replica;
  }

  /** Adopts the incarnations in the member directory. Rejects if storage fails. */
  async learn(entries: readonly DirectoryEntry[]): Promise<void> {
    const directory = new Map(entries.map((entry) => [entry.node, entry]));
    const saved: Promise<void>[] = [];
    for (const [node, entry] of directory) {
      // With a null `replica`, a Raft group still counts on a member whose incarnation is unknown. Keep the stored
      // incarnation, so that no other one is admitted.
      if (entry.replica !== null) saved.push(this.#remember(node, entry.replica));
    }
    for (const node of this.#directory.keys()) {
      if (!directory.has(node)) saved.push(this.#remember(node, null));
    }
    this.#directory = directory;
    await Promise.all(saved);
  }

  async #remember(node: NodeId, replica: ReplicaId | null): Promise<void> {
    if ((this.#known.get(node) ?? null) === replica) return;
    if (replica === null) this.#known.delete(node);
    else this.#known.set(node, replica);
    const value = replica === null ? null : new ByteWriter(6).u48(replica).finish();
    await this.#storage.submit([{ key: prefix + node, value }]);
  }
}
