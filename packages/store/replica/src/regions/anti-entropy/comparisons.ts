import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { covers, type Positions } from '../../state/regions/region-record.ts';
import { withoutRetired } from '../../state/regions/retired-logs.ts';
import type { Comparison } from './exchange.ts';
import type { AntiEntropy } from './anti-entropy.ts';

/**
 * Schedules the leader's comparisons with the regions in `header.uncompared`, which may have discarded writes that this
 * region kept. Equal digests complete a comparison, but digests can be compared only at equal positions, which regions
 * under load never have. The leader then compares the keys.
 */
export class Comparisons {
  readonly #replica: ReplicaContext;
  readonly #antiEntropy: AntiEntropy;
  readonly #planned: Map<RegionId, Comparison & { readonly sinceMs: number }> = new Map();
  /** For each region, the value of `header.ahead.index` when its digest was last equal. */
  readonly #equalAt: Map<RegionId, number> = new Map();

  constructor(replica: ReplicaContext, antiEntropy: AntiEntropy) {
    this.#replica = replica;
    this.#antiEntropy = antiEntropy;
  }

  clear(): void {
    this.#planned.clear();
    this.#equalAt.clear();
  }

  /** Handles a heartbeat with the same positions and the same digest as this region. */
  onEqualDigest(region: RegionId): void {
    const index = this.#replica.state.header.uncompared?.get(region);
    if (index !== undefined) this.#replica.proposals.proposeOwn({ kind: 'compared', region, index });
    this.#planned.delete(region);
    this.#recordShared(region);
  }

  /**
   * The positions of merged values are never reached if their region was lost during the merge. Once all other regions
   * have those values too, sessions need not wait for the positions.
   */
  #recordShared(region: RegionId): void {
    const { state, proposals } = this.#replica;
    const index = state.header.ahead?.index;
    if (index === undefined) return;
    this.#equalAt.set(region, index);
    if (state.regions.activeRegions().every((other) => this.#equalAt.get(other.region) === index))
      proposals.proposeOwn({ kind: 'aheadShared', index });
  }

  /**
   * Handles a heartbeat with different positions. The comparison starts once that region has applied the writes behind
   * this region's values.
   */
  onPositions(region: RegionId, positions: Positions): void {
    const { state, nodeContext } = this.#replica;
    const index = state.header.uncompared?.get(region);
    const planned = this.#planned.get(region);
    if (index === undefined) return void this.#planned.delete(region);
    if (planned === undefined)
      return void this.#planned.set(region, {
        index,
        positions: state.regions.positions(),
        sinceMs: nodeContext.now.monoMs,
      });
    // Equal digests are much cheaper, so they get a chance first.
    if (nodeContext.now.monoMs - planned.sinceMs < nodeContext.options.timing.linkRetryMs) return;
    if (
      covers(positions, withoutRetired(state.header, planned.positions)) &&
      this.#antiEntropy.beginComparison(region, planned)
    )
      this.#planned.delete(region);
  }
}
