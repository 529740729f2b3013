import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import { equalStamps, stampAfter, stampZero, type Stamp } from '@skerry/crdt';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { RegionRecord } from '../../state/regions/region-record.ts';
import type { Heartbeat, LinkMessage } from '../frames/link-message.ts';

/**
 * A live region stays evicted for at least this long, so that the caller of the eviction gets its response and all
 * partitions follow.
 */
const evictedMsMin = 1_000;

/**
 * The leader's handling of regions that return after an eviction, with empty disks, or restored from a backup. Such a
 * region keeps accepting writes and gets no special treatment: it pulls the logs that are still retained, and otherwise
 * uses anti-entropy.
 */
export class ReturningRegions {
  readonly #replica: ReplicaContext;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  /** When each evicted region first sent `back`. */
  readonly #readmitRequests: Map<RegionId, { readonly evictedAt: Stamp; readonly sinceMs: number }> = new Map();
  /** Since when each region has reported only a log other than the one on record. */
  readonly #newLogs: Map<RegionId, { readonly origin: ReplicaId; readonly sinceMs: number }> = new Map();
  /**
   * The highest entry of this region's log that another region can have. Null until this leader has applied all entries
   * of earlier terms.
   */
  #sentUpTo: number | null = null;
  /** The log that this leader has proposed to end. */
  #endingLog: ReplicaId | null = null;

  constructor(replica: ReplicaContext, send: (to: RegionId, message: LinkMessage) => void) {
    this.#replica = replica;
    this.#send = send;
  }

  clear(): void {
    this.#readmitRequests.clear();
    this.#newLogs.clear();
    this.#sentUpTo = null;
    this.#endingLog = null;
  }

  /** Records that other regions may receive this region's log up to its current end. */
  markLogSent(): void {
    const { state, currentTerm } = this.#replica;
    if (state.header.term === currentTerm) this.#sentUpTo = state.regions.applied(state.header.origin);
  }

  /**
   * Counts the entries of earlier leaders as sent. Also ends the log immediately if the operator has marked it as
   * restored from a backup.
   */
  tick(): void {
    if (this.#sentUpTo === null) this.markLogSent();
    const { state, proposals } = this.#replica;
    if (this.#sentUpTo !== null && proposals.isLogRestored) this.endLog(state.header.origin);
  }

  /** Replies `back` if the heartbeat of another region's partition 0 lists this region as evicted. */
  replyIfEvicted(from: RegionId, { regions }: Heartbeat): void {
    const { nodeContext } = this.#replica;
    const own = regions.find(({ region }) => region === nodeContext.options.region);
    if (own?.evicted === true) this.#send(from, { kind: 'back', evictedAt: own.changedAt });
  }

  /**
   * Readmits an evicted region that has sent `back`. A heartbeat would not be enough, because it could be a delayed
   * message from a region that is permanently lost.
   */
  readmit({ region, urls, evicted, changedAt }: RegionRecord, evictedAt: Stamp): void {
    const { proposals, nodeContext } = this.#replica;
    if (!evicted || !equalStamps(evictedAt, changedAt)) return;
    const { monoMs } = nodeContext.now;
    const before = this.#readmitRequests.get(region);
    if (before === undefined || !equalStamps(before.evictedAt, evictedAt))
      return void this.#readmitRequests.set(region, { evictedAt, sinceMs: monoMs });
    if (monoMs - before.sinceMs < evictedMsMin) return;
    // The timestamp directly follows the eviction's, so that a later eviction that this region has not seen yet still
    // wins.
    const at = stampAfter(changedAt, 0, replicaId(0));
    proposals.proposeOwn({ kind: 'regionSet', region, urls, nodes: null, evicted: false, changedAt: at });
  }

  /**
   * True if the heartbeat reports the log that its region currently writes. A heartbeat with an ended log is either
   * delayed, or its region was restored from an earlier backup. Only that region knows which, so it is sent `ended`. A
   * new log is trusted once the region has reported no other for `linkRetryMs`.
   */
  checkCurrentLog({ region, report }: RegionRecord, { origin }: Heartbeat): boolean {
    const { state, nodeContext } = this.#replica;
    const isEnded = state.header.origins.get(origin)?.ended === true;
    if (isEnded || report?.origin === origin) {
      this.#newLogs.delete(region);
      if (isEnded) this.#send(region, { kind: 'ended', origin });
      return !isEnded;
    }
    const { monoMs } = nodeContext.now;
    const reported = this.#newLogs.get(region);
    if (reported?.origin !== origin) this.#newLogs.set(region, { origin, sinceMs: monoMs });
    else if (monoMs - reported.sinceMs >= nodeContext.options.timing.linkRetryMs) return true;
    return false;
  }

  /**
   * True if another region has `applied` more of this region's log than this region has sent. All nodes here were then
   * restored from a backup, so the log is ended: other regions would mistake its new entries for duplicates.
   */
  detectRestore(origin: ReplicaId, applied: number): boolean {
    const { header, regions } = this.#replica.state;
    if (origin !== header.origin || applied <= (this.#sentUpTo ?? regions.applied(origin))) return false;
    if (this.#sentUpTo !== null) this.endLog(origin);
    return true;
  }

  /** Ends this region's log and starts a new one, because other regions accept no new entries of `origin`. */
  endLog(origin: ReplicaId): void {
    const { state, proposals, nodeContext } = this.#replica;
    if (origin !== state.header.origin || origin === this.#endingLog) return;
    // Until then, the partition may not have recorded its restart.
    if (this.#replica.regionState.doubts.isInDoubt(nodeContext.options.node, this.#replica.id)) return;
    // The holders of a sole survivor's leases may still rely on them, so the leases continue.
    const kind = proposals.isLogRestored && nodeContext.restored.isSurvivor ? 'nextLogKeepingLeases' : 'nextLog';
    const at = {
      ...stampZero,
      wallMs: nodeContext.clocks.stampMs(),
      replica: nodeContext.options.replica,
    };
    const keptDots = nodeContext.restored.lastSafeDot(this.#replica.id, origin);
    // If history was ever enabled, skip the revisions that the lost history may have used.
    const skip = state.header.history.generation > 0 ? [{ kind: 'historyRestored', origin } as const] : [];
    const isFork = !proposals.isLogRestored && (state.header.restarts?.unconfirmed.length ?? 0) > 0;
    const next = isFork ? ({ kind: 'forked' } as const) : ({ kind, keptDots } as const);
    if (!proposals.proposeTogether([...skip, { ...next, ended: origin, at }])) return;
    this.#replica.linkCounters.logRestarts++;
    this.#endingLog = origin;
    // Nodes that were restored without `--restored` have kept the epoch of the lost history.
    if (!proposals.isLogRestored) nodeContext.epoch.begin();
  }
}
