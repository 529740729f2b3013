import type { RegionId } from '@skerry/base';
import type { LogBatch } from '../ports/link.ts';
import type { LinkEffects } from './replica-api.ts';
import { Pace } from './pace.ts';

type Collected = { readonly [Name in keyof LinkEffects]: LinkEffects[Name][number][] };

/** What the parts of a replica want the link to do, collected during a turn. */
export class LinkOutbox {
  #effects: Collected | null = null;
  /** All partitions of a node share one line to each region. */
  readonly #paces: Map<RegionId, Pace> = new Map();

  pace(region: RegionId): Pace {
    const known = this.#paces.get(region);
    if (known !== undefined) return known;
    const pace = new Pace();
    this.#paces.set(region, pace);
    return pace;
  }

  /** The next connection may take another way. */
  regionGone(region: RegionId): void {
    this.#paces.delete(region);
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

  /** null: nothing. */
  take(): LinkEffects | null {
    const effects = this.#effects;
    this.#effects = null;
    return effects;
  }

  get #collected(): Collected {
    return (this.#effects ??= { frames: [], batches: [], subscriptions: [] });
  }
}
