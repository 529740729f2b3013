import type { NodeId, PartitionId } from '@skerry/base';
import type { Partition } from '../partition.ts';
import type { Turn } from '../turn/turn.ts';
import { Connectivity } from './connectivity.ts';
import type { Places } from './places.ts';

/** Who leads a partition, and who could. */
export interface LedGroup {
  readonly partition: PartitionId;
  readonly leader: NodeId | null;
  readonly voters: readonly NodeId[];
}

/**
 * Nobody hands anything over before the same nodes have led for so long: after a move, or a failure, others may be about to. A node that
 * stops hands over what it leads in a fifth of this time, and gets nothing back.
 */
const calmMs = 5_000;
const lookEveryMs = 250;

/** Leaders have more to do than others. So one that leads two partitions more than another holder of one of them hands that over. */
export class Leaders {
  /** Moves leaders around broken links, which takes precedence over balance. */
  readonly connectivity: Connectivity;
  readonly #turn: Turn;
  readonly #partitions: readonly Partition[];
  readonly #places: Places;
  #seen = '';
  #sinceMs = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(turn: Turn, partitions: readonly Partition[], places: Places) {
    this.#turn = turn;
    this.#partitions = partitions;
    this.#places = places;
    this.connectivity = new Connectivity(turn, partitions);
  }

  tick(): void {
    const { now, connected, peersFull, options } = this.#turn;
    if (this.#places.table === null || now.monoMs - this.#lookedMs < lookEveryMs) return;
    this.#lookedMs = now.monoMs;
    if (!this.#partitions.some(({ isLeader }) => isLeader)) return;
    const seen = this.#partitions.map(({ id }) => this.#places.leaderOf(id)).join();
    if (seen !== this.#seen) {
      this.#seen = seen;
      this.#sinceMs = now.monoMs;
    }
    if (now.monoMs - this.#sinceMs < calmMs) return;
    this.#sinceMs = now.monoMs;
    const groups = this.#partitions.map(({ id, config, isLeader }): LedGroup => ({
      partition: id,
      leader: this.#places.leaderOf(id),
      voters:
        isLeader && config.votersOutgoing.length === 0
          ? config.voters.filter(
              (node) => connected.has(node) && !peersFull.has(node) && !this.connectivity.isWorseConnected(node),
            )
          : [],
    }));
    const next = nextHandOver(options.node, groups);
    if (next !== null) this.#partitions[next.partition]?.transferLeadership(next.to);
  }
}

/** What `node` is to hand over, and to whom: to the one that leads least. null: it leads no more than others could. */
export function nextHandOver(
  node: NodeId,
  groups: readonly LedGroup[],
): { readonly partition: PartitionId; readonly to: NodeId } | null {
  const ledBy = (one: NodeId): number => groups.filter(({ leader }) => leader === one).length;
  const own = ledBy(node);
  const choices = groups.flatMap(({ partition, leader, voters }) =>
    leader === node ? voters.map((to) => ({ partition, to, count: ledBy(to) })) : [],
  );
  const [best] = choices.filter(({ count }) => count + 2 <= own).sort((a, b) => a.count - b.count);
  return best === undefined ? null : { partition: best.partition, to: best.to };
}
