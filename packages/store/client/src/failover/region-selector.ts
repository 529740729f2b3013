import type { RegionId } from '@skerry/base';
import { Absence, lookEveryMs, witnessMs } from './failure-detector.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { Host } from '../host.ts';
import type { LinkEnd } from '../connection/link.ts';
import { rankRegions } from './ranking.ts';
import type { RegionProber } from './region-prober.ts';

export interface RegionSelectorOptions {
  readonly openTimeoutMs: number;
  /**
   * While the current region is unresponsive, the client connects to one more standby region after each such interval.
   */
  readonly standbyMs: number;
  /**
   * A region counts as down if all its nodes refuse connections for this long, or are silent for three times as long.
   */
  readonly regionGoneMs: number;
  /** The client returns to its home region once that region has been healthy for this long. */
  readonly returnAfterMs: number;
}

/** The selector's access to the known regions and their dispatchers ("lanes"), and its callbacks for a failover. */
export interface Surroundings {
  readonly regions: () => readonly RegionId[];
  readonly urlsOf: (region: RegionId | null) => readonly string[];
  readonly lanes: () => Iterable<Dispatcher>;
  readonly laneOf: (region: RegionId) => Dispatcher;
  /**
   * Called after the current region has changed. `lost` is true if the client has given up on the previous region,
   * `from`.
   */
  readonly onMove: (from: Dispatcher, lost: boolean) => void;
  /** Called when a region that the client has left goes down while it is still finishing calls for this client. */
  readonly onGone: (lane: Dispatcher) => void;
}

/** The number of round trips added to `regionGoneMs`, which gives a distant region more time. */
const goneRoundTrips = 4;
/**
 * After this many times `regionGoneMs`, the client accepts a failover region even if some of its partitions have no
 * leader.
 */
const leaderlessTimes = 4;

/**
 * Selects the region that serves the client's calls. The client fails over only when its home region is down, and
 * returns when that region is healthy again. Latency only determines which region it uses in the meantime.
 *
 * A region that responds but has no quorum does not count as down. Local reads and quorum-less writes still work there,
 * and blocking calls are expected to wait.
 */
export class RegionSelector {
  readonly #host: Host;
  readonly #options: RegionSelectorOptions;
  readonly #prober: RegionProber;
  readonly #around: Surroundings;
  #current: Dispatcher;
  #home: RegionId | null = null;
  /** The dispatcher of the recovered home region while the client reconnects to it, and when that attempt began. */
  #target: { readonly lane: Dispatcher; readonly sinceMs: number } | null = null;
  /** The regions in use that are unresponsive, each with the time when that began and its failure detector. */
  readonly #troubles = new Map<Dispatcher, { readonly sinceMs: number; readonly absence: Absence }>();
  /** When the other regions were last pinged to check that the client's own network works. */
  #askedMs: number = Number.NEGATIVE_INFINITY;
  #cancelTimer: (() => void) | null = null;
  #planned = false;
  #closed = false;

  constructor(
    host: Host,
    options: RegionSelectorOptions,
    {
      prober,
      around,
      first,
    }: { readonly prober: RegionProber; readonly around: Surroundings; readonly first: Dispatcher },
  ) {
    this.#host = host;
    this.#options = options;
    this.#prober = prober;
    this.#around = around;
    this.#current = first;
  }

  /** The dispatcher of the region that currently serves the calls. */
  get current(): Dispatcher {
    return this.#current;
  }

  /** The home region, or null until it has been chosen. */
  get home(): RegionId | null {
    return this.#home;
  }

  /** Returns the regions in order of preference: the home region first, then by distance. */
  ranked(): RegionId[] {
    return rankRegions(
      this.#around.regions().map((region) => this.#prober.distance(region)),
      this.#home,
    );
  }

