import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { ReportedTime } from '../regions/reports.ts';
import type { Command } from '../state/command.ts';
import { deadlineCommands } from '../state/commands/deadlines.ts';
import { deletableKeys, type DeletionBounds, type SweepLimits } from '../state/expired-values.ts';

const limits: SweepLimits = { countMax: 64, bytesMax: 128 * 1_024 };
const commandsPerRoundMax = 64;
/** Expiries that follow each other closely share an entry. */
const publishEveryMs = 50;
const deleteEveryMs = 1_000;
const restMsMax = 100;
/** All regions but the first by name wait this much longer, so that usually only one replicates each delete. */
const deferralMsMax = 10_000;

/** Runs on the leader, and proposes the commands that publish expiries, and that later delete the expired values. */
export class DeadlineSweep {
  readonly #replica: ReplicaContext;
  readonly #reportedTime: (region: RegionId) => ReportedTime | null;
  /** The commands that this leader has proposed and not applied. */
  #inFlightCount = 0;
  #isCorrecting = false;
  #publishedMs = Number.NEGATIVE_INFINITY;
  #boundsMs = Number.NEGATIVE_INFINITY;
  /** The deletion in progress. Its bounds stay fixed, so that a steady stream of expiries is deleted in full batches. */
  #deletion: Extract<Command, { kind: 'deleteExpired' }> | null = null;
  /** The index's `addedCount` at the last round. */
  #addedCount = 0;
  #roundStartMs = 0;
  /** A pause as long as the last round follows it, which leaves half of the time to clients. */
  #restUntilMs = 0;

  constructor(replica: ReplicaContext, reportedTime: (region: RegionId) => ReportedTime | null) {
    this.#replica = replica;
    this.#reportedTime = reportedTime;
  }

  /** The time until the next expiry. It is negative by as much as expiry events lag. */
  get dueInMs(): number {
    const { state, nodeContext } = this.#replica;
    if (state.header.expiry === undefined) return Number.POSITIVE_INFINITY;
    const nowMs = nodeContext.clocks.wallMs();
    return state.values.expiry.nextDeadlineMs(nowMs) - nowMs;
  }

  /** An idle node ticks only for its heartbeats, which is too rare to work off a backlog. */
  get hasBacklog(): boolean {
    const { isLeader, state } = this.#replica;
    return isLeader && (this.#deletion !== null || state.values.expiry.hasUnpublished);
  }

  onElected(): void {
    this.#inFlightCount = 0;
    this.#isCorrecting = false;
    this.#deletion = null;
  }

  onApplied([command]: readonly Command[]): void {
    if (command === undefined || this.#inFlightCount === 0 || !(command.kind in deadlineCommands)) return;
    this.#inFlightCount--;
    const { monoMs } = this.#replica.nodeContext.now;
    this.#restUntilMs = monoMs + Math.min(restMsMax, monoMs - this.#roundStartMs);
    if (command.kind === 'correctTime') this.#isCorrecting = false;
  }

  /** Call it before writes are proposed, which would otherwise find values expired by the wrong time, and remove them. */
  correctTimeIfAhead(): void {
    const { state, nodeContext, isLeader } = this.#replica;
    if (!isLeader || state.header.expiry === undefined || this.#isCorrecting) return;
    if (state.values.expiry.needsCorrection(nodeContext.clocks.wallMs()))
      this.#isCorrecting = this.#propose({ kind: 'correctTime' }, 1);
  }

  tick(): void {
    const { state, nodeContext, currentTerm } = this.#replica;
    if (state.header.expiry === undefined || state.header.term < currentTerm) return;
    this.correctTimeIfAhead();
    if (this.#inFlightCount > 0) return;
    const { expiry } = state.values;
    // A round has room for twice the keys that were written since the last one, so that no rate of writes outruns it.
    const count = Math.min(
      commandsPerRoundMax,
      1 + Math.floor((2 * Math.max(0, expiry.addedCount - this.#addedCount)) / limits.countMax),
    );
    if (count === 1 && nodeContext.now.monoMs < this.#restUntilMs) return;
    this.#addedCount = expiry.addedCount;
    const { dueInMs } = this;
    const isDue =
      (dueInMs <= 0 || expiry.hasUnpublished) && nodeContext.now.monoMs - this.#publishedMs >= publishEveryMs;
    if (isDue || dueInMs < -publishEveryMs || expiry.isReturning) {
      this.#publishedMs = nodeContext.now.monoMs;
      this.#propose({ kind: 'publishExpiries', limits }, expiry.hasUnpublished ? count : 1);
    }
    // Watchers wait for the events, so a backlog of those goes first, unless new keys keep coming.
    if (count > 1 || dueInMs > -deleteEveryMs) this.#deleteIfDue(count);
  }

  #deleteIfDue(count: number): void {
    const { state, nodeContext, proposals } = this.#replica;
    if (nodeContext.now.monoMs - this.#boundsMs >= deleteEveryMs) {
      this.#boundsMs = nodeContext.now.monoMs;
      const bounds = proposals.isLogRestored ? null : this.#bounds();
      this.#deletion = bounds && { kind: 'deleteExpired', logs: state.regions.reportedLogs(), bounds, limits };
    }
    if (this.#deletion === null) return;
    if (deletableKeys(state, this.#deletion.bounds, 1).length === 0) this.#deletion = null;
    else this.#propose(this.#deletion, count);
  }

  /**
   * A report counts only for values whose retention had ended when it arrived. An older one may come from a wrong clock
   * that was corrected since, after which its region can have extended the value (I34).
   */
  #bounds(): DeletionBounds | null {
    const { state, nodeContext, proposals } = this.#replica;
    const { tombstoneKeepMs } = nodeContext.options.timing;
    let [clusterMs, passedMs, deferralMs] = [proposals.clusterMs(), nodeContext.clocks.wallMs(), 0];
    for (const { region } of state.regions.activeRegions()) {
      const reported = this.#reportedTime(region);
      if (reported === null) return null;
      clusterMs = Math.min(clusterMs, reported.clusterMs);
      passedMs = Math.min(passedMs, reported.wallMs);
      if (region < nodeContext.options.region) deferralMs = Math.min(deferralMsMax, tombstoneKeepMs + deleteEveryMs);
    }
    return { hiddenUntilMs: Math.floor(clusterMs - tombstoneKeepMs - deferralMs), passedMs: Math.floor(passedMs) };
  }

  /** Each command gets an entry of its own, because a node can end its turn only between entries. */
  #propose(command: Command, count: number): boolean {
    this.#roundStartMs = this.#replica.nodeContext.now.monoMs;
    for (let left = count; left > 0; left--) {
      if (!this.#replica.proposals.proposeTogether([command])) return false;
      this.#inFlightCount++;
    }
    return true;
  }
}
