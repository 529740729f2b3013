import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { RegionRecord } from '../../state/regions/region-record.ts';
import type { RegionProgress } from '../../messages/progress-message.ts';
import type { Beat } from '../frames/beat-message.ts';
import type { Beats } from '../beats/beats.ts';
import { CommitTimes } from './commit-times.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';

/** The other region's wall clock minus this node's monotonic clock was between these bounds at `atMs`. */
interface Bounds {
  readonly lowMs: number;
  readonly highMs: number;
  readonly atMs: number;
}

/** How fast two clocks are assumed to drift apart, in milliseconds per millisecond. */
const driftRate = 0.001;
/** Wider bounds, or older ones, do not count as a measurement. */
const widthMsMax = 1_000;
const ageMsMax = 10_000;

interface OutboundParts {
  readonly heartbeats: RegionHeartbeats;
  readonly beats: Beats;
}

/**
 * Tracks outbound replication for one partition: the writes that other regions have not confirmed, and those regions'
 * clocks.
 */
export class Outbound {
  readonly commitTimes: CommitTimes = new CommitTimes();
  readonly #replica: ReplicaContext;
  readonly #parts: OutboundParts;
  readonly #clocks: ClockOffsets = new ClockOffsets();

  constructor(replica: ReplicaContext, parts: OutboundParts) {
    this.#replica = replica;
    this.#parts = parts;
  }

  tick(): void {
    const { state } = this.#replica;
    if (this.commitTimes.isFull)
      this.commitTimes.downsample(
        Array.from(state.header.regions.values(), (record) => this.confirmedPosition(record) + 1),
      );
  }

  /** A beat that acknowledges one of this leader's completes a round trip. */
  onBeat(from: RegionId, beat: Beat): void {
    this.#replica.nodeContext.clocks.onRegionTime(beat.wallMs);
    if (beat.ack === null || this.#replica.id !== 0 || !this.#parts.beats.isOwnAck(beat)) return;
    const { now, routes, liveness, clocks } = this.#replica.nodeContext;
    const response = { sentMs: beat.ack.sentMs, wallMs: beat.wallMs };
    this.#clocks.recordSample(from, response, now.monoMs);
    clocks.regions.record(from, response);
    // Relays hold idle beats, so only a direct round trip measures the network.
    if (!beat.isRelayed && routes.relaysTo(from).length === 0) liveness.recordRoundTrip(from, beat.ack.sentMs);
  }

  /** The last entry of this region's log that the other region has confirmed. */
  confirmedPosition({ region, report }: RegionRecord): number {
    const { origin } = this.#replica.state.header;
    const reported = report?.positions.get(origin) ?? 0;
    const latest = this.#parts.heartbeats.of(region);
    if (latest === null) return reported;
    // A region that writes a new log was rebuilt or restored, and has lost what it had reported.
    return Math.max(latest.positions.get(origin) ?? 0, latest.heartbeat.origin === report?.origin ? reported : 0);
  }

  progress(record: RegionRecord): RegionProgress {
    const { state, nodeContext, canPropose } = this.#replica;
    const { region } = record;
    const nowMs = nodeContext.clocks.wallMs();
    const remoteWallMs = this.#clocks.estimateWallMs(region, nodeContext.now.monoMs);
    const clockOffsetMs = remoteWallMs === null ? null : Math.round(remoteWallMs - nodeContext.clocks.regionMs()) || 0;
    // A node without a leader misses new writes, and eviction discards a region's positions.
    if (!canPropose || record.outSince !== null) return { region, writes: null, oldestMs: null, clockOffsetMs };
    const confirmed = this.confirmedPosition(record);
    const writes = Math.max(0, state.regions.received(state.header.origin) - confirmed);
    const sinceMs = writes === 0 ? nowMs : this.commitTimes.commitTimeOf(state, confirmed + 1);
    const oldestMs = sinceMs === null ? null : Math.max(0, Math.round(nowMs - sinceMs));
    return { region, writes, oldestMs, clockOffsetMs };
  }
}

/**
 * The clocks of other regions, measured by round trips. A region read its clock at some time between the request and the response,
 * which bounds the offset. The bounds of all round trips are intersected, so a pause or a queue, which only widens the bounds of the
 * round trips that it delays, does not move the result.
 */
class ClockOffsets {
  readonly #bounds: Map<RegionId, Bounds> = new Map();

  /**
   * Records one round trip. `sentMs` and `monoMs` are this node's monotonic clock at the request and at the response,
   * and `wallMs` is the time that the other region reported.
   */
  recordSample(region: RegionId, { sentMs, wallMs }: { sentMs: number; wallMs: number }, monoMs: number): void {
    if (sentMs > monoMs) return;
    const sample = { lowMs: wallMs - monoMs, highMs: wallMs - sentMs, atMs: monoMs };
    const known = this.#bounds.get(region) ?? sample;
    const slackMs = (monoMs - known.atMs) * driftRate;
    const lowMs = Math.max(sample.lowMs, known.lowMs - slackMs);
    const highMs = Math.min(sample.highMs, known.highMs + slackMs);
    // Disjoint bounds mean that the remote clock was stepped, so the earlier samples are discarded.
    this.#bounds.set(region, lowMs <= highMs ? { lowMs, highMs, atMs: monoMs } : sample);
  }

  /** The other region's wall clock at `monoMs`, or null if it is unknown. */
  estimateWallMs(region: RegionId, monoMs: number): number | null {
    const bounds = this.#bounds.get(region);
    if (bounds === undefined || monoMs - bounds.atMs > ageMsMax || bounds.highMs - bounds.lowMs > widthMsMax)
      return null;
    return monoMs + (bounds.lowMs + bounds.highMs) / 2;
  }
}
