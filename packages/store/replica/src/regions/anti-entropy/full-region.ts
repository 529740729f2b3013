import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { isPartitionFull } from '../../group/space.ts';
import { covers, type Positions } from '../../state/regions/region-record.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import type { LogReceiver } from '../log/log-receiver.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';

/** The pause after a search for removals is at least this long, and at least as long as the search took. */
const pauseMsMin = 1_000;

/**
 * - `pulling`: the partition pulls the other regions' logs, as usual.
 * - `full`: it pulls nothing, and takes only removals, by anti-entropy.
 * - `catchingUp`: it has space again, and skips the logs by anti-entropy.
 */
export type Intake = 'pulling' | 'full' | 'catchingUp';

interface FullRegionParts {
  readonly heartbeats: RegionHeartbeats;
  readonly logReceiver: LogReceiver;
  readonly antiEntropy: AntiEntropy;
}

/**
 * Decides what a partition takes from other regions while its disks are full, and afterwards. In a log, a delete lies
 * behind the writes that do not fit, so the leader looks for removals by anti-entropy. If it has found some, the logs
 * hold deleted data that would fill the disks again, so anti-entropy also brings the rest.
 */
export class FullRegion {
  intake: Intake = 'pulling';
  readonly #replica: ReplicaContext;
  readonly #parts: FullRegionParts;
  /** Each region's positions at the last completed search for its removals. */
  readonly #searched: Map<RegionId, Positions> = new Map();
  /** The positions that the catch-up must reach. They are fixed at its start, because the other regions keep writing. */
  #target: Positions = new Map();
  #searchStartMs: number | null = null;
  #nextSearchMs = 0;
  #searchCount = 0;

  constructor(replica: ReplicaContext, parts: FullRegionParts) {
    this.#replica = replica;
    this.#parts = parts;
    parts.antiEntropy.onRemovalsTaken = (region, positions) => this.#searched.set(region, positions);
  }

  /** Followers keep track of the state too, because they may be elected. */
  tick(): void {
    const { isLeader, nodeContext } = this.#replica;
    // Nothing can be stored, so nothing is decided. The entries in flight are limited anyway.
    if (nodeContext.storageStalled) return;
    this.#setIntake(this.#nextIntake());
    if (this.intake === 'pulling' || !isLeader) return;
    if (this.intake === 'full') return this.#searchIfDue();
    const [source] = this.#regionsToCatchUpFrom();
    if (source !== undefined) this.#parts.antiEntropy.begin(source);
  }

  stopIfFull(): void {
    if (!this.#replica.nodeContext.storageStalled && isPartitionFull(this.#replica)) this.#setIntake('full');
  }

  #nextIntake(): Intake {
    if (isPartitionFull(this.#replica)) return 'full';
    // The first removals may have freed only little, so a running search continues.
    if (this.intake === 'full' && this.#parts.antiEntropy.isRunning) return 'full';
    if (this.intake === 'full') this.#target = this.#replica.state.header.ahead?.positions ?? new Map();
    // Without a region to catch up from, the logs are the only way forward.
    return this.intake !== 'pulling' && this.#regionsToCatchUpFrom().length > 0 ? 'catchingUp' : 'pulling';
  }

  #setIntake(intake: Intake): void {
    if (intake === this.intake) return;
    const { antiEntropy, logReceiver } = this.#parts;
    this.intake = intake;
    this.#searched.clear();
    this.#searchStartMs = null;
    this.#nextSearchMs = this.#replica.nodeContext.now.monoMs + pauseMsMin;
    antiEntropy.setRemovalsOnly(intake === 'full');
    logReceiver.setPaused(intake !== 'pulling');
  }

  /** The reachable regions that are ahead in a log whose target is not reached. Their heartbeats may be older than the target. */
  #regionsToCatchUpFrom(): RegionId[] {
    const { regions } = this.#replica.state;
    const logs = [...regions.unreached(this.#target).keys()];
    return this.#regionsWhere((_, positions) => logs.some((log) => (positions.get(log) ?? 0) > regions.taken(log)));
  }

  #searchIfDue(): void {
    const { state, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    if (this.#parts.antiEntropy.isRunning) return;
    if (this.#searchStartMs !== null) this.#nextSearchMs = monoMs + Math.max(pauseMsMin, monoMs - this.#searchStartMs);
    this.#searchStartMs = null;
    if (monoMs < this.#nextSearchMs) return;
    const withNews = this.#regionsWhere((region, positions) => {
      const unreached = state.regions.unreached(positions);
      unreached.delete(state.header.origin);
      return unreached.size > 0 && !covers(this.#searched.get(region) ?? new Map(), unreached);
    });
    const region = withNews[this.#searchCount % withNews.length];
    if (region === undefined) return;
    this.#searchCount++;
    this.#searchStartMs = monoMs;
    this.#parts.antiEntropy.begin(region);
  }

  #regionsWhere(isWanted: (region: RegionId, positions: Positions) => boolean): RegionId[] {
    const { heartbeats } = this.#parts;
    return this.#replica.state.regions.activeRegions().flatMap(({ region }) => {
      const positions = heartbeats.of(region)?.positions;
      return positions !== undefined && heartbeats.isUp(region) && isWanted(region, positions) ? [region] : [];
    });
  }
}
