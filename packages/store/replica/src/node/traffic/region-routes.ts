import { compareText, type RegionId } from '@skerry/base';
import { congestedMs, type RegionLiveness } from './region-liveness.ts';
import type { Now, CoreOptions } from '../core-api.ts';

/** Paths are computed again after this time, because the reports behind them expire. */
const pathsValidMs = 50;
const direct: readonly RegionId[] = [];

/** The parts of `NodeContext` that `RegionRoutes` uses. */
interface RoutesContext {
  readonly now: Now;
  readonly options: CoreOptions;
  readonly liveness: RegionLiveness;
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
  readonly #nodeContext: RoutesContext;
  /** When each region's latest beat came over its direct link. */
  readonly #heardMs: Map<RegionId, number> = new Map();
  /** When this region last received data from each region whose beats were overdue. */
  readonly #dataMs: Map<RegionId, number> = new Map();
  /** The regions to which this node has lost its connection. Their beats may still arrive through other nodes. */
  readonly #disconnected: Set<RegionId> = new Set();
  readonly #reports: Map<RegionId, NeighborReport> = new Map();
  #paths: { readonly relays: ReadonlyMap<RegionId, readonly RegionId[]>; readonly atMs: number } | null = null;

  constructor(nodeContext: RoutesContext) {
    this.#nodeContext = nodeContext;
  }

  recordDirectBeat(region: RegionId): void {
    if (!this.#isNeighbor(region)) this.#paths = null;
    this.#heardMs.set(region, this.#nodeContext.now.monoMs);
  }

  recordNeighbors(region: RegionId, list: readonly RegionId[], oneWay?: readonly RegionId[]): void {
    const { monoMs } = this.#nodeContext.now;
    const known = this.#reports.get(region);
    // A region that was down has no known path.
    if (this.#currentReport(region) === null) this.#nodeContext.liveness.recordRelays(region, direct);
    if (known?.list === list && known.oneWay === oneWay) return void (known.atMs = monoMs);
    this.#reports.set(region, { list, neighbors: new Set(list), oneWay, atMs: monoMs });
    this.#paths = null;
  }

  /** Data of the region has arrived ahead of its overdue beats. It shows that the region, and a working link to it, still work. */
  recordData(region: RegionId): void {
    const { monoMs } = this.#nodeContext.now;
    if (this.#isNeighbor(region) || this.#hasLinkResumed(region)) this.recordDirectBeat(region);
    this.#dataMs.set(region, monoMs);
    this.#excuse(region);
  }

  /**
   * True if data keeps arriving from a former neighbor to which no other path leads. After a stall, its beats can wait
   * behind that data for seconds, and the regions that depend on this link would have no path meanwhile (I29).
   */
  #hasLinkResumed(region: RegionId): boolean {
    const isSustained = this.#nodeContext.now.monoMs - (this.#dataMs.get(region) ?? -Infinity) <= congestedMs;
    return isSustained && this.#heardMs.has(region) && this.lastRelaysTo(region).length === 0;
  }

  /** `relay` reports that it receives data from these neighbors, ahead of their beats. */
  recordCongested(relay: RegionId, neighbors: readonly RegionId[]): void {
    for (const region of neighbors) if (this.relaysTo(region).at(-1) === relay) this.#excuse(region);
  }

  /** The beats of the regions behind `sender` wait in the same queue as its own. */
  #excuse(sender: RegionId): void {
    const { liveness } = this.#nodeContext;
    liveness.recordData(sender);
    for (const region of this.#reports.keys())
      if (this.#currentReport(region) !== null && this.relaysTo(region).includes(sender)) liveness.recordData(region);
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
  report(): Readonly<Record<'neighbors' | 'oneWay' | 'congested', readonly RegionId[]>> {
    const { monoMs } = this.#nodeContext.now;
    const neighbors = this.neighbors();
    return {
      neighbors,
      oneWay: neighbors.filter((region) => !this.#hearsUs(region)),
      congested: neighbors.filter((region) => monoMs - (this.#dataMs.get(region) ?? -Infinity) <= congestedMs),
    };
  }

  /** The regions between this one and `region`, nearest first. It is empty if the direct link works, or no path is known. */
  relaysTo(region: RegionId): readonly RegionId[] {
    const relays = this.#isNeighbor(region) && this.#hearsUs(region) ? direct : this.#currentPaths().get(region);
    if (relays !== undefined) this.#nodeContext.liveness.recordRelays(region, relays);
    return relays ?? direct;
  }

  /** Like {@link relaysTo}, but a region that has lost its last path keeps that path. It has not regained its direct link. */
  lastRelaysTo(region: RegionId): readonly RegionId[] {
    this.relaysTo(region);
    return this.#nodeContext.liveness.lastRelaysTo(region);
  }

  #currentPaths(): ReadonlyMap<RegionId, readonly RegionId[]> {
    const { monoMs } = this.#nodeContext.now;
    if (this.#paths === null || monoMs - this.#paths.atMs > pathsValidMs)
      this.#paths = { relays: this.#shortestPaths(), atMs: monoMs };
    return this.#paths.relays;
  }

  /** A breadth-first search. */
  #shortestPaths(): Map<RegionId, readonly RegionId[]> {
    const own = this.#nodeContext.options.region;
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
    const { now, liveness } = this.#nodeContext;
    const silentMs = now.monoMs - (this.#heardMs.get(region) ?? Number.NEGATIVE_INFINITY);
    return silentMs <= liveness.directSilenceMs(region) && !this.#disconnected.has(region);
  }

  /**
   * True if `region` currently reports that it hears this one. Its beats alone do not show that: after a restart, this node cannot
   * read them until its acknowledgement has reached their sender, and that may need a relay.
   */
  #hearsUs(region: RegionId): boolean {
    return this.#currentReport(region)?.neighbors.has(this.#nodeContext.options.region) === true;
  }

  /** False if `region` currently reports that it does not hear `other`. */
  #confirms(region: RegionId, other: RegionId): boolean {
    return this.#currentReport(region)?.neighbors.has(other) ?? true;
  }

  #currentReport(region: RegionId): NeighborReport | null {
    const report = this.#reports.get(region);
    return report !== undefined && this.#nodeContext.liveness.isAlive(region, report.atMs) ? report : null;
  }
}
