import type { NodeId } from '@skerry/base';
import type { Places } from '../placement/places.ts';
import { synchronizedKey } from '../store/keys.ts';
import type { Effects } from '../node/core-api.ts';
import type { NodeContext } from '../node/node-context.ts';
import { markBehind } from '../writes/answers.ts';
import type { ReplicationProgress } from './progress.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

interface SynchronizationParts {
  readonly replicas: readonly ReplicaContext[];
  readonly places: Places;
  readonly progress: ReplicationProgress;
}

/**
 * Maintains `NodeContext.isSynchronized`. A region that starts empty cannot know whether it is new or was rebuilt. It is
 * therefore not synchronized until it has caught up with a synchronized region or with all regions, or an operator declares it
 * the first region. The flag is never cleared.
 *
 * Each node stores the flag itself and passes it to its peers. It is not part of the replicated state.
 */
export class Synchronization {
  readonly #nodeContext: NodeContext;
  readonly #parts: SynchronizationParts;
  /**
   * For each partition, whether this node's catch-up read has completed. Null until a peer reports that the region is
   * synchronized.
   */
  #reads: Map<ReplicaContext, boolean> | null = null;
  /** True from a start with `--restored` until the region has caught up with another. Its backup was synchronized, but is old. */
  #isRestoredBehind: boolean;

  constructor(nodeContext: NodeContext, parts: SynchronizationParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
    const stored = nodeContext.store.get(synchronizedKey);
    // Data without the record was written by an earlier version.
    const isUpgraded = stored === undefined && parts.replicas.some(({ state }) => state.header.origin !== 0);
    nodeContext.isSynchronized = isUpgraded || stored?.[0] === 1 || this.#isOnlyRegion();
    if (stored?.[0] !== Number(nodeContext.isSynchronized)) this.#store();
    this.#isRestoredBehind = nodeContext.options.restoredAs !== undefined && !this.#isOnlyRegion();
  }

  get awaitsOtherRegions(): boolean {
    return !this.#nodeContext.isSynchronized || this.#isRestoredBehind;
  }

  peerUp(node: NodeId): void {
    if (this.#nodeContext.isSynchronized) this.#nodeContext.send(node, { kind: 'synchronized' });
  }

  /** A peer reports that the region is synchronized. */
  onPeerReport(): void {
    this.#reads ??= new Map();
  }

  tick(): void {
    this.#isRestoredBehind &&= !this.#isOnlyRegion() && !this.#parts.progress.isCaughtUp();
    if (this.#nodeContext.isSynchronized) return;
    if (this.#isOnlyRegion() || this.#parts.progress.isCaughtUp() || this.#hasCaughtUpWithPeers())
      this.setSynchronized();
  }

  /** Marks responses that contain state as `behind`, until the region is synchronized and once it is removed. Watches mark their own pages. */
  markAnswers(answers: Effects['answers'], { isRemoved }: { readonly isRemoved: boolean }): Effects['answers'] {
    if (this.#nodeContext.isSynchronized && !isRemoved) return answers;
    return answers.map(({ handle, answer }) => ({
      handle,
      answer: answer.kind === 'watch' ? answer : markBehind(answer),
    }));
  }

  setSynchronized(): void {
    if (this.#nodeContext.isSynchronized) return;
    this.#nodeContext.isSynchronized = true;
    this.#store();
    for (const node of this.#nodeContext.connected) this.peerUp(node);
  }

  /**
   * True if there is no other region. A joining node may lack its region's configuration, so only a member decides
   * this.
   */
  #isOnlyRegion(): boolean {
    const [first] = this.#parts.replicas as [ReplicaContext];
    return first.hasState && first.regionState.otherRegions({ withEvicted: true }).length === 0;
  }

  /** The peer's report does not mean that this node has applied the data yet. */
  #hasCaughtUpWithPeers(): boolean {
    const reads = this.#reads;
    if (reads === null) return false;
    const { hosted } = this.#parts.places;
    for (const replica of hosted) {
      if (reads.has(replica)) continue;
      reads.set(replica, false);
      replica.linearize({ isOpen: () => !this.#nodeContext.isSynchronized, serve: () => reads.set(replica, true) });
    }
    return hosted.every((replica) => reads.get(replica));
  }

  #store(): void {
    this.#nodeContext.store.put(synchronizedKey, Uint8Array.of(Number(this.#nodeContext.isSynchronized)));
  }
}
