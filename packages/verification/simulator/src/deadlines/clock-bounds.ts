import type { RegionClock, TimeRange } from '@skerry/checkers';
import { startWallMs } from '@skerry/testing/internal';
import type { World } from '../world.ts';

const lookEveryMs = 100;
/** A leader lowers its partition's committed time only if that is further ahead of its clock than this. */
const toleratedLeadMs = 1_000;
/** The error of a node's estimate of its peers' clocks, by which it may correct its own. */
const estimateErrorMs = 100;

/**
 * Bounds the times by which a region may decide, from its machines' clocks. The bounds include earlier errors, because
 * those live on in the committed time, and in the nodes' estimates of each other's clocks.
 */
export class ClockBounds implements RegionClock {
  isSteady = true;
  readonly #world: World;
  readonly #slackMs: number;
  #behindMs = 0;
  #aheadMs = 0;
  /** How far ahead the region may have been in each period of true time. */
  readonly #periods: { readonly fromMs: number; readonly toMs: number; readonly aheadMs: number }[] = [];

  constructor(world: World) {
    this.#world = world;
    // A node reads its clock once for each turn of its event loop.
    this.#slackMs = world.plan.turnMsMax + (world.machines.size < 3 ? 1 : estimateErrorMs);
    const lookAgain = (): void => {
      this.#look();
      world.queue.after(lookEveryMs, lookAgain);
    };
    lookAgain();
  }

  /** The bounds for a call that began at the true time `fromMs`, and ends now. */
  since(fromMs: number): TimeRange {
    this.#look();
    return {
      earliestMs: Math.floor(startWallMs + fromMs - this.#behindMs - this.#slackMs),
      latestMs: Math.ceil(startWallMs + this.#world.queue.nowMs + this.#aheadMs + this.#slackMs),
    };
  }

  reachedAtMs(wallMs: number): number {
    for (const { fromMs, toMs, aheadMs } of this.#periods) {
      const atMs = wallMs - startWallMs - aheadMs - this.#slackMs;
      if (atMs <= toMs) return Math.max(fromMs, atMs);
    }
    return Infinity;
  }

  /** Forgets the earlier errors. Call it when the clocks have been right for a while, and no call is open. */
  forgetErrors(): void {
    this.#look();
    this.#behindMs = 0;
    this.#aheadMs = Math.min(this.#aheadMs, toleratedLeadMs);
  }

  #look(): void {
    for (const { clock } of this.#world.machines.values()) {
      const { min, max } = clock.takeErrorRangeMs();
      this.#behindMs = Math.max(this.#behindMs, -min);
      this.#aheadMs = Math.max(this.#aheadMs, max);
    }
    this.isSteady &&= this.#behindMs + this.#aheadMs + 2 * this.#slackMs <= toleratedLeadMs;
    const last = this.#periods.at(-1);
    const fromMs = last?.aheadMs === this.#aheadMs ? this.#periods.pop()?.fromMs : last?.toMs;
    this.#periods.push({ fromMs: fromMs ?? 0, toMs: this.#world.queue.nowMs, aheadMs: this.#aheadMs });
  }
}
