import { randomFloat, type RegionId } from '@skerry/base';
import type { Host } from '../host.ts';
import type { LinkOptions } from '../connection/link.ts';
import { probe, type Probed } from '../connection/probe.ts';
import type { RegionDistance } from './ranking.ts';

export interface RegionProberOptions {
  readonly link: LinkOptions;
  /** The mean interval between probes of a region. */
  readonly probeEveryMs: number;
  /** The mean interval between probes of a region that the client would prefer to the current one. */
  readonly returnProbeEveryMs: number;
}

export interface RegionProberListener {
  readonly urlsOf: (region: RegionId) => readonly string[];
  /** True while a dispatcher dials the region. A probe would then be a second dial of its addresses. */
  readonly isBeingDialed: (region: RegionId) => boolean;
  /** Called when a probe of a region has succeeded, or has failed at all its endpoints. */
  readonly onChange: () => void;
  readonly onProbed: (url: string, probed: Probed) => void;
}

/**
 * Each probe yields one round-trip sample. A region's distance is the minimum of this many samples, so a brief delay
 * has no effect.
 */
const samplesMax = 5;
/** The delay before the first probe. It is short, but keeps the probes from competing with the first connection. */
const firstProbeMs = 1_000;

interface Known {
  samples: number[];
  /**
   * Since when every probe has reached a node that knows a leader for every partition. It is null if the last probe did
   * not.
   */
  healthySinceMs: number | null;
  dueMs: number;
  /** The index of the next endpoint to probe. */
  next: number;
  /** Cancels the probe that the prober is waiting for. */
  cancel: (() => void) | null;
  /** Cancels the probes that a paused or busy node has yet to serve, by endpoint. Such an endpoint is not dialed again. */
  readonly slow: Map<string, () => void>;
}

/** Periodically measures the round-trip time and health of each region. Each probe opens one short-lived connection. */
export class RegionProber {
  readonly #host: Host;
  readonly #options: RegionProberOptions;
  readonly #listener: RegionProberListener;
  readonly #known = new Map<RegionId, Known>();

  constructor(host: Host, options: RegionProberOptions, listener: RegionProberListener) {
    this.#host = host;
    this.#options = options;
    this.#listener = listener;
  }

  /** Sets the regions to probe, and discards the measurements of all others. */
  setRegions(regions: readonly RegionId[]): void {
    for (const [region, known] of this.#known) {
      if (regions.includes(region)) continue;
      cancelProbes(known);
      this.#known.delete(region);
    }
    for (const region of regions) {
      if (!this.#known.has(region))
        this.#known.set(region, {
          samples: [],
          healthySinceMs: null,
          dueMs: this.#host.nowMs() + this.#jittered(firstProbeMs),
          next: 0,
          cancel: null,
          slow: new Map(),
        });
    }
  }

  distance(region: RegionId): RegionDistance {
    const samples = this.#known.get(region)?.samples ?? [];
    return { region, roundTripMs: samples.length === 0 ? null : Math.min(...samples) };
  }

  /** Returns for how many milliseconds the region has been healthy, or 0 if it is not healthy. */
  healthyForMs(region: RegionId): number {
    const sinceMs = this.#known.get(region)?.healthySinceMs ?? null;
    return sinceMs === null ? 0 : this.#host.nowMs() - sinceMs;
  }

  /** Marks the region as unhealthy, because it was found to be down or the client failed to return to it. */
  disappoint(region: RegionId): void {
    const known = this.#known.get(region);
    if (known !== undefined) known.healthySinceMs = null;
  }

  /** Records a round-trip sample for the region. */
  note(region: RegionId, roundTripMs: number): void {
    const known = this.#known.get(region);
    if (known !== undefined) known.samples = [...known.samples.slice(1 - samplesMax), roundTripMs];
  }

  /**
   * Starts the probes that are due. `measure` pings the current region over its existing connection, and `better` lists
   * the regions that the client would prefer to it. Returns when to call this method again.
   */
  tick({
    current,
    better,
    measure,
  }: {
    readonly current: RegionId;
    readonly better: readonly RegionId[];
    readonly measure: () => void;
  }): number {
    // With only one region there is no failover, so no measurements are needed.
    if (this.#known.size < 2) return Number.POSITIVE_INFINITY;
    const nowMs = this.#host.nowMs();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [region, known] of this.#known) {
      const isBetter = better.includes(region);
      if (isBetter) known.dueMs = Math.min(known.dueMs, nowMs + 1.5 * this.#options.returnProbeEveryMs);
      if (known.cancel === null && nowMs >= known.dueMs) {
        known.dueMs = nowMs + this.#jittered(isBetter ? this.#options.returnProbeEveryMs : this.#options.probeEveryMs);
        if (region === current) measure();
        else if (!this.#listener.isBeingDialed(region))
          this.#probe(region, known, this.#listener.urlsOf(region).length);
      }
      // A running probe needs no timer, because it calls `onChange` when it ends.
      if (known.cancel === null) nextMs = Math.min(nextMs, Math.max(known.dueMs, nowMs + 1));
    }
    return nextMs;
  }

  close(): void {
    for (const known of this.#known.values()) cancelProbes(known);
    this.#known.clear();
  }

  /** Probes the region's endpoints in order until one responds. `left` is the number of attempts that remain. */
  #probe(region: RegionId, known: Known, left: number): void {
    const urls = this.#listener.urlsOf(region);
    const url = urls[known.next++ % urls.length];
    if (url === undefined || left <= 0) {
      known.healthySinceMs = null;
      this.#listener.onChange();
      return;
    }
    if (known.slow.has(url)) return this.#probe(region, known, left - 1);
    const onSlow = (): void => {
      if (known.slow.has(url)) return;
      known.slow.set(url, cancel);
      known.cancel = null;
      this.#probe(region, known, left - 1);
    };
    const cancel = probe({ host: this.#host, url, options: this.#options.link, onSlow }, (probed) => {
      // A late response is no evidence that the region is healthy.
      if (known.slow.delete(url)) return;
      known.cancel = null;
      if (probed !== null) this.#listener.onProbed(url, probed);
      if (this.#known.get(region) !== known) return;
      if (probed?.welcome.region === region) this.#probed(region, known, probed);
      else this.#probe(region, known, left - 1);
    });
    known.cancel = cancel;
  }

  #probed(region: RegionId, known: Known, { welcome, roundTripMs }: Probed): void {
    this.note(region, roundTripMs);
    const isWell = welcome.leaders.every((leader) => leader !== null);
    known.healthySinceMs = isWell ? (known.healthySinceMs ?? this.#host.nowMs()) : null;
    this.#listener.onChange();
  }

  /** Returns a random time between 0.5 and 1.5 times the interval, so that clients do not all probe together. */
  #jittered(everyMs: number): number {
    return everyMs * (0.5 + randomFloat(this.#host.random));
  }
}

function cancelProbes({ cancel, slow }: Known): void {
  cancel?.();
  for (const cancelSlow of slow.values()) cancelSlow();
}
