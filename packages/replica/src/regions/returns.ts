import { replicaId, type RegionId, type ReplicaId } from '@skerry/base';
import { equalStamps, stampAfter, stampZero, type Stamp } from '@skerry/crdt';
import type { PartitionCore } from '../group/core.ts';
import { isFinalized } from '../state/cluster-version.ts';
import { goesByNames } from '../state/features.ts';
import { takenPositions } from '../state/regions/region-log.ts';
import type { RegionRecord } from '../state/regions/region-record.ts';
import type { Announcements } from './announcements.ts';
import type { LinkMessage } from './link-message.ts';
import { isSwitchDue } from './merge-rule.ts';

type Heartbeat = Extract<LinkMessage, { kind: 'heartbeat' }>;

/** A region that lives stays evicted for so long: whoever asked for that hears that it is done, and all partitions follow. */
const outMsMin = 1_000;
/** A region whose positions stay below its last report for this many retries is sent the state, whatever its merge rule. */
const fallenRetriesMax = 15;
/** A sole survivor that cannot keep its leases waits for those with at most this TTL. It accepts no writes meanwhile. */
const leaseWaitMsMax = 60_000;

/**
 * The leader's dealings with regions that come back: after an eviction, with empty disks, or put back to a backup. None of them stops
 * writing, and none is given anything that others are not: it takes logs where they are kept, and joins states where they are not.
 */
export class Returns {
  readonly #partition: PartitionCore;
  readonly #announcements: Announcements;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  /** When an evicted region first said that it lives. */
  readonly #back: Map<RegionId, { readonly evictedAt: Stamp; readonly sinceMs: number }> = new Map();
  /** Since when a region has told of nothing but a log that it is not known by. */
  readonly #newLogs: Map<RegionId, { readonly origin: ReplicaId; readonly sinceMs: number }> = new Map();
  /** Since when a region has told of lower positions than it had reported. */
  readonly #fallen: Map<RegionId, number> = new Map();
  /** No other region can have more of the own log; null: this leader has not applied all that those before it wrote. */
  #shown: number | null = null;
  /** This leader has proposed the end of this log. */
  #ending: ReplicaId | null = null;
  /** When the holders of this region's leases have noticed the outage, on the monotonic clock; null until it is needed. */
  #leasesOverMs: number | null = null;

  constructor(
    partition: PartitionCore,
    announcements: Announcements,
    send: (to: RegionId, message: LinkMessage) => void,
  ) {
    this.#partition = partition;
    this.#announcements = announcements;
    this.#send = send;
  }

  clear(): void {
    this.#back.clear();
    this.#newLogs.clear();
    this.#fallen.clear();
    this.#shown = null;
    this.#ending = null;
    this.#leasesOverMs = null;
  }

  /** Others may come to have the own log as far as it goes now. */
  shows(): void {
    const { state, currentTerm } = this.#partition;
    if (state.header.term === currentTerm) this.#shown = state.regions.applied(state.header.origin);
  }

