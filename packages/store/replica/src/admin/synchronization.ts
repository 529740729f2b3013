import type { NodeId } from '@skerry/base';
import type { Partition } from '../partition.ts';
import type { Places } from '../placement/places.ts';
import { synchronizedKey } from '../store/keys.ts';
import type { Effects } from '../replica-api.ts';
import type { Turn } from '../turn/turn.ts';
import { markBehind } from '../writes/answers.ts';
import type { ReplicationProgress } from './progress.ts';

interface SynchronizationParts {
  readonly partitions: readonly Partition[];
  readonly places: Places;
  readonly progress: ReplicationProgress;
}

/**
 * Maintains `turn.isSynchronized`. A region that starts empty cannot know whether it is new or was rebuilt. It is
 * therefore not synchronized until it has caught up with another region, or an operator declares it the first region.
 * The flag is never cleared.
 *
 * Each node stores the flag itself and passes it to its peers. It is not part of the replicated state.
 */
export class Synchronization {
  readonly #turn: Turn;
  readonly #parts: SynchronizationParts;
  /**
   * For each partition, whether this node's catch-up read has completed. Null until a peer reports that the region is
   * synchronized.
   */
  #reads: Map<Partition, boolean> | null = null;
  /** True from a start with `--restored` until the region has caught up with another. Its backup was synchronized, but is old. */
  #isRestoredBehind: boolean;

  constructor(turn: Turn, parts: SynchronizationParts) {
    this.#turn = turn;
    this.#parts = parts;
    const stored = turn.store.get(synchronizedKey);
    // Data without the record was written by an earlier version.
    const isUpgraded = stored === undefined && parts.partitions.some(({ state }) => state.header.origin !== 0);
    turn.isSynchronized = isUpgraded || stored?.[0] === 1 || this.#isOnlyRegion();
    if (stored?.[0] !== Number(turn.isSynchronized)) this.#store();
    this.#isRestoredBehind = turn.options.restoredAs !== undefined && !this.#isOnlyRegion();
  }

  get awaitsOtherRegions(): boolean {
    return !this.#turn.isSynchronized || this.#isRestoredBehind;
  }

  peerUp(node: NodeId): void {
    if (this.#turn.isSynchronized) this.#turn.send(node, { kind: 'synchronized' });
  }

  /** A peer reports that the region is synchronized. */
  onPeerReport(): void {
    this.#reads ??= new Map();
  }

  tick(): void {
    this.#isRestoredBehind &&= !this.#isOnlyRegion() && !this.#parts.progress.isCaughtUp();
    if (this.#turn.isSynchronized) return;
    if (this.#isOnlyRegion() || this.#parts.progress.isCaughtUp() || this.#hasCaughtUpWithPeers())
      this.setSynchronized();
  }

  /** Marks responses that contain state as `behind`, until the region is synchronized and once it is removed. Watches mark their own pages. */
  markAnswers(answers: Effects['answers'], { isRemoved }: { readonly isRemoved: boolean }): Effects['answers'] {
    if (this.#turn.isSynchronized && !isRemoved) return answers;
    return answers.map(({ handle, answer }) => ({
      handle,
      answer: answer.kind === 'watch' ? answer : markBehind(answer),
    }));
  }

  setSynchronized(): void {
    if (this.#turn.isSynchronized) return;
    this.#turn.isSynchronized = true;
    this.#store();
    for (const node of this.#turn.connected) this.peerUp(node);
  }

  /**
   * True if there is no other region. A joining node may lack its region's configuration, so only a member decides
   * this.
   */
  #isOnlyRegion(): boolean {
    const [first] = this.#parts.partitions as [Partition];
    return first.hasState && first.regionState.otherRegions({ withEvicted: true }).length === 0;
  }

  /** The peer's report does not mean that this node has applied the data yet. */
  #hasCaughtUpWithPeers(): boolean {
    const reads = this.#reads;
    if (reads === null) return false;
    const { hosted } = this.#parts.places;
    for (const partition of hosted) {
      if (reads.has(partition)) continue;
      reads.set(partition, false);
      partition.linearize({ isOpen: () => !this.#turn.isSynchronized, serve: () => reads.set(partition, true) });
    }
    return hosted.every((partition) => reads.get(partition));
  }

  #store(): void {
    this.#turn.store.put(synchronizedKey, Uint8Array.of(Number(this.#turn.isSynchronized)));
  }
}
