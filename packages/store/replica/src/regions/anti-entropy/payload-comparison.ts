import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { ReceivedHeartbeat } from '../beats/region-heartbeats.ts';

/** As for digests, a single mismatch does not count. */
const mismatchesMin = 2;

/**
 * Finds writes that have different bytes in two regions (I36). Digests identify the writes and not their bytes, so equal
 * digests with different payload hashes show exactly that. It is only an alert, because no region can tell which is right.
 */
export class PayloadComparison {
  readonly #replica: ReplicaContext;
  /** How many comparisons in a row have failed for each region. */
  readonly #mismatchCounts: Map<RegionId, number> = new Map();

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  get differingRegions(): RegionId[] {
    const { header, regions } = this.#replica.state;
    return [...this.#mismatchCounts]
      .filter(([region, count]) => count >= mismatchesMin && header.regions.has(region) && !regions.isEvicted(region))
      .map(([region]) => region);
  }

  /** `payloads` is undefined if the region has not finished its first scrub. */
  compare(from: RegionId, { heartbeat: { digest }, positions }: ReceivedHeartbeat, payloads: number | undefined): void {
    const { state, nodeContext, outOfService } = this.#replica;
    const own = state.values.records.sums.payloads;
    // A replica that is out of service does not speak for its region.
    if (own === payloads || outOfService !== null) return void this.#mismatchCounts.delete(from);
    const { root } = state.values.digests;
    if (own === undefined || payloads === undefined || root.high !== digest.high || root.low !== digest.low) return;
    if (!state.regions.isAt(positions)) return;
    const count = (this.#mismatchCounts.get(from) ?? 0) + 1;
    this.#mismatchCounts.set(from, count);
    if (count === mismatchesMin) nodeContext.counters.mismatches++;
  }
}
