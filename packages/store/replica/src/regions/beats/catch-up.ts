import type { RegionId, ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { BeatItems } from '../frames/beat-message.ts';
import type { ReceivedHeartbeat, RegionHeartbeats } from './region-heartbeats.ts';

/** The positions that a region first reported in its current log and state. Under load, its latest ones may never be reached. */
interface Target {
  readonly origin: ReplicaId;
  readonly isSynchronized: boolean;
  readonly positions: ReadonlyMap<ReplicaId, number>;
}

/** Decides whether one replica of a region that started empty or from a backup has the cluster's data (I40). */
export class CatchUp {
  readonly #replica: ReplicaContext;
  readonly #heartbeats: RegionHeartbeats;
  readonly #targets: Map<RegionId, Target> = new Map();

  constructor(replica: ReplicaContext, heartbeats: RegionHeartbeats) {
    this.#replica = replica;
    this.#heartbeats = heartbeats;
  }

  /** A region of 0.8 does not report whether it is synchronized, and counts as such. */
  record(from: RegionId, { heartbeat, positions }: ReceivedHeartbeat, { isSynchronized = true }: BeatItems): void {
    const known = this.#targets.get(from);
    if (known?.origin === heartbeat.origin && known.isSynchronized === isSynchronized) return;
    this.#targets.set(from, { origin: heartbeat.origin, isSynchronized, positions });
  }

  /**
   * True if the replica has caught up with a synchronized region, or with all regions, as in a new cluster. An evicted region is
   * one of them, because it may be the only one with data.
   */
  get isDone(): boolean {
    const { nodeContext, regionState } = this.#replica;
    const others = regionState.otherRegions({ withEvicted: true });
    if (others.some((region) => this.#reachedTarget(region)?.isSynchronized === true)) return true;
    const isKnown = (region: RegionId): boolean => region === nodeContext.options.region || others.includes(region);
    // A region may name a further one, which this region has not recorded yet.
    const namesOnlyKnown = (region: RegionId): boolean =>
      nodeContext.regionVersions.of(region)?.roster?.regions.every(isKnown) === true;
    return (
      others.length > 0 &&
      others.every((region) => this.#heartbeats.isUp(region) && this.hasReached(region) && namesOnlyKnown(region))
    );
  }

  /** True if the replica has all that the region had when this node first heard it. */
  hasReached(region: RegionId): boolean {
    return this.#reachedTarget(region) !== null;
  }

  #reachedTarget(region: RegionId): Target | null {
    const target = this.#targets.get(region);
    if (target === undefined || target.origin !== this.#heartbeats.of(region)?.heartbeat.origin) return null;
    const { regions } = this.#replica.state;
    return [...target.positions].every(([origin, last]) => regions.applied(origin) >= last) ? target : null;
  }
}
