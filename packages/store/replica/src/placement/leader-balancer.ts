import type { NodeId, PartitionId } from '@skerry/base';
import type { NodeContext } from '../node/node-context.ts';
import { Connectivity } from './connectivity.ts';
import type { Places } from './places.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

/** A partition's current leader, and the voters that could replace it. */
export interface LedGroup {
  readonly partition: PartitionId;
  readonly leader: NodeId | null;
  readonly voters: readonly NodeId[];
}

/**
 * Leaders must be unchanged for this long before rebalancing, because more changes may follow a move or a failure. A
 * stopping node transfers its leaderships in a fifth of this time, and so gets none back.
 */
const stableLeadersMs = 5_000;
const checkEveryMs = 250;

/**
 * Balances leaders across nodes, because leaders do more work than followers. A node transfers a partition to another
 * of its voters if that voter leads at least two fewer partitions. A voter with a slow disk gets none, because it
 * would give them back.
 */
export class LeaderBalancer {
  /** Moves leaders around broken links, which takes precedence over balance. */
  readonly connectivity: Connectivity;
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly ReplicaContext[];
  readonly #places: Places;
  #lastLeaders = '';
  #stableSinceMs = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(nodeContext: NodeContext, replicas: readonly ReplicaContext[], places: Places) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
    this.connectivity = new Connectivity(nodeContext, replicas);
  }

  tick(): void {
    const { now, connected, peersFull, disks, options } = this.#nodeContext;
    if (this.#places.table === null || now.monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = now.monoMs;
    if (!this.#replicas.some(({ isLeader }) => isLeader)) return;
    const leaders = this.#replicas.map(({ id }) => this.#places.leaderOf(id)).join();
    if (leaders !== this.#lastLeaders) {
      this.#lastLeaders = leaders;
      this.#stableSinceMs = now.monoMs;
    }
    if (now.monoMs - this.#stableSinceMs < stableLeadersMs) return;
    this.#stableSinceMs = now.monoMs;
    const groups = this.#replicas.map(({ id, config, isLeader }): LedGroup => ({
      partition: id,
      leader: this.#places.leaderOf(id),
      voters:
        isLeader && config.votersOutgoing.length === 0
          ? config.voters.filter(
              (node) =>
                connected.has(node) &&
                !peersFull.has(node) &&
                this.#nodeContext.outOfService.kindOf(node, id) === null &&
                !this.#nodeContext.outOfService.lacksRegionState(node) &&
                !disks.isSlow(node) &&
                !this.connectivity.isWorseConnected(node),
            )
          : [],
    }));
    const next = nextLeaderTransfer(options.node, groups);
    if (next !== null) this.#replicas[next.partition]?.transferLeadership(next.to);
  }
}

/**
 * Chooses a partition for `node` to transfer, and the voter that leads the fewest partitions as the target. Returns
 * null if no transfer would improve the balance.
 */
export function nextLeaderTransfer(
  node: NodeId,
  groups: readonly LedGroup[],
): { readonly partition: PartitionId; readonly to: NodeId } | null {
  const ledCount = (one: NodeId): number => groups.filter(({ leader }) => leader === one).length;
  const own = ledCount(node);
  const choices = groups.flatMap(({ partition, leader, voters }) =>
    leader === node ? voters.map((to) => ({ partition, to, count: ledCount(to) })) : [],
  );
  const [best] = choices.filter(({ count }) => count + 2 <= own).sort((a, b) => a.count - b.count);
  return best === undefined ? null : { partition: best.partition, to: best.to };
}
