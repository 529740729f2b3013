import { stateOf, type RegionState } from '../fleet/region-state.ts';
import type { World } from '../world.ts';

/** The untested keys and instances that the checker has found at a promotion. */
export interface TrueGaps {
  readonly keys: readonly string[];
  /** The affected instances that have registered under a longer prefix. */
  readonly nested: readonly string[];
}

/**
 * One call to the delivery package. It records the true state of the region at the start of each listing, which is the
 * most that the call could know.
 */
export class Command {
  readonly world: World;
  readonly isForced: boolean;
  /**
   * The command's next advance needs health checks after this time: its own start, the start of its stage, or the end
   * of its gate.
   */
  freshMs: number;
  /** Set when the command sends an unforced promotion. */
  gaps: TrueGaps | null = null;
  readonly #listings: { readonly start: string; readonly state: RegionState }[] = [];

  constructor(world: World, { isForced = false }: { readonly isForced?: boolean } = {}) {
    this.world = world;
    this.isForced = isForced;
    this.freshMs = world.queue.nowMs;
  }

  /** Captures the region's state. Call it before the command lists the records whose keys begin with `start`. */
  lists(start: string): void {
    this.#listings.push({ start, state: stateOf(this.world) });
  }

  /**
   * Returns the states before each listing that included the key, oldest first. If listings of several prefixes did,
   * only the longest prefix counts.
   */
  statesFor(key: string): RegionState[] {
    const including = this.#listings.filter(({ start }) => key.startsWith(start));
    const length = Math.max(...including.map(({ start }) => start.length));
    return including.filter(({ start }) => start.length === length).map(({ state }) => state);
  }

  /**
   * Returns the record that the command's last listing of the key must have found, unless the record changed meanwhile.
   */
  knew(key: string): string | undefined {
    return this.statesFor(key).at(-1)?.get(key);
  }
}