  /** What earlier leaders wrote, they may have shown. A log that is of a backup, as the operator has said, ends at once. */
  tick(): void {
    if (this.#shown === null) this.shows();
    const { state, proposals } = this.#partition;
    if (this.#shown !== null && proposals.isLogOver) this.ended(state.header.origin);
  }

  /**
   * The region has less than it said it had. A leader that is catching up has; so has a region that is put back to a backup, which must
   * not merge a state before it uses causal-context merge.
   */
  isFallen(region: RegionId): boolean {
    const { now, options } = this.#partition.turn;
    const sinceMs = this.#fallen.get(region);
    if (sinceMs === undefined || this.#announcements.goesByNames(region)) return false;
    return now.monoMs - sinceMs < fallenRetriesMax * options.timing.linkRetryMs;
  }

  #noteFall(region: RegionId, { positions }: Heartbeat): void {
    const { state, turn } = this.#partition;
    if (state.regions.isCovered(region, takenPositions(positions))) return void this.#fallen.delete(region);
    if (!this.#fallen.has(region)) this.#fallen.set(region, turn.now.monoMs);
  }

  /** Partition 0 of another region says whom it has evicted. */
  heardOfRegions(from: RegionId, { regions }: Heartbeat): void {
    const { state, turn } = this.#partition;
    const own = regions.find(({ region }) => region === turn.options.region);
    if (own?.evicted === true && goesByNames(state.header) && this.#announcements.goesByNames(from))
      this.#send(from, { kind: 'back', evictedAt: own.changedAt });
  }

  /** A heartbeat would not do: it may be a late one of a region that has burned down. */
  back({ region, urls, evicted, changedAt }: RegionRecord, evictedAt: Stamp): void {
    const { state, proposals, turn } = this.#partition;
    if (!evicted || !equalStamps(evictedAt, changedAt) || !goesByNames(state.header)) return;
    const { monoMs } = turn.now;
    const before = this.#back.get(region);
    if (before === undefined || !equalStamps(before.evictedAt, evictedAt))
      return void this.#back.set(region, { evictedAt, sinceMs: monoMs });
    if (monoMs - before.sinceMs < outMsMin) return;
    // Right after the eviction: a later one, of which this region has not heard, still counts.
    const at = stampAfter(changedAt, 0, replicaId(0));
    proposals.proposeOwn({ kind: 'regionSet', region, urls, nodes: null, evicted: false, changedAt: at });
  }

  /**
   * True if the heartbeat tells of the log that its region writes now. One that tells of an ended log is late, or the region was put back to
   * a backup from before; it alone knows which, so it is told. Another log is believed when nothing else has been told for a while.
   */
  isCurrent({ region, report }: RegionRecord, heartbeat: Heartbeat): boolean {
    const { state, turn } = this.#partition;
    const { origin } = heartbeat;
    if (report?.origin === origin) this.#noteFall(region, heartbeat);
    const isByNames = goesByNames(state.header);
    const isEnded = state.header.origins.get(origin)?.ended === true;
    if (isEnded || report?.origin === origin || (report === null && !isByNames)) {
      this.#newLogs.delete(region);
      if (isEnded && this.#announcements.goesByNames(region)) this.#send(region, { kind: 'ended', origin });
      return !isEnded;
    }
    const { monoMs } = turn.now;
    const told = this.#newLogs.get(region);
    if (told?.origin !== origin) this.#newLogs.set(region, { origin, sinceMs: monoMs });
    else if (monoMs - told.sinceMs >= turn.options.timing.linkRetryMs) return isByNames;
    return false;
  }

  /**
   * Nobody can have more of this region's log than it has shown. If somebody has `applied` more, all its nodes were put back to a backup,
   * and what it writes would be taken for what is known.
   */
  isPutBack(origin: ReplicaId, applied: number): boolean {
    const { header, regions } = this.#partition.state;
    if (origin !== header.origin || applied <= (this.#shown ?? regions.applied(origin))) return false;
    if (this.#shown !== null) this.ended(origin);
    return true;
  }

  /** Others take nothing more of this log for new. */
  ended(origin: ReplicaId): void {
    const { state, proposals, turn } = this.#partition;
    if (origin !== state.header.origin || origin === this.#ending) return;
    // Only 0.2 and later have --restored, and the operator passes it to every node, so the switch waits for no member.
    const mayBegin = proposals.isLogOver ? !goesByNames(state.header) : isSwitchDue(this.#partition);
    const commands = mayBegin ? [{ kind: 'goByNames' } as const] : [];
    if (commands.length === 0 && !goesByNames(state.header)) return;
    const kind = this.#nextLogKind();
    if (kind === null) return;
    this.#partition.linkCounters.setBacks++;
    const at = { ...stampZero, wallMs: Math.max(0, Math.floor(turn.clocks.wallMs())), replica: turn.options.replica };
    const keptDots = turn.restored.keptDots(this.#partition.id, origin);
    const skip = state.header.history.generation > 0 ? [{ kind: 'historyRestored', origin } as const] : [];
    if (!proposals.proposeTogether([...commands, ...skip, { kind, ended: origin, at, keptDots }])) return;
    this.#ending = origin;
    // Nodes that were restored without `--restored` have kept the epoch of the lost history.
    if (!proposals.isLogOver) turn.epoch.begin();
  }

  /**
   * The holders of a sole survivor's leases may still rely on them, so the leases continue. The previous release can only end them
   * with the log: then this returns null until their TTL has passed.
   */
  #nextLogKind(): 'nextLog' | 'nextLogKeepingLeases' | null {
    const { state, proposals, turn } = this.#partition;
    if (!proposals.isLogOver || !turn.restored.isSurvivor) return 'nextLog';
    if (isFinalized(state.header.clusterVersion)) return 'nextLogKeepingLeases';
    this.#leasesOverMs ??= turn.now.monoMs + state.leases.longestTtlMs(leaseWaitMsMax);
    return turn.now.monoMs < this.#leasesOverMs ? null : 'nextLog';
  }
}
