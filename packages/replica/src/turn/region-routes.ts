import { compareText, type RegionId } from '@skerry/base';
import type { Now, ReplicaOptions, ReplicaTiming } from './replica-api.ts';

/** A region that has sent no heartbeat for this long, directly or through others, is down. */
export const regionDownAfterMs = 3_000;

/** Paths are computed again after this time, because the reports behind them expire. */
const pathsValidMs = 50;
const direct: readonly RegionId[] = [];

/** The interval of beats without news. It is short enough to keep voter records and announcements current too. */
export function idleBeatMs({ linkHeartbeatMs, linkRetryMs }: ReplicaTiming): number {
  return Math.min(2 * linkHeartbeatMs, linkRetryMs, regionDownAfterMs / 3);
}

/** A link is broken after three missed beats. By default, the detour then works before the region counts as down. */
export function linkSilenceMs(timing: ReplicaTiming): number {
  return Math.max(1_000, 3 * idleBeatMs(timing));
}

interface NeighborReport {
  readonly list: readonly RegionId[];
  readonly neighbors: ReadonlySet<RegionId>;
  /** The neighbors that do not hear the reporting region. */
  readonly oneWay: readonly RegionId[] | undefined;
  atMs: number;
}

/**
 * Finds paths to the regions that this node cannot reach directly (I27). This is link-state routing: each region's beats
 * name its *neighbors*, whose beats it receives directly. A link works unless one of its ends reports otherwise.
 *
 * Beats follow these paths too, so a region learns the cluster one hop at a time. No region passes on a report that it has
 * stored, so the links of a lost region expire everywhere.
 */
export class RegionRoutes {
  readonly #turn: { readonly now: Now; readonly options: ReplicaOptions };
  /** When each region's latest beat came over its direct link. */
  readonly #heardMs: Map<RegionId, number> = new Map();
  /** The regions to which this node has lost its connection. Their beats may still arrive through other nodes. */
  readonly #disconnected: Set<RegionId> = new Set();
  readonly #reports: Map<RegionId, NeighborReport> = new Map();
  #paths: { readonly relays: ReadonlyMap<RegionId, readonly RegionId[]>; readonly atMs: number } | null = null;

  constructor(turn: { readonly now: Now; readonly options: ReplicaOptions }) {
    this.#turn = turn;
  }

  recordDirectBeat(region: RegionId): void {
    if (!this.#isNeighbor(region)) this.#paths = null;
    this.#heardMs.set(region, this.#turn.now.monoMs);
  }

  recordNeighbors(region: RegionId, list: readonly RegionId[], oneWay?: readonly RegionId[]): void {
    const { monoMs } = this.#turn.now;
    const known = this.#reports.get(region);
    if (known?.list === list && known.oneWay === oneWay) return void (known.atMs = monoMs);
    this.#reports.set(region, { list, neighbors: new Set(list), oneWay, atMs: monoMs });
    this.#paths = null;
  }

  setConnected(region: RegionId, isConnected: boolean): void {
    if (isConnected) this.#disconnected.delete(region);
    else this.#disconnected.add(region);
    this.#paths = null;
  }

  /** This region's neighbors, sorted by name. */
  neighbors(): RegionId[] {
    return [...this.#heardMs.keys()].filter((region) => this.#isNeighbor(region)).sort(compareText);
  }

  /**
   * This region's links, for its beats. It names the one-way links itself, because the report of their other end may have no
   * path yet: two regions would then send their beats into such links forever, and never learn better.
   */
  report(): { readonly neighbors: readonly RegionId[]; readonly oneWay: readonly RegionId[] } {
    const neighbors = this.neighbors();
    return { neighbors, oneWay: neighbors.filter((region) => !this.#hearsUs(region)) };
  }

  /** The regions between this one and `region`, nearest first. It is empty if the direct link works, or no path is known. */
  relaysTo(region: RegionId): readonly RegionId[] {
    if (this.#isNeighbor(region) && this.#hearsUs(region)) return direct;
    const { monoMs } = this.#turn.now;
    if (this.#paths === null || monoMs - this.#paths.atMs > pathsValidMs)
      this.#paths = { relays: this.#shortestPaths(), atMs: monoMs };
    return this.#paths.relays.get(region) ?? direct;
  }

  /** A breadth-first search. */
  #shortestPaths(): Map<RegionId, readonly RegionId[]> {
    const own = this.#turn.options.region;
    const relays: Map<RegionId, readonly RegionId[]> = new Map();
    for (const region of this.neighbors()) if (this.#hearsUs(region)) relays.set(region, direct);
    // The iteration includes the regions that it adds.
    for (const [relay, before] of relays) {
      const { list = [], oneWay = [] } = this.#currentReport(relay) ?? {};
      for (const region of list)
        if (region !== own && !relays.has(region) && !oneWay.includes(region) && this.#confirms(region, relay))
          relays.set(region, [...before, relay]);
    }
    return relays;
  }

  #isNeighbor(region: RegionId): boolean {
    const { now, options } = this.#turn;
    const silentMs = now.monoMs - (this.#heardMs.get(region) ?? Number.NEGATIVE_INFINITY);
    return silentMs <= linkSilenceMs(options.timing) && !this.#disconnected.has(region);
  }

  /**
   * True if `region` currently reports that it hears this one. Its beats alone do not show that: after a restart, this node cannot
   * read them until its acknowledgement has reached their sender, and that may need a relay.
   */
  #hearsUs(region: RegionId): boolean {
    return this.#currentReport(region)?.neighbors.has(this.#turn.options.region) === true;
  }

  /** False if `region` currently reports that it does not hear `other`. */
  #confirms(region: RegionId, other: RegionId): boolean {
    return this.#currentReport(region)?.neighbors.has(other) ?? true;
  }

  #currentReport(region: RegionId): NeighborReport | null {
    const report = this.#reports.get(region);
    return report !== undefined && this.#turn.now.monoMs - report.atMs <= regionDownAfterMs ? report : null;
  }
}
