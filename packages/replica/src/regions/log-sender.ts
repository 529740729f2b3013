import type { RegionId, ReplicaId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import { isRetired } from '../state/regions/retired-logs.ts';
import type { LinkMessage } from './link-message.ts';
import type { Flow } from '../turn/congestion-window.ts';
import { Batcher, batchPolicies } from '../turn/batcher.ts';

/** A region that acknowledges nothing for this long gets no more entries until it pulls again. An idle stream stays open. */
const streamIdleMsMax = 5_000;

/** The progress of sending one log to one region. `next` is the next entry to send. */
interface LogStream {
  next: number;
  readonly batcher: Batcher;
  /** The last time that the region pulled, or had acknowledged everything. */
  pulledMs: number;
  /** Tracks the entries in flight. */
  readonly flow: Flow;
}

/**
 * Sends region logs from the leader. Other regions pull from their positions, and the leader streams the entries as
 * fast as they acknowledge them.
 */
export class LogSender {
  readonly #partition: PartitionCore;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #byRegion: Map<RegionId, Map<ReplicaId, LogStream>> = new Map();

  constructor(partition: PartitionCore, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#send = send;
  }

  onPull(from: RegionId, { origin, from: next, again }: Extract<LinkMessage, { kind: 'pull' }>): void {
    const state = this.#partition.state.header.origins.get(origin);
    // A relay may be asked for a log before its first entry has arrived.
    if (state !== undefined && next < state.first)
      return this.#send(from, { kind: 'trimmed', origin, first: state.first });
    const streams = this.#byRegion.get(from) ?? new Map<ReplicaId, LogStream>();
    this.#byRegion.set(from, streams);
    const { monoMs } = this.#partition.turn.now;
    let stream = streams.get(origin);
    stream?.flow.recordAck(next - 1, monoMs);
    if (stream === undefined || again || next > stream.next || stream.flow.isLost(monoMs)) {
      stream?.flow.end();
      const flow = this.#partition.turn.link.windowOf(from).newFlow();
      stream = { next, batcher: new Batcher(batchPolicies.toRegion), pulledMs: monoMs, flow };
      streams.set(origin, stream);
    }
    stream.pulledMs = monoMs;
  }

  /** The number of logs that are streamed to the region, and need no further pull. */
  streamCount(region: RegionId): number {
    const { monoMs } = this.#partition.turn.now;
    let count = 0;
    for (const { flow } of this.#byRegion.get(region)?.values() ?? []) if (!flow.isLost(monoMs)) count++;
    return count;
  }

  /** True while entries wait for their batch, or for room in a window that all partitions share. */
  get isWaiting(): boolean {
    const { origins } = this.#partition.state.header;
    for (const streams of this.#byRegion.values())
      for (const [origin, { next }] of streams) if (next <= (origins.get(origin)?.applied ?? 0)) return true;
    return false;
  }

  /**
   * Sends new log entries, as far as the congestion windows allow. `isAwaited` skips the batching delay, because a call
   * waits for replication.
   */
  flush(isAwaited: boolean): void {
    const { state, turn } = this.#partition;
    for (const [region, streams] of this.#byRegion) {
      if (state.header.regions.get(region)?.outSince !== null) {
        this.regionGone(region);
        continue;
      }
      for (const [origin, stream] of streams) {
        const log = state.header.origins.get(origin);
        if (stream.flow.bytes === 0) stream.pulledMs = turn.now.monoMs;
        const isOver = isRetired(state.header, origin) && stream.next > (log?.applied ?? 0);
        if (isOver || turn.now.monoMs - stream.pulledMs > streamIdleMsMax) {
          stream.flow.end();
          streams.delete(origin);
          continue;
        }
        if (log === undefined) continue;
        if (!isAwaited && stream.batcher.shouldWait(turn.now.monoMs, { count: log.applied - stream.next + 1 }))
          continue;
        while (stream.next <= log.applied && stream.flow.hasRoom) {
          if (stream.next < log.first) {
            this.#send(region, { kind: 'trimmed', origin, first: log.first });
            stream.flow.end();
            streams.delete(origin);
            break;
          }
          const entries = state.values.log.read(origin, stream.next, turn.link.windowOf(region).pieceBytes);
          if (entries.length === 0) break;
          this.#send(region, { kind: 'entries', origin, region: log.region, first: stream.next, entries });
          const bytes = entries.reduce((sum, entry) => sum + entry.length, 0);
          stream.next += entries.length;
          stream.batcher.recordSend(turn.now.monoMs);
          stream.flow.recordSend(stream.next - 1, bytes, turn.now.monoMs);
        }
      }
    }
  }

  regionGone(region: RegionId): void {
    this.#end(this.#byRegion.get(region));
    this.#byRegion.delete(region);
  }

  clear(): void {
    for (const streams of this.#byRegion.values()) this.#end(streams);
    this.#byRegion.clear();
  }

  #end(streams: ReadonlyMap<ReplicaId, LogStream> = new Map()): void {
    for (const { flow } of streams.values()) flow.end();
  }
}
