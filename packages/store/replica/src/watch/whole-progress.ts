import type { After, Causality, WholeRequest } from '@skerry/api';
import { isOrderMark } from '../offline/session-marks.ts';
import type { Replica } from '../replica.ts';
import { isGone } from '../state/regions/ended-logs.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import { isWatched, type WatchTarget } from './watch-events.ts';

/** Heartbeats count as evidence only if they arrive this long after the request, because an earlier one may predate the write. */
const heartbeatDelayMs = 4_000;

interface ProgressHost {
  readonly isOpen: () => boolean;
  /** There is progress to report. */
  readonly onProgress: () => void;
}

/** Finds out for a whole watch when its partitions are `synced` and `final`; see `WholeProgress`. */
export class PartitionProgress {
  readonly #request: WholeRequest;
  readonly #host: ProgressHost;
  readonly #startMs: number;
  /** Partitions that have caught up with their leader, and may still receive positions of `seen`. */
  readonly #awaited: Set<Replica> = new Set();
  #synced: number[] = [];
  #final: number[] = [];

  constructor(
    target: WatchTarget & { readonly whole: WholeRequest },
    replicas: readonly Replica[],
    host: ProgressHost,
  ) {
    const { sync, seen } = (this.#request = target.whole);
    this.#host = host;
    this.#startMs = replicas[0]?.nodeContext.now.monoMs ?? 0;
    for (const replica of replicas) {
      const { isOpen } = host;
      const run = (): void => {
        this.#synced.push(replica.id);
        host.onProgress();
      };
      if (sync) replica.lockedKeyReads.whenReadable((key) => isWatched(key, target), { run, isOpen });
      if (seen.length > 0) replica.linearize({ serve: () => this.#awaited.add(replica), isOpen });
    }
  }

  get isDue(): boolean {
    return this.#synced.length + this.#final.length > 0;
  }

  tick(): void {
    for (const replica of this.#awaited) {
      if (mayStillArrive(replica, this.#request.seen, this.#startMs + heartbeatDelayMs)) continue;
      this.#awaited.delete(replica);
      this.#final.push(replica.id);
      this.#host.onProgress();
    }
  }

  /** Returns the progress since the last call. The watcher must have sent everything that its partitions have applied. */
  take(): { readonly synced: readonly number[]; readonly final: readonly number[] } {
    const progress = { synced: this.#synced, final: this.#final };
    [this.#synced, this.#final] = [[], []];
    return progress;
  }
}

/** See `StatePart.mayBeLost`. */
export function mayBeLost(replica: Replica, seen: After['partitions']): boolean {
  const { header, regions } = replica.state;
  return (missingOf(replica, seen) ?? []).some(({ origin }) => {
    // This replica only lags behind its leader.
    if (isOrderMark(origin)) return false;
    const region = header.origins.get(origin)?.region;
    return region === undefined || region === regions.own || isGone(origin, { header, region: regions.own });
  });
}

/** See `StatePart.hasRetiredSeen`. It checks all of the node's partitions, because the watched ones may have had no writes. */
export function hasRetiredAny(replicas: readonly Replica[], seen: After['partitions']): boolean {
  return replicas.some(({ id, nodeContext, state: { header } }) => {
    if (header.retired === undefined) return false;
    const wanted = seen.find((one) => one.partition === id % nodeContext.slices.roots);
    return wanted?.positions.some(({ origin }) => isRetired(header, origin)) === true;
  });
}

function missingOf({ id, nodeContext, causality }: Replica, seen: After['partitions']): Causality['positions'] | null {
  const wanted = seen.find((one) => one.partition === id % nodeContext.slices.roots);
  return wanted === undefined ? [] : causality.unappliedPositions(wanted);
}

/**
 * False if the partition has all of `seen` that still exists. A missing entry is lost for good when every region that is not evicted
 * has reported, since `sinceMs`, that it has no more of that log than this region.
 */
function mayStillArrive(replica: Replica, seen: After['partitions'], sinceMs: number): boolean {
  const { nodeContext, state, links } = replica;
  if (!nodeContext.isSynchronized) return true;
  const missing = missingOf(replica, seen);
  if (missing === null) return true;
  if (missing.length === 0) return false;
  return [...state.header.regions.keys()].some((region) => {
    if (state.regions.isEvicted(region)) return false;
    const report = links.heartbeats.of(region);
    if (report === null || report.atMs < sinceMs || !links.heartbeats.isFresh(region)) return true;
    return missing.some(
      ({ origin }) =>
        report.heartbeat.origin === origin || (report.positions.get(origin) ?? 0) > state.regions.taken(origin),
    );
  });
}
