import type { RegionId, ReplicaId } from '@skerry/base';
import { covers } from '../../state/regions/region-record.ts';
import type { RegionLiveness } from '../../node/traffic/region-liveness.ts';
import type { Now } from '../../node/core-api.ts';
import type { Heartbeat } from '../frames/link-message.ts';

/** A region's latest heartbeat, which arrived at `atMs`. */
export interface ReceivedHeartbeat {
  readonly heartbeat: Heartbeat;
  readonly positions: ReadonlyMap<ReplicaId, number>;
  atMs: number;
}

/** The latest heartbeat that this node has received from each other region, for one partition. */
export class RegionHeartbeats {
  readonly #byRegion: Map<RegionId, ReceivedHeartbeat> = new Map();
  /** By origin, the reported log lengths and when each was first reported. They measure the replication lag. */
  readonly #lagMarks: Map<ReplicaId, { head: number; sinceMs: number }[]> = new Map();
  /** The highest reported position in each log. Null after a position has fallen, until it is needed again. */
  #heads: Map<ReplicaId, number> | null = null;
  readonly #nodeContext: { readonly now: Now; readonly liveness: RegionLiveness };

  constructor(nodeContext: { readonly now: Now; readonly liveness: RegionLiveness }) {
    this.#nodeContext = nodeContext;
  }

  record(from: RegionId, heartbeat: Heartbeat): ReceivedHeartbeat {
    const { now } = this.#nodeContext;
    const known = this.#byRegion.get(from);
    if (known?.heartbeat === heartbeat) return Object.assign(known, { atMs: now.monoMs });
    const positions = new Map(heartbeat.positions.map(({ origin, applied }) => [origin, applied] as const));
    const received = { heartbeat, positions, atMs: now.monoMs };
    this.#byRegion.set(from, received);
    if (known !== undefined && !covers(positions, known.positions)) this.#heads = null;
    for (const { origin, applied } of heartbeat.positions) {
      if (applied > (this.#heads?.get(origin) ?? 0)) this.#heads?.set(origin, applied);
      const marks = this.#lagMarks.get(origin) ?? [];
      this.#lagMarks.set(origin, marks);
      if (applied <= (marks.at(-1)?.head ?? 0)) continue;
      marks.push({ head: applied, sinceMs: now.monoMs });
      if (marks.length > 64) marks.splice(1, 1);
    }
    return received;
  }

  of(region: RegionId): ReceivedHeartbeat | null {
    return this.#byRegion.get(region) ?? null;
  }

  forget(region: RegionId): void {
    if (this.#byRegion.delete(region)) this.#heads = null;
  }

  lastReceivedMs(region: RegionId): number {
    return this.#byRegion.get(region)?.atMs ?? Number.NEGATIVE_INFINITY;
  }

  /** True if the region's heartbeat is recent enough to describe its present state. */
  isFresh(region: RegionId): boolean {
    const { now, liveness } = this.#nodeContext;
    return now.monoMs - this.lastReceivedMs(region) <= liveness.silenceMs(region);
  }

  /** True if the region's heartbeat is fresh, or the next one waits behind data that keeps arriving. */
  isUp(region: RegionId): boolean {
    const latest = this.#byRegion.get(region);
    return latest !== undefined && this.#nodeContext.liveness.isAlive(region, latest.atMs);
  }

  /** Every origin (region log) that any region has reported. */
  origins(): { origin: ReplicaId; region: RegionId }[] {
    const found: Map<ReplicaId, RegionId> = new Map();
    for (const { heartbeat } of this.#byRegion.values())
      for (const { origin, region } of heartbeat.positions) found.set(origin, region);
    return Array.from(found, ([origin, region]) => ({ origin, region }));
  }

  /** The length of an origin's log: the highest position that any region has reported. */
  head(origin: ReplicaId): number {
    if (this.#heads === null) {
      const heads = (this.#heads = new Map<ReplicaId, number>());
      for (const { positions } of this.#byRegion.values())
        for (const [log, applied] of positions) if (applied > (heads.get(log) ?? 0)) heads.set(log, applied);
    }
    return this.#heads.get(origin) ?? 0;
  }

  /** The regions that are up and have applied entry `sequence`, most advanced first. */
  regionsWith(origin: ReplicaId, sequence: number): RegionId[] {
    const candidates = [...this.#byRegion].filter(
      ([region, { positions }]) => this.isUp(region) && (positions.get(origin) ?? 0) >= sequence,
    );
    return candidates
      .sort(([, a], [, b]) => (b.positions.get(origin) ?? 0) - (a.positions.get(origin) ?? 0))
      .map(([region]) => region);
  }

  /** The time in milliseconds since this node learned of the oldest entry of the log after `applied`. */
  lagMs(origin: ReplicaId, applied: number): number {
    const marks = this.#lagMarks.get(origin);
    if (marks === undefined) return 0;
    while (marks.length > 0 && (marks[0] as { head: number }).head <= applied) marks.shift();
    const oldest = marks[0];
    return oldest === undefined ? 0 : this.#nodeContext.now.monoMs - oldest.sinceMs;
  }
}
