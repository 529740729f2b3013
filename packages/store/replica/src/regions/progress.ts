import type { RegionStatus } from '@skerry/api';
import type { PartitionId, RegionId } from '@skerry/base';
import type { Places } from '../placement/places.ts';
import type { ProgressMessage, RegionProgress } from '../messages/progress-message.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { LinkedReplica } from './region-links.ts';

type Report = Extract<ProgressMessage, { kind: 'progress' }>;

const reportEveryMs = 250;
/** Older reports are ignored as stale. */
const reportAgeMsMax = 3_000;

/**
 * Replication progress over all partitions. A node reads the partitions that it hosts itself. Leaders report the other partitions,
 * and the leader of partition 0 reports the clock offsets.
 */
export class ReplicationProgress {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly LinkedReplica[];
  readonly #places: Places;
  readonly #reports: Map<PartitionId, Report & { readonly atMs: number }> = new Map();
  #lastReportMs = Number.NEGATIVE_INFINITY;

  constructor(
    nodeContext: NodeContext,
    { replicas, places }: { readonly replicas: readonly LinkedReplica[]; readonly places: Places },
  ) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
    this.#places = places;
  }

  tick(): void {
    const { now, connected } = this.#nodeContext;
    if (now.monoMs - this.#lastReportMs < reportEveryMs || connected.size === 0) return;
    this.#lastReportMs = now.monoMs;
    for (const { id, isLeader, links, state } of this.#replicas) {
      if (!isLeader || state.header.regions.size === 0 || (id !== 0 && this.#places.table === null)) continue;
      const regions = Array.from(state.header.regions.values(), (record) => links.outbound.progress(record));
      const report = { kind: 'progress', partition: id, isCaughtUp: links.catchUp.isDone, regions } as const;
      for (const peer of connected) this.#nodeContext.send(peer, report);
    }
  }

  receive(partition: PartitionId, report: Report): void {
    this.#reports.set(partition, { ...report, atMs: this.#nodeContext.now.monoMs });
  }

  /** True if every partition has the cluster's data; see `CatchUp`. */
  isCaughtUp(): boolean {
    return this.#existingReplicas().every(({ id, links }) =>
      !this.#places.isHosted(id) ? this.#reports.get(id)?.isCaughtUp === true : links.catchUp.isDone,
    );
  }

  unconfirmed(region: RegionId): NonNullable<RegionStatus['unconfirmed']> {
    let writes: number | null = 0;
    let oldestMs: number | null = 0;
    for (const replica of this.#existingReplicas()) {
      const part = !this.#places.isHosted(replica.id)
        ? this.#reportedProgress(replica.id, region)
        : localProgress(replica, region);
      writes = writes === null || part === null || part.writes === null ? null : writes + part.writes;
      oldestMs =
        oldestMs === null || part === null || part.oldestMs === null ? null : Math.max(oldestMs, part.oldestMs);
    }
    return { writes, oldestMs };
  }

  clockOffsetMs(region: RegionId): number | null {
    const [first] = this.#replicas as [LinkedReplica];
    return (
      (first.isLeader ? localProgress(first, region) : this.#reportedProgress(first.id, region))?.clockOffsetMs ?? null
    );
  }

  #existingReplicas(): LinkedReplica[] {
    return this.#replicas.filter(({ id }) => this.#nodeContext.slices.has(id));
  }

  #reportedProgress(partition: PartitionId, region: RegionId): RegionProgress | null {
    const report = this.#reports.get(partition);
    const progress = report?.regions.find((one) => one.region === region);
    if (report === undefined || progress === undefined) return null;
    const ageMs = Math.round(this.#nodeContext.now.monoMs - report.atMs);
    if (ageMs > reportAgeMsMax) return null;
    const { writes, oldestMs } = progress;
    return writes === 0 || oldestMs === null ? progress : { ...progress, oldestMs: oldestMs + ageMs };
  }
}

function localProgress({ state, links }: LinkedReplica, region: RegionId): RegionProgress | null {
  const record = state.header.regions.get(region);
  return record === undefined ? null : links.outbound.progress(record);
}
