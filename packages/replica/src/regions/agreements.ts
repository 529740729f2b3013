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
  /** Regions that have announced that they use causal-context merge. */
  readonly #byNames: Set<RegionId> = new Set();
  /** By region: when this leader last announced its features there. */
  readonly #announcedMs: Map<RegionId, number> = new Map();

  constructor(partition: PartitionCore, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#send = send;
  }

  goesByNames(region: RegionId): boolean {
    return this.#byNames.has(region);
  }

  heard(from: RegionId, { again }: Extract<LinkMessage, { kind: 'pull' }>): void {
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
    this.#send(region, { kind: 'pull', origin: featuresLog, from: features.length, again: goesByNames(state.header) });
  }
}
