import type { RegionId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { features, featuresLog, goesByNames } from '../state/features.ts';
import type { LinkMessage } from './link-message.ts';

/** So often a region tells what it understands. Nodes are upgraded in minutes. */
const tellEveryMs = 1_000;

/**
 * Regions are upgraded one after the other, and what one of them writes reaches the logs and disks of all. So the leaders tell each
 * other which features all nodes of their regions understand, and every node hears it. A feature is used once all regions that count
 * have said that they understand it, and from then on whoever is away.
 */
export class Agreements {
  readonly #partition: PartitionCore;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  /** By region: how many features, in their order, all its nodes understand. */
  readonly #told: Map<RegionId, number> = new Map();
  /** Regions that have announced that they use causal-context merge. */
  readonly #byNames: Set<RegionId> = new Set();
  /** By region: when this leader last announced its features there. */
  readonly #announcedMs: Map<RegionId, number> = new Map();

  constructor(partition: PartitionCore, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#send = send;
  }

  /** True if what needs the feature may be written; also of what is none. */
  has(name: string): boolean {
    const { state, turn } = this.#partition;
    const number = features.indexOf(name);
    if (number < 0 || state.header.features.has(name)) return true;
    const { regions } = state.header;
    const own = turn.options.region;
    const expected = turn.options.regions.flatMap(({ region }) =>
      region === own || regions.has(region) ? [] : [region],
    );
    const isTold = (region: RegionId): boolean =>
      (this.#told.get(region) ?? turn.knownFeatures.ofRegion(region)) > number;
    return turn.regionKnows(name) && [...this.#others(), ...expected].every(isTold);
  }

  /** True if all nodes of that region support the feature, by its latest announcement. */
  regionHas(region: RegionId, name: string): boolean {
    return (this.#told.get(region) ?? 0) > features.indexOf(name);
  }

  goesByNames(region: RegionId): boolean {
    return this.#byNames.has(region);
  }

  heard(from: RegionId, { from: count, again }: Extract<LinkMessage, { kind: 'pull' }>): void {
    this.#told.set(from, count);
    // One partition keeps the record, because the leaders of several may disagree for a while.
    if (this.#partition.id === 0) this.#partition.turn.knownFeatures.noteRegion(from, count);
    if (again) this.#byNames.add(from);
  }

  /** Runs on the leader. */
  tick(): void {
    const { turn, state } = this.#partition;
    for (const region of state.header.regions.keys())
      if (turn.now.monoMs - (this.#announcedMs.get(region) ?? -Infinity) >= tellEveryMs) this.announce(region);
  }

  /** The other region holds back this region's traffic until the first announcement, so one precedes the first heartbeat. */
  announce(region: RegionId): void {
    const { turn, state } = this.#partition;
    this.#announcedMs.set(region, turn.now.monoMs);
    const unknown = features.findIndex((feature) => !turn.regionKnows(feature));
    const count = unknown < 0 ? features.length : unknown;
    this.#send(region, { kind: 'pull', origin: featuresLog, from: count, again: goesByNames(state.header) });
  }

  #others(): RegionId[] {
    const { regions } = this.#partition.state.header;
    return Array.from(regions.values()).flatMap(({ region, outSince }) => (outSince === null ? [region] : []));
  }
}
