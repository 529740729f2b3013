import type { RegionId, ReplicaId } from '@skerry/base';
import type { OriginPosition } from '../../state/regions/region-log.ts';
import type { Beat, BeatAck, BeatItems } from '../frames/beat-message.ts';
import type { Heartbeat } from '../frames/link-message.ts';

/** The whole report of another region, as of its latest beat, which arrived at `atMs`. */
export interface BeatCopy {
  readonly beat: Beat;
  readonly atMs: number;
  readonly items: BeatItems;
  /** The same object for as long as its own fields do not change. */
  readonly heartbeat: Heartbeat;
}

/** Rebuilds the reports of other regions from their beats. Every replica has its own copies. */
export class BeatCopies {
  readonly #byRegion: Map<RegionId, BeatCopy> = new Map();

  of(region: RegionId): BeatCopy | null {
    return this.#byRegion.get(region) ?? null;
  }

  /**
   * Applies a beat. The result is `outdated` if the copy is already as recent, and `incomplete` if the beat builds on a
   * version that this replica does not have.
   */
  apply(from: RegionId, beat: Beat, atMs: number): BeatCopy | 'outdated' | 'incomplete' {
    const latest = this.#byRegion.get(from);
    const known = latest?.beat.series === beat.series ? latest : undefined;
    if (known !== undefined && beat.sequence <= known.beat.sequence) return 'outdated';
    if (beat.base > (known?.beat.version ?? 0)) return 'incomplete';
    const report = known?.beat.version === beat.version ? known : merged(known, beat);
    if (report === null) return 'incomplete';
    const copy = { beat, atMs, items: report.items, heartbeat: report.heartbeat };
    this.#byRegion.set(from, copy);
    return copy;
  }

  /** Acknowledges the copy, unless it is older than `ageMsMax`. */
  ackOf(region: RegionId, nowMs: number, ageMsMax: number): BeatAck | null {
    const copy = this.#byRegion.get(region);
    if (copy === undefined || nowMs - copy.atMs > ageMsMax) return null;
    const { series, version, sentMs } = copy.beat;
    return { series, version, sentMs: sentMs + Math.floor(nowMs - copy.atMs) };
  }

  forget(region: RegionId): void {
    this.#byRegion.delete(region);
  }
}

/** The copy's latest beat, with everything that a replica without a copy needs. */
export function completeBeat({ beat, items, heartbeat }: BeatCopy): Beat {
  return { ...beat, base: 0, positions: heartbeat.positions, items };
}

function merged(known: BeatCopy | undefined, beat: Beat): Pick<BeatCopy, 'items' | 'heartbeat'> | null {
  const items = { ...known?.items, ...beat.items };
  if (known !== undefined && !changesHeartbeat(beat)) return { items, heartbeat: known.heartbeat };
  const { origin, digest, nodes = [], regions = [] } = items;
  if (origin === undefined || digest === undefined) return null;
  const byOrigin: Map<ReplicaId, OriginPosition> = new Map();
  for (const position of [...(known?.heartbeat.positions ?? []), ...beat.positions])
    byOrigin.set(position.origin, position);
  const positions = [...byOrigin.values()];
  return { items, heartbeat: { kind: 'heartbeat', origin, positions, digest, wallMs: beat.wallMs, nodes, regions } };
}

function changesHeartbeat({ positions, items }: Beat): boolean {
  return positions.length > 0 || (items.origin ?? items.digest ?? items.nodes ?? items.regions) !== undefined;
}
