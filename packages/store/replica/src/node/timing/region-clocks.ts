import { ByteReader, ByteWriter, type NodeId, type RegionId } from '@skerry/base';
import type { ClockNotice } from '../../messages/clock-notices.ts';
import { trustedTimeKey } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import type { Now } from '../core-api.ts';
import { bestForMs, ClockSamples, medianOf, sampleOf, type TimeResponse } from './clock-samples.ts';

/** The parts of `NodeContext` that `RegionClocks` uses. */
export interface RegionClockContext {
  readonly options: { readonly timing: { readonly clockJumpMsMax: number } };
  readonly now: Now;
  readonly store: StagedStore;
  readonly connected: Iterable<NodeId>;
  readonly send: (to: NodeId, message: ClockNotice) => void;
}

/** What the node knows from partition 0. Only its leader exchanges the beats that measure other regions' clocks. */
export interface RegionFacts {
  readonly hasOtherRegions: boolean;
  readonly hasLeader: boolean;
}

/** The result of comparing the clock `ownMs` with those of the other regions. */
interface Comparison {
  readonly ownMs: number;
  /** The median of all clocks if at least two of them agree on it, and otherwise null. */
  readonly agreedMs: number | null;
  readonly latestOtherMs: number;
}

const storeEveryMs = 3_600_000;
/** A clock that is further ahead of the trusted time needs a confirmation. */
const unconfirmedLeadMsMax = 30 * 24 * 3_600_000;
/** How long a node waits for the clocks of other regions, after its start and again once it has a leader. */
const listenMs = 3_000;
/** A node asks its peers once all its samples are older. */
const askAfterMs = 60_000;

/**
 * Keeps the wrong clock of a whole region away from the other regions (I40). docs/internals/expiry.md has the rules. It compares the
 * region's clock with the other regions' clocks, and with the *trusted time*: the last time that raised no doubt, advanced by the
 * monotonic clock.
 *
 * Unless they are named `wallMs`, all times are offsets: a wall clock minus this node's monotonic clock.
 */
export class RegionClocks {
  readonly #nodeContext: RegionClockContext;
  readonly #ownMs: () => number;
  readonly #samples: ClockSamples<RegionId> = new ClockSamples();
  /** Null if the samples have changed. */
  #comparison: Comparison | null = null;
  #hasOtherRegions = false;
  #trustedMs: number;
  /** True while the trusted time rests only on the clock of this node's first start. */
  #isAssumed: boolean;
  #storedWallMs: number | null;
  /** Set from a start with a surprising clock, until that is confirmed or the node has listened with a leader. */
  #start: { readonly listensUntilMs: number; readonly hasLeader: boolean } | null = null;

