import type { RegionId } from '@skerry/base';
import type { LogBatch } from '../../ports/link.ts';
import { encodeParcels, type Parcel } from '../../messages/parcel.ts';
import type { RegionRoutes } from './region-routes.ts';
import { idleBeatMs } from './region-timing.ts';
import type { LinkEffects, Now, CoreOptions } from '../core-api.ts';
import { ticksToMultiple } from '../timing/quiet-timing.ts';
import { CongestionWindow } from './congestion-window.ts';

type Collected = { readonly [Name in keyof LinkEffects]: LinkEffects[Name][number][] };

interface OutboxContext {
  readonly now: Now;
  readonly options: CoreOptions;
  readonly routes: RegionRoutes;
}

/** Parcels for one region share a frame up to this size. */
const parcelsBytesMax = 64 * 1_024;

/**
 * Collects a turn's effects for the link to other regions: frames, log batches and subscriptions. A frame for a region whose
 * direct link is broken becomes a parcel for the first region on its path.
 */
export class LinkOutbox {
  readonly #nodeContext: OutboxContext;
  #effects: Collected | null = null;
  /** This turn's parcels, by the region that gets them next. */
  readonly #parcels: Map<RegionId, Parcel[]> = new Map();
  /** Other regions' idle beats, which leave together at `#releaseMs`. A hub thus sends one frame to each spoke, not one per pair. */
  readonly #held: Parcel[] = [];
  #releaseMs = 0;
  /** One congestion window per region, because all partitions of a node share the connection to it. */
  readonly #windows: Map<RegionId, CongestionWindow> = new Map();

  constructor(nodeContext: OutboxContext) {
    this.#nodeContext = nodeContext;
  }

  windowOf(region: RegionId): CongestionWindow {
    const known = this.#windows.get(region);
    if (known !== undefined) return known;
    const window = new CongestionWindow();
    this.#windows.set(region, window);
    return window;
  }

  /** Discards the measurements for a region, because the next connection may take a different network path. */
  onRegionDown(region: RegionId): void {
    this.#windows.delete(region);
  }

  /** See {@link Parcel} for `mayWait`. */
  send(region: RegionId, frame: Uint8Array, mayWait = false): void {
    const relays = this.#nodeContext.routes.relaysTo(region);
    if (relays.length === 0) this.sendDirectly(region, frame);
    else this.#queue({ from: this.#nodeContext.options.region, path: [...relays, region], mayWait, frame });
  }

  sendDirectly(region: RegionId, frame: Uint8Array): void {
    this.#collected.frames.push({ region, frame });
  }

  /** Passes another region's parcel on to the first region of its path. */
  forward(parcel: Parcel): void {
    if (!parcel.mayWait) return this.#queue(parcel);
    const { now, options } = this.#nodeContext;
    const intervalMs = idleBeatMs(options.timing);
    if (this.#held.length === 0) this.#releaseMs = (Math.floor(now.monoMs / intervalMs) + 1) * intervalMs;
    // Copy the frame, because it is a view into a received one.
    this.#held.push({ ...parcel, mayWait: false, frame: parcel.frame.slice() });
  }

  /** The ticks until the held beats leave. */
  get ticksToRelease(): number {
    const { now, options } = this.#nodeContext;
    if (this.#held.length === 0) return Number.POSITIVE_INFINITY;
    return ticksToMultiple(idleBeatMs(options.timing), now.monoMs, options.timing.tickMs);
  }

  publish(batch: LogBatch): void {
    this.#collected.batches.push(batch);
  }

  subscribe(subscription: LinkEffects['subscriptions'][number]): void {
    this.#collected.subscriptions.push(subscription);
  }

  /** Returns and clears the collected effects, or null if there are none. With `isMuted`, nothing leaves the region. */
  take({ isMuted }: { readonly isMuted: boolean }): LinkEffects | null {
    if (this.#held.length > 0 && this.#nodeContext.now.monoMs >= this.#releaseMs)
      for (const parcel of this.#held.splice(0)) this.#queue(parcel);
    if (this.#parcels.size > 0) this.#sendParcels();
    const effects = this.#effects;
    this.#effects = null;
    return isMuted && effects !== null ? { ...effects, frames: [], batches: [] } : effects;
  }

  #queue({ path: [next, ...path], ...parcel }: Parcel): void {
    if (next === undefined) return;
    const parcels = this.#parcels.get(next) ?? [];
    this.#parcels.set(next, parcels);
    parcels.push({ ...parcel, path });
  }

  #sendParcels(): void {
    for (const [region, parcels] of this.#parcels) {
      let [first, bytes] = [0, 0];
      parcels.forEach(({ frame }, at) => {
        bytes += frame.length;
        const next = parcels[at + 1];
        if (next !== undefined && bytes + next.frame.length <= parcelsBytesMax) return;
        this.sendDirectly(region, encodeParcels(parcels.slice(first, at + 1)));
        [first, bytes] = [at + 1, 0];
      });
    }
    this.#parcels.clear();
  }

  get #collected(): Collected {
    return (this.#effects ??= { frames: [], batches: [], subscriptions: [] });
  }
}
