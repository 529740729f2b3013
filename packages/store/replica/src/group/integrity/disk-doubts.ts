import { equalBytes, utf8Encode, type NodeId, type PartitionId } from '@skerry/base';
import type { Notice } from '../../messages/notice.ts';
import type { NodeContext } from '../../node/node-context.ts';
import type { StateHeader } from '../../state/header.ts';
import { directoryKey } from '../../store/keys.ts';

type Doubts = Extract<Notice, { kind: 'doubts' }>;

export interface DoubtedReplica {
  readonly id: PartitionId;
  readonly leader: NodeId | null;
  readonly hasState: boolean;
  readonly raft: { readonly isCurrent: boolean; status(): { readonly commit: number } };
  readonly state: { readonly header: StateHeader };
}

/**
 * Tracks which replicas may have lost acknowledged entries, because the node may have started from an older disk (I40). A replica
 * is *in doubt* from the start of its process until it has caught up with a leader that is not. A leader that was elected with the
 * vote of such a replica is in doubt too, until it has committed a restart (`leader/restart-gate.ts`).
 */
export class DiskDoubts {
  /** True if the region had no log when this process started, so that its disk cannot have lost anything. */
  isNewDisk = false;
  /** When the last doubt of this process first ended, or null before that. */
  clearedAtMs: number | null = null;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly DoubtedReplica[];
  /** The partitions in doubt, each with the index that it must apply, once a leader has shown that. */
  readonly #doubted: Map<PartitionId, number | null> = new Map();
  readonly #ofPeers: Map<NodeId, Doubts> = new Map();
  #partitionCount = 0;
  #isCopy = false;

  constructor(nodeContext: NodeContext, replicas: readonly DoubtedReplica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  /** Call it once the partitions have replayed their logs. */
  start(): void {
    const { store, options } = this.#nodeContext;
    const { directoryId, restoredAs, isSoleVoter } = options;
    this.isNewDisk = this.#replicas.every(({ state }) => state.header.origin === 0);
    this.#partitionCount = this.#replicas.length;
    if (!this.isNewDisk) for (const { id } of this.#replicas) this.#doubted.set(id, null);
    if (directoryId === undefined) return;
    const stored = store.get(directoryKey);
    if (stored !== undefined && equalBytes(stored, utf8Encode(directoryId))) return;
    this.#isCopy = stored !== undefined && !this.isNewDisk && restoredAs === undefined && isSoleVoter !== true;
    if (!this.#isCopy) this.#acceptDirectory();
  }

  /** True if the data directory is a copy, until no replica is in doubt. That survives restarts. */
  get isCopy(): boolean {
    return this.#isCopy;
  }

  /** True if no replica that has data is in doubt. */
  get isCleared(): boolean {
    return [...this.#doubted.keys()].every((id) => this.#replicas[id]?.hasState !== true);
  }

  /** A peer that has not reported yet counts as in doubt. */
  isInDoubt(node: NodeId, id: PartitionId): boolean {
    this.#addSplitHalves();
    if (node === this.#nodeContext.options.node) return this.#doubted.has(id);
    return this.#ofPeers.get(node)?.partitions.includes(id) !== false;
  }

  hasCopy(node: NodeId): boolean {
    return node === this.#nodeContext.options.node ? this.#isCopy : this.#ofPeers.get(node)?.isCopy === true;
  }

  /** Only the partition's leader calls this. */
  set(id: PartitionId, isInDoubt: boolean): void {
    if (isInDoubt === this.#doubted.has(id)) return;
    if (isInDoubt) this.#doubted.set(id, null);
    else this.#doubted.delete(id);
    if (this.isCleared) this.clearedAtMs ??= this.#nodeContext.now.monoMs;
    if (this.isCleared && this.#isCopy) this.#acceptDirectory();
    for (const peer of this.#nodeContext.connected) this.peerUp(peer);
  }

  peerUp(peer: NodeId): void {
    const applied = this.#replicas.map(({ state }) => state.header.applied);
    this.#nodeContext.send(peer, {
      kind: 'doubts',
      partitions: [...this.#doubted.keys()],
      applied,
      isCopy: this.#isCopy,
    });
  }

  peerDown(peer: NodeId): void {
    this.#ofPeers.delete(peer);
  }

  receive(from: NodeId, doubts: Doubts): void {
    this.#ofPeers.set(from, doubts);
    this.tick();
  }

  tick(): void {
    this.#addSplitHalves();
    for (const [id, known] of this.#doubted) {
      const { leader, raft, state } = this.#replicas[id] as DoubtedReplica;
      if (leader === null || this.isInDoubt(leader, id) || !raft.isCurrent) continue;
      // The leader's notice can overtake the commit of its restart.
      const index = known ?? Math.max(raft.status().commit, this.#ofPeers.get(leader)?.applied[id] ?? 0);
      this.#doubted.set(id, index);
      if (state.header.applied >= index && state.header.split.stage !== 'due') this.set(id, false);
    }
  }

  /** A replica that replays a split may have lost entries of the new half too. */
  #addSplitHalves(): void {
    for (; this.#partitionCount < this.#replicas.length; this.#partitionCount++)
      if (!this.isCleared) this.set(this.#partitionCount as PartitionId, true);
  }

  #acceptDirectory(): void {
    const { store, options } = this.#nodeContext;
    this.#isCopy = false;
    store.put(directoryKey, utf8Encode(options.directoryId ?? ''));
  }
}