  /** `ownMs` returns the clock of this node's region. */
  constructor(nodeContext: RegionClockContext, ownMs: () => number) {
    const { now, store } = (this.#nodeContext = nodeContext);
    this.#ownMs = ownMs;
    const stored = store.get(trustedTimeKey);
    this.#storedWallMs = stored === undefined ? null : new ByteReader(stored).varint();
    this.#isAssumed = stored === undefined;
    this.#trustedMs = (this.#storedWallMs ?? now.wallMs) - now.monoMs;
    const leadMs = now.wallMs - now.monoMs - this.#trustedMs;
    if (leadMs < -this.#toleranceMs || leadMs > storeEveryMs + this.#toleranceMs)
      this.#start = { listensUntilMs: now.monoMs + listenMs, hasLeader: false };
  }

  /** The time of the other regions if they outvote this one, and otherwise null. */
  get outvotingMs(): number | null {
    const { agreedMs, ownMs } = this.#compare();
    return agreedMs === null || this.#agree(agreedMs, ownMs) ? null : agreedMs;
  }

  /** True while the node waits for the clocks of other regions. It then serves no request, and expires no value. */
  get isListening(): boolean {
    return this.#start !== null && this.#nodeContext.now.monoMs < this.#start.listensUntilMs && !this.#isConfirmed;
  }

  /** True while the clock is far ahead of the trusted time, and nobody has confirmed it. */
  get isInDoubt(): boolean {
    return this.#ownMs() - this.#trustedMs > Math.max(unconfirmedLeadMsMax, this.#toleranceMs) && !this.#isConfirmed;
  }

  /** The latest time that a new timestamp may have, or null if the clock needs no limit. */
  get stampLimitMs(): number | null {
    return this.isInDoubt || this.isListening ? this.#trustedMs : null;
  }

  /** True while this node should learn quickly what its peers know. */
  get isUnsettled(): boolean {
    return this.stampLimitMs !== null || this.outvotingMs !== null;
  }

  /** Call it when the node has opened, and in every tick. */
  update({ hasOtherRegions, hasLeader }: RegionFacts): void {
    const { monoMs } = this.#nodeContext.now;
    this.#hasOtherRegions = hasOtherRegions;
    if (this.#isConfirmed) return this.confirm();
    if (hasLeader && this.#start?.hasLeader === false) this.#start = { listensUntilMs: monoMs + listenMs, hasLeader };
    if (this.#start?.hasLeader === true && !this.isListening) this.#start = null;
    const ownMs = this.#ownMs();
    // One wrong clock cannot advance a time that two regions have reached.
    this.#trustedMs = Math.max(this.#trustedMs, Math.min(ownMs, this.#compare().latestOtherMs));
    // The trusted time does not follow a clock far back, because the correction would then look like an error.
    if (this.#start === null && !this.isInDoubt && ownMs >= this.#trustedMs - this.#toleranceMs)
      this.#trustedMs = ownMs;
    this.#storeIfDue();
  }

  /** Trusts the time that the node uses now. */
  confirm(): void {
    this.#trustedMs = this.outvotingMs ?? this.#ownMs();
    this.#isAssumed = false;
    this.#start = null;
    this.#storeIfDue();
  }

  /** Takes a round trip of beats. */
  record(region: RegionId, response: TimeResponse): void {
    const sample = sampleOf(response, this.#nodeContext.now.monoMs);
    if (sample !== null) this.#samples.record(region, sample);
    this.#comparison = null;
  }

  /** Asks the peers for their samples, unless this node has recent ones and no doubt. */
  probe(): void {
    const { now, connected } = this.#nodeContext;
    this.#samples.forgetOld(now.monoMs);
    this.#comparison = null;
    const isInformed = [...this.#samples.all.values()].some(({ atMs }) => now.monoMs - atMs < askAfterMs);
    if (!this.#hasOtherRegions || (isInformed && !this.isUnsettled)) return;
    for (const peer of connected)
      this.#nodeContext.send(peer, { kind: 'regionClocksAsk', sentMs: Math.floor(now.monoMs) });
  }

  receive(from: NodeId, notice: ClockNotice): void {
    const { monoMs } = this.#nodeContext.now;
    const { sentMs } = notice;
    if (notice.kind === 'regionClocksAsk') return this.#respond(from, sentMs);
    for (const { region, wallMs, ageMs } of notice.regions) {
      const sample = sampleOf({ sentMs, wallMs }, monoMs);
      // Counting the age from the request keeps peers from renewing each other's samples.
      if (sample !== null) this.#samples.record(region, { ...sample, atMs: sentMs - ageMs });
    }
    this.#comparison = null;
    const trusted = notice.trustedMs === null ? null : sampleOf({ sentMs, wallMs: notice.trustedMs }, monoMs);
    if (trusted === null) return;
    if (this.#agree(trusted.wallOffsetMs, this.#ownMs())) return this.confirm();
    // A new or rebuilt node shares the doubts of its region.
    if (this.#isAssumed) this.#trustedMs = trusted.wallOffsetMs;
    this.#isAssumed = false;
  }

  #respond(to: NodeId, sentMs: number): void {
    const { monoMs } = this.#nodeContext.now;
    const regions = Array.from(this.#samples.all, ([region, { wallOffsetMs, atMs }]) => ({
      region,
      wallMs: this.#wallMsOf(wallOffsetMs),
      ageMs: Math.ceil(monoMs - atMs),
    }));
    const trustedMs = this.#isAssumed ? null : this.#wallMsOf(this.#trustedMs);
    this.#nodeContext.send(to, { kind: 'regionClocks', sentMs, trustedMs, regions });
  }

  /** A cluster of one region has nobody to ask, and nobody to harm. */
  get #isConfirmed(): boolean {
    return !this.#hasOtherRegions || this.#compare().agreedMs !== null;
  }

  /** It is never below the error of a measurement. */
  get #toleranceMs(): number {
    return Math.max(this.#nodeContext.options.timing.clockJumpMsMax, bestForMs);
  }

  #agree(aMs: number, bMs: number): boolean {
    return Math.abs(aMs - bMs) <= this.#toleranceMs;
  }

  /** Every write needs the result, so it is kept until a clock moves noticeably. */
  #compare(): Comparison {
    const ownMs = this.#ownMs();
    if (this.#comparison !== null && Math.abs(this.#comparison.ownMs - ownMs) < 1_000) return this.#comparison;
    const others = this.#samples.offsets();
    const medianMs = medianOf(ownMs, others);
    const isAgreed = [ownMs, ...others].filter((ms) => this.#agree(ms, medianMs)).length >= 2;
    return (this.#comparison = { ownMs, agreedMs: isAgreed ? medianMs : null, latestOtherMs: Math.max(...others) });
  }

  #storeIfDue(): void {
    const wallMs = this.#wallMsOf(this.#trustedMs);
    if (this.#storedWallMs !== null && Math.abs(wallMs - this.#storedWallMs) < storeEveryMs) return;
    this.#storedWallMs = wallMs;
    this.#nodeContext.store.put(trustedTimeKey, new ByteWriter().varint(wallMs).finish());
  }

  #wallMsOf(offsetMs: number): number {
    return Math.max(0, Math.floor(this.#nodeContext.now.monoMs + offsetMs));
  }
}
