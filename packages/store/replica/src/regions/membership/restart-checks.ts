import type { RegionId, ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { Restart } from '../../state/regions/restart-record.ts';
import type { AntiEntropy } from '../anti-entropy/anti-entropy.ts';
import type { BeatCopies } from '../beats/beat-copies.ts';
import type { RestartVerdicts } from '../frames/beat-message.ts';
import type { LogReceiver } from '../log/log-receiver.ts';
import type { ReturningRegions } from './returning-regions.ts';
import { isRemoved } from '../../state/regions/removals.ts';

interface RestartParts {
  readonly copies: BeatCopies;
  readonly logReceiver: LogReceiver;
  readonly antiEntropy: AntiEntropy;
  readonly returning: ReturningRegions;
}

/** This leader's check of another region's restart. */
interface Check {
  readonly id: ReplicaId;
  /** The entries that had arrived when the restart became known. They may be lost ones, so the verdict waits until they are applied. */
  readonly received: number;
  /** True once this leader has proven that its state is current. */
  isCurrent: boolean;
}

/**
 * The leader's part in confirming restarts (`state/regions/restarts.ts`). It checks those of other regions against its own copies of
 * their logs, acts on the verdicts about its own, and runs the anti-entropy that a fork requires.
 */
export class RestartChecks {
  readonly #replica: ReplicaContext;
  readonly #parts: RestartParts;
  readonly #checks: Map<RegionId, Check> = new Map();
  /** For each region, the request in `header.unmerged` after which an exchange has begun. */
  readonly #merging: Map<RegionId, number> = new Map();
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext, parts: RestartParts) {
    this.#replica = replica;
    this.#parts = parts;
  }

  clear(): void {
    this.#checks.clear();
    this.#merging.clear();
  }

  /** True if the region has no writes of this one that this partition lacks, as far as restarts are concerned. */
  isConfirmedBy(region: RegionId): boolean {
    const { restarts, unmerged } = this.#replica.state.header;
    if (unmerged?.isOwn === true && unmerged.regions.includes(region)) return false;
    return restarts === undefined || restarts.unconfirmed.length === 0 || this.#hasSent(region, 'confirmed');
  }

  /** True if another region has reported writes of this one that this partition has lost. */
  get isForked(): boolean {
    const { restarts, regions } = this.#replica.state.header;
    if (restarts === undefined || restarts.unconfirmed.length === 0) return false;
    return [...regions.keys()].some((region) => this.#hasSent(region, 'forked'));
  }

  #hasSent(region: RegionId, verdict: keyof RestartVerdicts): boolean {
    const { restarts } = this.#replica.state.header;
    return (
      restarts !== undefined && this.#parts.copies.of(region)?.items.verdicts?.[verdict].includes(restarts.id) === true
    );
  }

  /** Call it for each beat, once the log receiver has seen it. */
  onBeat(from: RegionId): void {
    const { state, nodeContext } = this.#replica;
    const copy = this.#parts.copies.of(from);
    const restarts = copy?.items.restarts;
    if (copy === null || restarts === undefined || restarts.unconfirmed.length === 0) this.#checks.delete(from);
    else if (this.#checks.get(from)?.id !== restarts.id) {
      const received = this.#parts.logReceiver.lastReceived(copy.heartbeat.origin);
      const check = { id: restarts.id, received, isCurrent: false };
      this.#checks.set(from, check);
      this.#replica.linearize({
        isOpen: () => this.#checks.get(from) === check,
        serve: () => (check.isCurrent = true),
      });
    }
    const { unmerged } = state.header;
    if (
      unmerged?.regions.includes(from) === true &&
      state.regions.isActive(from) &&
      this.#parts.antiEntropy.begin(from)
    ) {
      this.#merging.set(from, unmerged.index);
      nodeContext.schedule.markBusy(this.#replica.id);
    }
    this.#actOnVerdicts();
  }

  onAdopted(region: RegionId): void {
    const index = this.#merging.get(region);
    if (index !== undefined) this.#replica.proposals.proposeOwn({ kind: 'forkMerged', region, index });
    this.#merging.delete(region);
  }

  /** The item for this region's beats. */
  verdicts(): RestartVerdicts | undefined {
    if (this.#checks.size === 0) return undefined;
    const verdicts: Record<keyof RestartVerdicts, ReplicaId[]> = { confirmed: [], forked: [] };
    for (const [region, { id, received, isCurrent }] of this.#checks) {
      const { origin, restarts } = this.#parts.copies.of(region)?.items ?? {};
      if (origin === undefined || restarts?.id !== id) continue;
      if (restarts.unconfirmed.some((restart) => this.#hasLostWrites(origin, restart))) verdicts.forked.push(id);
      else if (isCurrent && this.#replica.state.regions.received(origin) >= received) verdicts.confirmed.push(id);
    }
    return verdicts;
  }

  /** The first entry after a restart brings the first dot of the new writer ID. Any other entry at that position is a lost one. */
  #hasLostWrites(origin: ReplicaId, { position, previousWriter, lastDot, writer }: Restart): boolean {
    const { header, regions } = this.#replica.state;
    if (header.context.lastOf(previousWriter) > lastDot) return true;
    return regions.received(origin) > position && header.context.lastOf(writer) === 0;
  }

  /** An eviction can complete the confirmations too. */
  tick(): void {
    this.#actOnVerdicts();
  }

  #actOnVerdicts(): void {
    const { state, regionState, proposals, nodeContext } = this.#replica;
    const { restarts, origin } = state.header;
    if (restarts === undefined || restarts.unconfirmed.length === 0) return;
    if (this.isForked) return this.#parts.returning.endLog(origin);
    const silent = this.#otherRegions().filter((region) => !this.#hasSent(region, 'confirmed'));
    const isByAll = silent.length === 0;
    const freesShares = restarts.isCopy && silent.every((region) => regionState.regions.get(region)?.evicted === true);
    if (!isByAll && !freesShares) return;
    if (nodeContext.now.monoMs - this.#proposedMs < nodeContext.options.timing.linkRetryMs) return;
    this.#proposedMs = nodeContext.now.monoMs;
    proposals.proposeOwn({ kind: 'restartsConfirmed', restart: restarts.id, isByAll });
  }

  /** Includes the regions that joined after the disks were copied, which only the logs of others show. */
  #otherRegions(): RegionId[] {
    const { state, regionState } = this.#replica;
    const known = regionState.otherRegions({ withEvicted: true });
    const reported = known.flatMap((region) => this.#parts.copies.of(region)?.heartbeat.positions ?? []);
    return [...known, ...reported.map(({ region }) => region)].filter(
      (region) => region !== state.regions.own && !isRemoved(regionState.header, region),
    );
  }
}