  /**
   * Sets the home region and moves there. If no endpoint of it is known, the client stays in its current region until
   * one is announced.
   */
  settle(home: RegionId): void {
    this.#home = home;
    if (this.#current.region !== home && this.#around.urlsOf(home).length > 0)
      this.#move(this.#around.laneOf(home), false);
    this.decide();
  }

  /** Records how a dial of `url` failed while the client had no connection to the lane's region. */
  failed(lane: Dispatcher, url: string, end: LinkEnd): void {
    const absence = this.#troubles.get(lane)?.absence;
    absence?.failed(url, end);
    if (absence?.isOverdue === true) this.decide();
  }

  /**
   * Schedules one evaluation for the end of the event-loop iteration. By then the sockets have been read, which may
   * show that a region seemed silent only because this process was busy.
   */
  decide(): void {
    if (this.#planned || this.#closed || this.#home === null) return;
    this.#planned = true;
    this.#host.endOfTurn(() => {
      this.#planned = false;
      if (!this.#closed) this.#decide();
    });
  }

  close(): void {
    this.#closed = true;
    this.#cancelTimer?.();
  }

  #decide(): void {
    const nowMs = this.#host.nowMs();
    for (const lane of this.#around.lanes()) this.#examine(lane, nowMs);
    const trouble = this.#troubles.get(this.#current);
    const nextMs = trouble === undefined ? this.#stay(nowMs) : this.#escape(trouble.sinceMs, nowMs);
    const drainedMs = this.#giveUpDrained(nowMs);
    this.#wakeAt(Math.min(nextMs, drainedMs));
  }

  #examine(lane: Dispatcher, nowMs: number): void {
    if (!lane.isInTrouble || (lane !== this.#current && !lane.hasMovableCalls)) {
      this.#troubles.delete(lane);
      return;
    }
    let trouble = this.#troubles.get(lane);
    if (trouble === undefined) {
      trouble = { sinceMs: nowMs, absence: new Absence(nowMs, lane.heardMs) };
      this.#troubles.set(lane, trouble);
    }
    trouble.absence.look(nowMs, { heardMs: lane.heardMs, witnessHeardMs: this.#witnessHeardMs(lane, nowMs) });
    if (trouble.absence.expireRefusals(this.#goneMs(lane))) lane.redial();
  }

  /**
   * Returns when data last arrived from any other connected region. It also pings those regions regularly, to keep that
   * evidence fresh.
   */
  #witnessHeardMs(accused: Dispatcher, nowMs: number): number {
    const witnesses = [...this.#around.lanes()].filter((lane) => lane !== accused && lane.isUp);
    if (nowMs - this.#askedMs >= witnessMs / 4) {
      this.#askedMs = nowMs;
      for (const lane of witnesses) lane.measure(() => {});
    }
    return Math.max(Number.NEGATIVE_INFINITY, ...witnesses.map(({ heardMs }) => heardMs));
  }

  #isGone(lane: Dispatcher): boolean {
    if (lane.needsOtherRegion) return true;
    const { region, hasTriedAll } = lane;
    const goneMs = this.#goneMs(lane);
    return (
      this.#troubles.get(lane)?.absence.isGone({ urls: this.#around.urlsOf(region), hasTriedAll, goneMs }) === true
    );
  }

  /**
   * Gives up on a previous region that goes down while it is still finishing calls, by the same rule as for the current
   * region. Returns when to check again.
   */
  #giveUpDrained(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const lane of [...this.#troubles.keys()]) {
      if (lane === this.#current) continue;
      if (this.#current.isUp && this.#isGone(lane)) {
        this.#troubles.delete(lane);
        this.#around.onGone(lane);
      } else {
        nextMs = nowMs + lookEveryMs;
      }
    }
    return nextMs;
  }

  /**
   * Handles an unresponsive current region: connects to standby regions, and fails over once the current region counts
   * as down. Returns when to check again.
   */
  #escape(sinceMs: number, nowMs: number): number {
    this.#target = null;
    const others = this.ranked().filter((region) => region !== this.#current.region);
    if (others.length === 0) return Number.POSITIVE_INFINITY;
    const forMs = nowMs - sinceMs;
    const wakeCount = Math.min(others.length, Math.floor(forMs / this.#options.standbyMs));
    for (const region of others.slice(0, wakeCount)) this.#around.laneOf(region).wanted = true;
    if (this.#isGone(this.#current)) {
      const up = others
        .map((region) => this.#around.laneOf(region))
        .filter((lane) => lane.isUp && !lane.isInTrouble && !lane.isRemoved);
      const isLong = forMs >= leaderlessTimes * this.#goneMs(this.#current);
      const best = up.find(({ hasLeaders }) => hasLeaders) ?? (isLong ? up[0] : undefined);
      if (best !== undefined) {
        this.#move(best, true);
        return nowMs;
      }
    }
    return nowMs + lookEveryMs;
  }

  /**
   * Handles a responsive current region: after a failover, checks whether the home region has recovered. Returns when
   * to check again.
   */
  #stay(nowMs: number): number {
    const region = this.#current.region as RegionId;
    const home = this.#home as RegionId;
    const isAway = region !== home && this.#around.regions().includes(home);
    for (const other of this.#around.lanes())
      if (other !== this.#current && other !== this.#target?.lane) other.wanted = false;
    const nextMs = isAway ? this.#return(home, nowMs) : Number.POSITIVE_INFINITY;
    const measure = (): void => {
      this.#current.measure((roundTripMs) => {
        this.#prober.note(region, roundTripMs);
      });
    };
    return Math.min(nextMs, this.#prober.tick({ current: region, better: isAway ? [home] : [], measure }));
  }

  #return(home: RegionId, nowMs: number): number {
    const { returnAfterMs, openTimeoutMs } = this.#options;
    if (this.#prober.healthyForMs(home) < returnAfterMs) {
      this.#target = null;
      return Number.POSITIVE_INFINITY;
    }
    this.#target ??= { lane: this.#around.laneOf(home), sinceMs: nowMs };
    const { lane, sinceMs } = this.#target;
    lane.wanted = true;
    if (lane.hasLeaders) {
      this.#move(lane, false);
      return nowMs;
    }
    if (nowMs < sinceMs + openTimeoutMs) return sinceMs + openTimeoutMs;
    this.#prober.disappoint(home);
    this.#target = null;
    return Number.POSITIVE_INFINITY;
  }

  #goneMs(lane: Dispatcher): number {
    const roundTripMs = lane.region === null ? null : this.#prober.distance(lane.region).roundTripMs;
    return this.#options.regionGoneMs + goneRoundTrips * (roundTripMs ?? 0);
  }

  #move(lane: Dispatcher, lost: boolean): void {
    const from = this.#current;
    this.#current = lane;
    this.#target = null;
    lane.wanted = true;
    from.wanted = false;
    if (lost && from.region !== null) this.#prober.disappoint(from.region);
    this.#around.onMove(from, lost);
  }

  #wakeAt(atMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (this.#closed || atMs === Number.POSITIVE_INFINITY) return;
    this.#cancelTimer = this.#host.setTimer(Math.max(0, atMs - this.#host.nowMs()), () => {
      this.#cancelTimer = null;
      this.decide();
    });
  }
}
