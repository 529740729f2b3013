import type { RegionId } from '@skerry/base';
import type { LogBatch } from '../ports/link.ts';
import type { LinkEffects } from './replica-api.ts';
import { CongestionWindow } from './congestion-window.ts';

type Collected = { readonly [Name in keyof LinkEffects]: LinkEffects[Name][number][] };

/** Collects a turn's effects for the link to other regions: frames, log batches and subscriptions. */
export class LinkOutbox {
  #effects: Collected | null = null;
  /** One congestion window per region, because all partitions of a node share the connection to it. */
  readonly #windows: Map<RegionId, CongestionWindow> = new Map();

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

  send(region: RegionId, frame: Uint8Array): void {
    this.#collected.frames.push({ region, frame });
  }

  publish(batch: LogBatch): void {
    this.#collected.batches.push(batch);
  }

  subscribe(subscription: LinkEffects['subscriptions'][number]): void {
    this.#collected.subscriptions.push(subscription);
  }

  /** Returns and clears the collected effects, or null if there are none. */
  take(): LinkEffects | null {
    const effects = this.#effects;
    this.#effects = null;
    return effects;
  }

  get #collected(): Collected {
    return (this.#effects ??= { frames: [], batches: [], subscriptions: [] });
  }
}
