import type { NodeId } from '@skerry/base';
import type { Now } from '../core-api.ts';
import { ClockSamples, medianOf, sampleOf, type TimeResponse } from './clock-samples.ts';
import { RegionClocks, type RegionClockContext } from './region-clocks.ts';
import { SteadyClock, type ClockJump } from './steady-clock.ts';

/** The parts of `NodeContext` that `Clocks` uses. */
export type ClockContext = RegionClockContext & {
  readonly options: { readonly timing: { readonly maxClockSkewMs: number } };
  readonly send: (to: NodeId, message: ClockMessage) => void;
};

export type ClockMessage =
  | { readonly kind: 'clockAsk'; readonly sentMs: number }
  | { readonly kind: 'clock'; readonly sentMs: number; readonly wallMs: number };

const probeEveryMs = 1_000;
/** While requests wait for the clocks. */
const listeningProbeEveryMs = 100;
const quietProbeEveryMs = 5_000;

/**
 * Estimates the wall clocks of the region's other nodes. If a
 * node's clock differs from the median of at least three clocks by more than `maxClockSkewMs`, the node takes its
 * timestamps from the median. This limits how far in the future one faulty clock can put a timestamp, on a leader or on
 * a node that accepts quorum-less writes. With fewer than three known clocks, a node trusts its own.
 *
 * The median is no help if all clocks of a region jump together, so each node contributes its {@link SteadyClock}.
 * Nor does it help if they all start wrong, so {@link RegionClocks} checks the result against the other regions.
 */
export class Clocks {
  readonly regions: RegionClocks;
  readonly #nodeContext: ClockContext;
  readonly #samples: ClockSamples<NodeId> = new ClockSamples();
  readonly #steady: SteadyClock = new SteadyClock();
  #probedMs = Number.NEGATIVE_INFINITY;
  /**
   * The cached median for one clock reading, as an offset from the monotonic clock. Null if the samples have changed.
   */
  #cachedMedian: { readonly now: Now; readonly middleMs: number } | null = null;

  constructor(nodeContext: ClockContext) {
    this.#nodeContext = nodeContext;
    this.regions = new RegionClocks(nodeContext, () => this.regionMs() - nodeContext.now.monoMs);
  }

  /** This node's wall clock minus the median. With fewer than three known clocks, it is the size of an ignored jump, or 0. */
  offsetMs(): number {
    const { now } = this.#nodeContext;
    return now.wallMs - now.monoMs - this.#median();
  }

  /** True if this node's clock differs from the median by more than `maxClockSkewMs`. */
  get isSkewed(): boolean {
    return Math.abs(this.offsetMs()) > this.#nodeContext.options.timing.maxClockSkewMs;
  }

  /** The time by which the node sets and checks deadlines. */
  wallMs(): number {
    const { outvotingMs } = this.regions;
    return outvotingMs === null ? this.regionMs() : this.#nodeContext.now.monoMs + outvotingMs;
  }

  /** The time for timestamps. It is earlier than {@link wallMs} while that is in doubt. */
  stampMs(): number {
    const limitMs = this.#nodeContext.now.monoMs + (this.regions.stampLimitMs ?? Number.POSITIVE_INFINITY);
    return Math.max(0, Math.floor(Math.min(this.wallMs(), limitMs)));
  }

  /** The clock of this region alone. Other regions get this one, because regions that repeated their median could never leave it. */
  regionMs(): number {
    const { now } = this.#nodeContext;
    return this.isSkewed ? now.monoMs + this.#median() : now.wallMs;
  }

  /** The forward jump of this node's clock that it does not follow yet, or null. */
  get jump(): ClockJump | null {
    this.#steadyMs();
    return this.#steady.jumpAt(this.#nodeContext.now.monoMs);
  }

  /** Takes the time that another region has just reported, which can confirm a jump of this node's clock. */
  onRegionTime(wallMs: number): void {
    const { now, options } = this.#nodeContext;
    this.#steady.confirm(wallMs - now.monoMs, options.timing.clockJumpMsMax);
    this.#cachedMedian = null;
  }

  /** With `mayPause`, probes are rare while the clocks agree, because each wakes two nodes. */
  tick({ mayPause }: { readonly mayPause: boolean }): void {
    const { now, connected, options } = this.#nodeContext;
    this.#steadyMs();
    if (now.monoMs - this.#probedMs < (this.regions.isListening ? listeningProbeEveryMs : probeEveryMs)) return;
    const isSettled = !this.isSkewed && this.jump === null && !this.regions.isUnsettled;
    if (mayPause && isSettled && now.monoMs - this.#probedMs < quietProbeEveryMs) return;
    this.#probedMs = now.monoMs;
    this.#steady.confirm(this.#median(), options.timing.clockJumpMsMax);
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'clockAsk', sentMs: Math.floor(now.monoMs) });
    this.#samples.forgetOld(now.monoMs);
    this.#cachedMedian = null;
    this.regions.probe();
  }

  onRequest(from: NodeId, sentMs: number): void {
    this.#nodeContext.send(from, { kind: 'clock', sentMs, wallMs: Math.max(0, Math.floor(this.#steadyMs())) });
  }

  onResponse(from: NodeId, response: TimeResponse): void {
    const sample = sampleOf(response, this.#nodeContext.now.monoMs);
    if (sample !== null) this.#samples.record(from, sample);
    this.#cachedMedian = null;
  }

  #steadyMs(): number {
    return this.#steady.read(this.#nodeContext.now, this.#nodeContext.options.timing.clockJumpMsMax);
  }

  /** Computes the median once per clock reading, so that all writes of a turn share it. */
  #median(): number {
    const { now } = this.#nodeContext;
    if (this.#cachedMedian?.now !== now) this.#cachedMedian = { now, middleMs: this.#medianAt(now) };
    return this.#cachedMedian.middleMs;
  }

  #medianAt(now: Now): number {
    return medianOf(this.#steadyMs() - now.monoMs, this.#samples.offsets());
  }
}
