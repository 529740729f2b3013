import { InvalidArgumentError } from 'commander';

/** The minimum and maximum number of nodes in a region. */
export interface Bounds {
  readonly min: number;
  readonly max: number;
}

/** A node is added when the average load exceeds this. */
const busy = 0.7;
/**
 * A node is removed if the average load of the rest would stay below this. The gap to {@link busy} prevents flapping.
 */
const idle = 0.4;
/** The number of consecutive samples needed for a decision, because load comes in bursts. */
const busySamplesMin = 3;
const idleSamplesMin = 12;

/** Decides when to add or remove a node, from the nodes' loads (0 to 1). Call it at regular intervals. */
export class Scaler {
  readonly #bounds: Bounds;
  #busySamples = 0;
  #idleSamples = 0;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  /**
   * Returns the next action, or null for none. `loads` has one entry per node, and null for a node that did not
   * respond. Nothing changes while a node is unresponsive.
   */
  decide(loads: readonly (number | null)[]): 'add' | 'remove' | null {
    const known = loads.filter((load) => load !== null);
    const sum = known.reduce((all, load) => all + load, 0);
    const isKnown = known.length === loads.length && loads.length > 0;
    const isBusy = isKnown && loads.length < this.#bounds.max && sum / loads.length > busy;
    const isIdle = isKnown && loads.length > this.#bounds.min && sum / (loads.length - 1) < idle;
    this.#busySamples = isBusy ? this.#busySamples + 1 : 0;
    this.#idleSamples = isIdle ? this.#idleSamples + 1 : 0;
    if (this.#busySamples < busySamplesMin && this.#idleSamples < idleSamplesMin) return null;
    // Add a cooldown, because a change takes a while to affect the load.
    this.#busySamples = this.#idleSamples = -busySamplesMin;
    return isBusy ? 'add' : 'remove';
  }
}

/** Parses a range such as `3..7`. */
export function parseBounds(text: string): Bounds {
  const [, min, max] = /^([1-9])\.\.([1-9])$/.exec(text) ?? [];
  if (min === undefined || max === undefined || min > max)
    throw new InvalidArgumentError('It must be MIN..MAX nodes per region, from 1 to 9, such as 3..7.');
  return { min: Number(min), max: Number(max) };
}
