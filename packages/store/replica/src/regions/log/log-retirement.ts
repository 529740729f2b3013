import type { ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { isReplaced } from '../../state/regions/ended-logs.ts';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import { isRemoved } from '../../state/regions/removals.ts';
import { isRetired, retiredChecksum } from '../../state/regions/retired-logs.ts';
import type { BeatCopies } from '../beats/beat-copies.ts';
import type { RetiredReport } from '../frames/beat-message.ts';
import type { LogReceiver } from './log-receiver.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';

const checkEveryMs = 1_000;
/** Positions must have been equal for this long. Meanwhile, `LostLogs` fetches the entries that other regions hold back. */
const retireAfterMs = 5_000;

interface LogRetirementParts {
  readonly heartbeats: RegionHeartbeats;
  readonly copies: BeatCopies;
  readonly logReceiver: LogReceiver;
}

/** Runs on the leader, and retires the ended logs in which all regions hold the same position (`state/regions/retired-logs.ts`). */
export class LogRetirement {
  readonly #replica: ReplicaContext;
  readonly #parts: LogRetirementParts;
  /** The logs that could be retired at the last check, and since when they could at that position. */
  #candidates: ReadonlyMap<ReplicaId, { readonly applied: number; readonly sinceMs: number }> = new Map();
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext, parts: LogRetirementParts) {
    this.#replica = replica;
    this.#parts = parts;
  }

  clear(): void {
    this.#candidates = new Map();
  }

  /**
   * The item for this region's beats. It names the retired logs for as long as a reachable region has retired others, because that
   * region may lack entries, or need these positions to retire the logs itself.
   */
  report(): RetiredReport | undefined {
    const { state, nodeContext } = this.#replica;
    const { header } = state;
    if (header.retired === undefined) return undefined;
    const checksum = retiredChecksum(header);
    const isDisputed = [...header.regions.keys()].some((region) => {
      const copy = this.#parts.copies.of(region);
      if (copy === null || nodeContext.now.monoMs - copy.atMs > nodeContext.liveness.silenceMs(region)) return false;
      return (copy.items.retired?.checksum ?? 0) !== checksum;
    });
    return { checksum, logs: isDisputed ? [...header.retired.logs] : [] };
  }

  tick(): void {
    const { nodeContext, proposals } = this.#replica;
    const { monoMs } = nodeContext.now;
    if (monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = monoMs;
    this.#parts.logReceiver.closeUnusedSources();
    const ready = proposals.isLogRestored ? [] : this.#endedLogs().filter((log) => this.#isHeldByAll(log));
    const sinceMsOf = ({ origin, applied }: OriginPosition): number => {
      const known = this.#candidates.get(origin);
      return known?.applied === applied ? known.sinceMs : monoMs;
    };
    this.#candidates = new Map(ready.map((log) => [log.origin, { applied: log.applied, sinceMs: sinceMsOf(log) }]));
    const logs = ready.filter((log) => monoMs - sinceMsOf(log) >= retireAfterMs);
    if (logs.length > 0) proposals.proposeOwn({ kind: 'retireLogs', logs });
  }

  /** The logs that are not retired yet, and that this region or another one knows to have ended. */
  #endedLogs(): OriginPosition[] {
    const { header, regions } = this.#replica.state;
    const known = { header, region: regions.own };
    const ended: Map<ReplicaId, OriginPosition> = new Map();
    const add = (log: OriginPosition): void => {
      if (log.origin === header.origin || isRetired(header, log.origin)) return;
      ended.set(log.origin, { ...log, applied: regions.applied(log.origin), offered: 0 });
    };
    for (const log of regions.list()) {
      // A region that joined later has not seen the log end, but knows the log that its region writes now.
      const hasSuccessor = regions.isActive(log.region) && regions.isEnded(log.origin, log.region);
      if (hasSuccessor || isReplaced(log.origin, known) || isRemoved(header, log.region)) add(log);
    }
    for (const { region } of regions.activeRegions()) {
      const copy = this.#parts.copies.of(region);
      const logs = copy?.items.retired?.logs ?? [];
      if (copy === null || logs.length === 0) continue;
      for (const log of copy.heartbeat.positions) if (logs.includes(log.origin)) add(log);
    }
    // A client that recognizes no log takes the cluster for another one, so a sole region keeps its previous log.
    const previous = [...ended.values()].findLast(({ region }) => region === regions.own);
    return [...ended.values()].filter((log) => log !== previous || header.regions.size > 0);
  }

  /** True if every active region has recently reported exactly this position, and writes another log. */
  #isHeldByAll(log: OriginPosition): boolean {
    const { regions } = this.#replica.state;
    const { heartbeats } = this.#parts;
    if (!regions.mayRetire(log)) return false;
    return regions.activeRegions().every(({ region, report }) => {
      const latest = heartbeats.isFresh(region) ? heartbeats.of(region) : null;
      if (latest === null || latest.heartbeat.origin !== report?.origin || report.origin === log.origin) return false;
      return (latest.positions.get(log.origin) ?? 0) === log.applied;
    });
  }
}
