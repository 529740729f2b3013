import { RoundTripEstimate, type RegionId } from '@skerry/base';
import { idleBeatMs, linkSilenceMs, regionDownAfterMs } from './region-timing.ts';
import type { Now, CoreOptions } from '../core-api.ts';

/** By neighbor, the allowance of a region's direct link to it (see `RoundTripEstimate`). Fast links are omitted. */
export type SlowLinks = Map<RegionId, number>;

/** A smaller allowance lengthens no default timeout, and is not reported. */
const allowanceMsMin = 1_000;
/** A smaller relative change of an allowance is not reported, so that jitter creates no traffic. */
const allowanceTolerance = 0.25;
/** A report lists all slow links, so the next one waits this long for each of them. Its cost per second is then constant. */
const reportPauseMsPerLink = 250;
/** A region counts as congested for this long after its last data. */
export const congestedMs = 1_000;

/**
 * Tells slow regions from dead ones (I29). It lengthens the timeouts of a region by the measured delay of the links on the path
 * to it, and counts data as a sign of life while the region's beats wait behind that data.
 */
export class RegionLiveness {
  readonly #nodeContext: { readonly now: Now; readonly options: CoreOptions };
  /** Only the leader of partition 0 measures. Its followers learn the same delays from the beats of the other end. */
  readonly #measured: Map<RegionId, { readonly estimate: RoundTripEstimate; atMs: number }> = new Map();
  /** The slow links that each region, including this one, has measured. A change replaces the inner map. */
  readonly #slowLinks: Map<RegionId, SlowLinks> = new Map();
  /** The relays of each indirect region. They outlast the path, because its links may only be slow. */
  readonly #relays: Map<RegionId, readonly RegionId[]> = new Map();
  /** When data last excused the missing beats of each region. */
  readonly #dataMs: Map<RegionId, number> = new Map();
  #report: { readonly links: SlowLinks; readonly untilMs: number } | null = null;

  constructor(nodeContext: { readonly now: Now; readonly options: CoreOptions }) {
    this.#nodeContext = nodeContext;
    this.clearMeasurements();
  }

  /** The region has responded, over the direct link, to a beat that left at `sentMs`. */
  recordRoundTrip(region: RegionId, sentMs: number): void {
    const { now, options } = this.#nodeContext;
    const measured = this.#measured.get(region) ?? { estimate: new RoundTripEstimate(), atMs: -Infinity };
    // Beats that waited together for the end of one stall are one sample.
    if (sentMs < measured.atMs) return;
    this.#measured.set(region, measured);
    measured.atMs = now.monoMs;
    measured.estimate.record(Math.max(0, now.monoMs - sentMs));
    const allowanceMs = Math.round(measured.estimate.allowanceMs);
    const knownMs = this.#ownSlowLinks.get(region);
    const isSettled =
      knownMs === undefined
        ? allowanceMs < allowanceMsMin
        : Math.abs(allowanceMs - knownMs) <= allowanceTolerance * knownMs;
    if (isSettled) return;
    const links = new Map(this.#ownSlowLinks).set(region, allowanceMs);
    if (allowanceMs < allowanceMsMin) links.delete(region);
    this.#slowLinks.set(options.region, links);
    // With the reported allowance, other nodes could take so slow a region for dead.
    if (allowanceMs > Math.max(regionDownAfterMs, 2 * (this.#report?.links.get(region) ?? 0))) this.#report = null;
  }

  clearMeasurements(): void {
    this.#measured.clear();
    this.#report = null;
    this.#slowLinks.set(this.#nodeContext.options.region, new Map());
  }

  /**
   * This region's slow links, for its beats. Among dozens of links, one has nearly always changed. If every beat
   * therefore carried the whole list, that work on busy nodes would make the round trips vary even more.
   */
  report(): SlowLinks {
    const { monoMs } = this.#nodeContext.now;
    const links = this.#ownSlowLinks;
    if (this.#report === null || (this.#report.links !== links && monoMs >= this.#report.untilMs))
      this.#report = { links, untilMs: monoMs + links.size * reportPauseMsPerLink };
    return this.#report.links;
  }

  get #ownSlowLinks(): SlowLinks {
    return this.#slowLinks.get(this.#nodeContext.options.region) as SlowLinks;
  }

  recordSlowLinks(region: RegionId, links: SlowLinks | undefined): void {
    if (links === undefined) this.#slowLinks.delete(region);
    else this.#slowLinks.set(region, links);
  }

  recordRelays(region: RegionId, relays: readonly RegionId[]): void {
    if (relays.length === 0) this.#relays.delete(region);
    else this.#relays.set(region, relays);
  }

  /** The relays of the last known path to the region, which may be broken by now. */
  lastRelaysTo(region: RegionId): readonly RegionId[] {
    return this.#relays.get(region) ?? [];
  }

  recordData(region: RegionId): void {
    this.#dataMs.set(region, this.#nodeContext.now.monoMs);
  }

  /** True while data arrives on the path from the region, and its beats wait behind that data. */
  isCongested(region: RegionId): boolean {
    return this.#nodeContext.now.monoMs - (this.#dataMs.get(region) ?? -Infinity) <= congestedMs;
  }

  /** How much later than expected a message from the region may arrive. It is 0 if all links on its path are fast. */
  allowanceMs(region: RegionId): number {
    let [near, sumMs] = [this.#nodeContext.options.region, 0];
    for (const relay of this.#relays.get(region) ?? []) {
      sumMs += this.#allowanceBetween(near, relay);
      near = relay;
    }
    return sumMs + this.#allowanceBetween(near, region);
  }

  /** The time after which a request to the region is repeated: `linkRetryMs`, plus about three round trips on a slow path. */
  retryMs(region: RegionId): number {
    return this.#nodeContext.options.timing.linkRetryMs + this.allowanceMs(region) / 4;
  }

  /** The time without a beat after which the region's beats are missing. `minMs` applies to a fast path. */
  silenceMs(region: RegionId, minMs: number = regionDownAfterMs): number {
    const allowanceMs = this.allowanceMs(region);
    return allowanceMs === 0 ? minMs : Math.max(minMs, idleBeatMs(this.#nodeContext.options.timing) + allowanceMs);
  }

  /** The time without a beat after which the direct link to the region is broken. */
  directSilenceMs(region: RegionId): number {
    const { region: own, timing } = this.#nodeContext.options;
    return Math.max(linkSilenceMs(timing), idleBeatMs(timing) + this.#allowanceBetween(own, region));
  }

  /** True if a region whose last beat arrived at `beatMs` counts as up. */
  isAlive(region: RegionId, beatMs: number, minMs: number = regionDownAfterMs): boolean {
    const heardMs = Math.max(beatMs, this.#dataMs.get(region) ?? -Infinity);
    const silentMs = this.#nodeContext.now.monoMs - heardMs;
    return silentMs <= minMs || silentMs <= this.silenceMs(region, minMs);
  }

  #allowanceBetween(one: RegionId, other: RegionId): number {
    return Math.max(this.#slowLinks.get(one)?.get(other) ?? 0, this.#slowLinks.get(other)?.get(one) ?? 0);
  }
}
