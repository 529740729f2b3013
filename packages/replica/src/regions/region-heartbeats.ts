import type { RegionId, ReplicaId } from '@skerry/base';
import type { Now } from '../turn/replica-api.ts';
import type { LinkMessage } from './link-message.ts';

type Heartbeat = Extract<LinkMessage, { kind: 'heartbeat' }>;

/** A region's latest heartbeat, which arrived at `atMs`. */
interface ReceivedHeartbeat {
  readonly heartbeat: Heartbeat;
  readonly positions: ReadonlyMap<ReplicaId, number>;
  readonly atMs: number;
  /** The positions in the first heartbeat of the region's current log. Under load, the latest positions may never be reached. */
  readonly firstPositions: ReadonlyMap<ReplicaId, number>;
}

/** A region that has sent no heartbeat for this long is not used as a source. */
const freshMs = 3_000;

/** The latest heartbeat that this node has received from each other region, for one partition. */
export class RegionHeartbeats {
  readonly #byRegion: Map<RegionId, ReceivedHeartbeat> = new Map();
  /** By origin, the reported log lengths and when each was first reported. They measure the replication lag. */
  readonly #lagMarks: Map<ReplicaId, { head: number; sinceMs: number }[]> = new Map();
  readonly #turn: { readonly now: Now };

  constructor(turn: { readonly now: Now }) {
    this.#turn = turn;
  }

  record(from: RegionId, heartbeat: Heartbeat): void {
    const { now } = this.#turn;
    const known = this.#byRegion.get(from);
    const positions = new Map(heartbeat.positions.map(({ origin, applied }) => [origin, applied] as const));
    this.#byRegion.set(from, {
      heartbeat,
      positions,
      atMs: now.monoMs,
      firstPositions: known?.heartbeat.origin === heartbeat.origin ? known.firstPositions : positions,
    });
    for (const { origin, applied } of heartbeat.positions) {
      const marks = this.#lagMarks.get(origin) ?? [];
      this.#lagMarks.set(origin, marks);
      if (applied <= (marks.at(-1)?.head ?? 0)) continue;
      marks.push({ head: applied, sinceMs: now.monoMs });
      if (marks.length > 64) marks.splice(1, 1);
    }
  }

  of(region: RegionId): ReceivedHeartbeat | null {
    return this.#byRegion.get(region) ?? null;
  }

  forget(region: RegionId): void {
    this.#byRegion.delete(region);
  }

  lastReceivedMs(region: RegionId): number {
    return this.#byRegion.get(region)?.atMs ?? Number.NEGATIVE_INFINITY;
  }

  isFresh(region: RegionId): boolean {
    return this.#turn.now.monoMs - this.lastReceivedMs(region) <= freshMs;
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
    let head = 0;
    for (const { positions } of this.#byRegion.values()) head = Math.max(head, positions.get(origin) ?? 0);
    return head;
  }

  /** The regions with a recent heartbeat that have applied entry `sequence`, most advanced first. */
  regionsWith(origin: ReplicaId, sequence: number): RegionId[] {
    const candidates = [...this.#byRegion].filter(
      ([region, { positions }]) => this.isFresh(region) && (positions.get(origin) ?? 0) >= sequence,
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
    return oldest === undefined ? 0 : this.#turn.now.monoMs - oldest.sinceMs;
  }
}
