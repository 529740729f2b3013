import { ByteReader, type RegionId, type ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { codeOf, decodeCommand } from '../../state/command.ts';
import { crossRegionCommands as regionCommands } from '../../state/regions/commands.ts';
import { remoteTxnFeature, safeEvictionFeature } from '../../state/upgrades/features.ts';
import { isGone, isReplaced } from '../../state/regions/ended-logs.ts';
import { decodeRegionEntry } from '../../state/regions/region-entry.ts';
import { isRemoved } from '../../state/regions/removals.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';
import type { LogReceiver } from './log-receiver.ts';

const checkEveryMs = 2_000;
/** Time for the remaining regions to exchange their entries of a replaced log, and to complete its transactions. */
const discardAfterMs = 30_000;

/** The commands that can end a region log, or add entries to an ended one. */
const endingCodes: ReadonlySet<number> = new Set(
  [regionCommands.regionSet, regionCommands.retain, regionCommands.remote].map(({ code }) => code),
);

/**
 * True if the leader must propose `safeEviction` before this command. A partition switches only when
 * the earlier rule could show half a transaction or drop the share of a bounded counter.
 */
export function needsSafeEviction({ state }: ReplicaContext, bytes: Uint8Array): boolean {
  const { header, regions } = state;
  if (!endingCodes.has(codeOf(bytes)) || header.features.has(safeEvictionFeature)) return false;
  const command = decodeCommand(new ByteReader(bytes));
  // The cases: an eviction, a region that reports a new log while entries are held back, and late entries of an ended
  // log.
  let isNeeded = false;
  if (command.kind === 'regionSet') isNeeded = command.evicted && usesEvictionSensitiveFeature(header.features);
  else if (command.kind === 'retain')
    isNeeded =
      !regions.arrivals.isEmpty &&
      command.reports.some(({ region, report }) => header.regions.get(region)?.report?.origin !== report.origin);
  else if (command.kind === 'remote' && regions.isEnded(command.origin, command.region))
    isNeeded = command.entries
      .map((entry) => decodeRegionEntry(entry))
      .some(
        ({ whole: writeSet, effects }) =>
          writeSet !== undefined || effects.some(({ op }) => op.body.type === 'boundedCounter'),
      );
  return isNeeded;
}

/** True if the partition has used cross-partition transactions between regions, or bounded counters. */
function usesEvictionSensitiveFeature(used: ReadonlySet<string>): boolean {
  return used.has(remoteTxnFeature) || used.has('boundedCounter');
}

/** The leader's handling of logs whose regions were evicted, removed or rebuilt, and which may end in the middle of a transaction. */
export class LostLogs {
  readonly #replica: ReplicaContext;
  readonly #heartbeats: RegionHeartbeats;
  readonly #logReceiver: LogReceiver;
  /**
   * For each replaced log with held entries: its position, and since when that has not changed while all regions were
   * reachable.
   */
  readonly #stuck: Map<ReplicaId, { readonly position: string; readonly sinceMs: number }> = new Map();
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: ReplicaContext, heartbeats: RegionHeartbeats, logReceiver: LogReceiver) {
    this.#replica = replica;
    this.#heartbeats = heartbeats;
    this.#logReceiver = logReceiver;
  }

  clear(): void {
    this.#stuck.clear();
  }

  tick(): void {
    const { state, nodeContext, proposals } = this.#replica;
    if (nodeContext.now.monoMs - this.#checkedMs < checkEveryMs) return;
    this.#checkedMs = nodeContext.now.monoMs;
    const { header, regions } = state;
    // A region can also have been evicted before the upgrade.
    const shouldSwitch =
      !header.features.has(safeEvictionFeature) &&
      regions.evictedRegions().length > 0 &&
      usesEvictionSensitiveFeature(header.features);
    if (shouldSwitch) proposals.proposeOwn({ kind: 'safeEviction' });
    if (nodeContext.slices.count === 1) return;
    const known = { header, region: regions.own };
    for (const [origin, { region }] of header.origins) {
      if (isRetired(header, origin)) continue;
      // Calls can wait for a transaction of a region that is lost, and must not need an operator to evict it first.
      const isDown = region !== regions.own && !this.#heartbeats.isUp(region);
      if (isDown || isGone(origin, known)) this.#pullHeldBackEntries(origin, region);
      if (isReplaced(origin, known) || isRemoved(header, region)) this.#discardIfStuck(origin);
    }
  }

  /** Heartbeats do not report entries that a region holds back, and those may be the parts that this region lacks. */
  #pullHeldBackEntries(origin: ReplicaId, owner: RegionId): void {
    const { regions } = this.#replica.state;
    for (const { region } of regions.activeRegions())
      if (region !== owner && this.#heartbeats.isFresh(region)) this.#logReceiver.pullUnreported(region, origin);
  }

  #discardIfStuck(origin: ReplicaId): void {
    const { state, nodeContext, proposals } = this.#replica;
    const { header, regions } = state;
    const [applied, received] = [regions.applied(origin), regions.received(origin)];
    if (applied === received || !regions.activeRegions().every(({ region }) => this.#heartbeats.isFresh(region)))
      return void this.#stuck.delete(origin);
    const position = `${applied}/${received}`;
    const stuck = this.#stuck.get(origin);
    if (stuck?.position !== position) this.#stuck.set(origin, { position, sinceMs: nodeContext.now.monoMs });
    else if (nodeContext.now.monoMs - stuck.sinceMs >= discardAfterMs && header.features.has(safeEvictionFeature))
      proposals.proposeOwn({ kind: 'discardHeld', origin });
  }
}
