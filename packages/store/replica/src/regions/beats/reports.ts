import type { RegionId, ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { Reports, StablePositions } from '../../state/regions/region-changes.ts';
import { withPositionIn, type Positions, type RegionReport } from '../../state/regions/region-record.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';
import { laterPositions } from '../../state/values/tombstones.ts';
import type { ReportedTime } from '../../expiry/deadline-sweep.ts';

const commitEveryMs = 500;

type TimedReport = RegionReport & { readonly time: ReportedTime };

/**
 * Turns the positions that other regions report into the commands that trim logs and let tombstones be collected. It runs on
 * the leader.
 *
 * The reports stay in the leader's memory. It commits only each region's log ID, what that region has
 * confirmed of this region's log, and the positions that all regions have reached.
 */
export class ReportCollector {
  readonly #replica: ReplicaContext;
  /**
   * Reports that wait until this region has applied all that the reporting region had written. At most two are kept per
   * region, oldest first.
   */
  readonly #waiting: Map<RegionId, TimedReport[]> = new Map();
  /** The latest report of each region that has stopped waiting. */
  readonly #counted: Map<RegionId, TimedReport> = new Map();
  #committedMs = 0;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
  }

  clear(): void {
    this.#waiting.clear();
    this.#counted.clear();
  }

  add(region: RegionId, positions: RegionReport, wallMs: number): void {
    const report = { ...positions, time: { wallMs, clusterMs: this.#replica.proposals.clusterMs() } };
    const oldest = this.#waiting.get(region)?.[0];
    // Keep the oldest report, because under steady load this region never catches up with the newest.
    this.#waiting.set(region, oldest === undefined ? [report] : [oldest, report]);
  }

  /** The time of the region's latest report under its committed log. All that it had written by then is applied here. */
  timeOf(region: RegionId): ReportedTime | null {
    const counted = this.#counted.get(region);
    const committed = this.#replica.state.header.regions.get(region)?.report;
    return counted !== undefined && counted.origin === committed?.origin ? counted.time : null;
  }

  tick({ isPulling }: { readonly isPulling: boolean }): void {
    const { state, proposals, nodeContext } = this.#replica;
    if (nodeContext.now.monoMs - this.#committedMs < commitEveryMs) return;
    this.#committedMs = nodeContext.now.monoMs;
    const { header, regions } = state;
    const reports = this.#takeReady().flatMap(({ region, report }) => {
      const known = header.regions.get(region)?.report ?? null;
      const wanted = withPositionIn(report, header.origin);
      return isNewer(known, wanted) ? [{ region, report: wanted }] : [];
    });
    const cuts = [...this.#oversizedLogs(), ...(isPulling ? [] : this.#deliveredEntries())];
    const stable = this.#stableAdvance();
    const hasWork = stable === null && (regions.firstTrimmable() !== null || regions.hasReachedAhead);
    if (reports.length > 0 || cuts.length > 0 || hasWork) proposals.proposeOwn({ kind: 'retain', reports, cuts });
    if (stable !== null) proposals.proposeOwn({ kind: 'stable', ...stable });
  }

  /**
   * Takes the reports that count now. A report says that its region has applied a delete. That region's concurrent writes
   * precede the report's head, so they must be here before the tombstone is collected (I11).
   */
  #takeReady(): Reports['reports'] {
    const { regions } = this.#replica.state;
    const taken: Reports['reports'][number][] = [];
    for (const [region, waiting] of this.#waiting) {
      const report = waiting.findLast(({ origin, head }) => regions.applied(origin) >= head);
      if (report === undefined) continue;
      const rest = waiting.slice(waiting.indexOf(report) + 1);
      if (rest.length > 0) this.#waiting.set(region, rest);
      else this.#waiting.delete(region);
      taken.push({ region, report });
      this.#counted.set(region, mergedReport(this.#counted.get(region), report));
    }
    for (const region of this.#counted.keys()) if (!regions.isActive(region)) this.#counted.delete(region);
    return taken;
  }

  /** The oldest entries of each log above `regionLogBytesMax`. */
  #oversizedLogs(): Reports['cuts'] {
    const { state, nodeContext } = this.#replica;
    const { regionLogBytesMax } = nodeContext.options.limits;
    return Array.from(state.header.origins).flatMap(([origin, { bytes, first, applied }]) =>
      bytes > regionLogBytesMax
        ? [{ origin, until: first + Math.ceil((applied + 1 - first) * (1 - (0.8 * regionLogBytesMax) / bytes)) }]
        : [],
    );
  }

  /**
   * The entries that every region has according to its latest report. While the partition does not pull, reports never
   * stop waiting. That rule protects only tombstones, so the logs are trimmed without it.
   */
  #deliveredEntries(): Reports['cuts'] {
    const { state } = this.#replica;
    const latest = state.regions
      .activeRegions()
      .map(({ region, report }) => this.#waiting.get(region)?.at(-1) ?? this.#counted.get(region) ?? report);
    return Array.from(state.header.origins).flatMap(([origin, log]) => {
      const reached = latest.map((report) => report?.positions.get(origin) ?? 0);
      // Held-back entries have their own copies. They must not hold the log, because the other parts of their transactions
      // are pulled only once there is space.
      const until = Math.min(state.regions.received(origin), ...reached) + 1;
      return log.bytes > 0 && state.values.log.canTrim(origin, log, until) ? [{ origin, until }] : [];
    });
  }

  /** The logs in which all regions have passed the committed stable position, or null if there are none. */
  #stableAdvance(): StablePositions | null {
    const { header, regions } = this.#replica.state;
    const reported: Positions[] = [];
    for (const { region, report: committed } of regions.activeRegions()) {
      if (committed === null) return null;
      const counted = this.#counted.get(region);
      // A report under another log comes from an earlier life of the region, or from a new one that is not committed yet.
      reported.push(counted?.origin === committed.origin ? counted.positions : committed.positions);
    }
    const positions: Map<ReplicaId, number> = new Map();
    for (const [origin, { applied }] of reported.length === 0 ? [] : header.origins) {
      const before = header.stable?.get(origin) ?? 0;
      if (applied <= before || isRetired(header, origin)) continue;
      const position = reported.reduce((lowest, one) => Math.min(lowest, one.get(origin) ?? 0), applied);
      if (position > before) positions.set(origin, position);
    }
    return positions.size === 0 ? null : { logs: regions.reportedLogs(), positions };
  }
}

function isNewer(known: RegionReport | null, report: RegionReport): boolean {
  if (known === null || known.origin !== report.origin) return true;
  return Array.from(report.positions).some(([origin, sequence]) => sequence > (known.positions.get(origin) ?? 0));
}

/** Positions under one log never decrease, in whatever order the reports arrive. */
function mergedReport(known: TimedReport | undefined, report: TimedReport): TimedReport {
  if (known?.origin !== report.origin) return report;
  const isCovered = Array.from(known.positions).every(
    ([log, sequence]) => (report.positions.get(log) ?? 0) >= sequence,
  );
  return isCovered ? report : { ...report, positions: laterPositions(known.positions, report.positions) };
}
