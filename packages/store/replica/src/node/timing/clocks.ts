import type { NodeId } from '@skerry/base';
import type { Now } from '../core-api.ts';
import { SteadyClock, type ClockJump } from './steady-clock.ts';

/** The parts of `NodeContext` that `Clocks` uses. */
export interface ClockContext {
  readonly options: { readonly timing: { readonly maxClockSkewMs: number; readonly clockJumpMsMax: number } };
  readonly now: Now;
  readonly connected: Iterable<NodeId>;
  readonly send: (to: NodeId, message: ClockMessage) => void;
}

type ClockMessage =
  | { readonly kind: 'clockAsk'; readonly sentMs: number }
  | { readonly kind: 'clock'; readonly sentMs: number; readonly wallMs: number };

interface Sample {
  /** The peer's wall clock minus this node's monotonic clock. */
  readonly wallOffsetMs: number;
  readonly roundTripMs: number;
  readonly atMs: number;
}

const probeEveryMs = 1_000;
const quietProbeEveryMs = 5_000;
/**
 * A sample with a shorter round trip is preferred for `bestForMs`, which is also the longest round trip accepted. Any
 * sample expires after `forgetAfterMs`.
 */
const bestForMs = 10_000;
const forgetAfterMs = 3_600_000;

/**
 * Estimates the wall clocks of the region's other nodes, assuming a delay of half the round trip (Cristian 1989). If a
 * node's clock differs from the median of at least three clocks by more than `maxClockSkewMs`, the node takes its
 * timestamps from the median. This limits how far in the future one faulty clock can put a timestamp, on a leader or on
 * a node that accepts quorum-less writes. With fewer than three known clocks, a node trusts its own.
 *
 * The median is no help if all clocks of a region jump together, so each node contributes its {@link SteadyClock}.
 */
export class Clocks {
  readonly #nodeContext: ClockContext;
  readonly #samples: Map<NodeId, Sample> = new Map();
  readonly #steady: SteadyClock = new SteadyClock();
  #probedMs = Number.NEGATIVE_INFINITY;
  /**
   * The cached median for one clock reading, as an offset from the monotonic clock. Null if the samples have changed.
   */
  #cachedMedian: { readonly now: Now; readonly middleMs: number } | null = null;

  constructor(nodeContext: ClockContext) {
    this.#nodeContext = nodeContext;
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

  /** The wall-clock time to use for timestamps. */
  wallMs(): number {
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
    if (now.monoMs - this.#probedMs < probeEveryMs) return;
    if (mayPause && now.monoMs - this.#probedMs < quietProbeEveryMs && !this.isSkewed && this.jump === null) return;
    this.#probedMs = now.monoMs;
    this.#steady.confirm(this.#median(), options.timing.clockJumpMsMax);
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'clockAsk', sentMs: Math.floor(now.monoMs) });
    for (const [peer, { atMs }] of this.#samples) if (now.monoMs - atMs > forgetAfterMs) this.#samples.delete(peer);
    this.#cachedMedian = null;
  }

  onRequest(from: NodeId, sentMs: number): void {
    this.#nodeContext.send(from, { kind: 'clock', sentMs, wallMs: Math.max(0, Math.floor(this.#steadyMs())) });
  }

  onResponse(from: NodeId, { sentMs, wallMs }: { readonly sentMs: number; readonly wallMs: number }): void {
    const { monoMs } = this.#nodeContext.now;
    const roundTripMs = monoMs - sentMs;
    // Ignore a response to a request from before this process restarted, or one with an invented `sentMs`.
    if (roundTripMs < 0 || roundTripMs > bestForMs) return;
    const sample = { wallOffsetMs: wallMs + roundTripMs / 2 - monoMs, roundTripMs, atMs: monoMs };
    const known = this.#samples.get(from);
    const driftMs = known === undefined ? 0 : Math.abs(known.wallOffsetMs - sample.wallOffsetMs);
    // A slow response is less precise than an earlier fast one, so use it only if that one is old or the clock has
    // clearly moved.
    const isBetter =
      known === undefined ||
      roundTripMs <= known.roundTripMs ||
      monoMs - known.atMs > bestForMs ||
      driftMs > roundTripMs;
    if (isBetter) this.#samples.set(from, sample);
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
    const own = this.#steadyMs() - now.monoMs;
    const all = [own, ...Array.from(this.#samples.values(), ({ wallOffsetMs }) => wallOffsetMs)].sort((a, b) => a - b);
    if (all.length < 3) return own;
    const low = all[Math.ceil(all.length / 2) - 1] as number;
    const high = all[Math.floor(all.length / 2)] as number;
    // With an even number of clocks, choose the middle value that is closer to this node's clock.
    return Math.abs(low - own) <= Math.abs(high - own) ? low : high;
  }
}
