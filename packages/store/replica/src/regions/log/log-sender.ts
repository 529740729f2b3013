import { crc32, emptyBytes, type RegionId, type ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';
import type { LinkMessage } from '../frames/link-message.ts';
import type { Flow } from '../../node/traffic/congestion-window.ts';
import { LogBatches } from './log-batches.ts';
import { placeOf } from '../frames/reassembly.ts';

/** A stream that gets no acknowledgment for this long, plus the link's allowance, is suspended. An idle stream stays open. */
const streamIdleMsMax = 5_000;

/** The progress of sending one log to one region. */
interface LogStream {
  readonly to: RegionId;
  readonly origin: ReplicaId;
  /** The next entry to send, and how many of its bytes were already sent in parts. */
  next: number;
  offset: number;
  /** A copy of entry `next` while it is sent in parts. */
  large: { readonly entry: Uint8Array; readonly checksum: number } | null;
  /** The last time that the region pulled, or had acknowledged everything. */
  pulledMs: number;
  /**
   * Tracks the bytes in flight. Null while the stream is suspended: it then sends nothing until the region has either acknowledged
   * all that was sent, or reported a gap.
   */
  flow: Flow | null;
}

/**
 * Sends region logs from the leader. Other regions pull from their positions, and the leader streams the entries as
 * fast as they acknowledge them. A large entry travels in parts, so that beats can pass it.
 *
 * A late acknowledgment causes no retransmission (I29). The leader sends an empty message instead, a *probe*, which follows the
 * entries through the same queues. If they were lost, the receiver sees a gap, and pulls them again.
 */
export class LogSender {
  readonly batches: LogBatches;
  readonly #replica: ReplicaContext;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  readonly #byRegion: Map<RegionId, Map<ReplicaId, LogStream>> = new Map();

  constructor(replica: ReplicaContext, send: (to: RegionId, message: LinkMessage) => void) {
    this.#replica = replica;
    this.#send = send;
    this.batches = new LogBatches(replica);
  }

  onPull(from: RegionId, { origin, from: next, offset = 0, again }: Extract<LinkMessage, { kind: 'pull' }>): void {
    const state = this.#replica.state.header.origins.get(origin);
    // A relay may be asked for a log before its first entry has arrived.
    if (state !== undefined && next < state.first)
      return this.#send(from, { kind: 'trimmed', origin, first: state.first });
    const streams = this.#byRegion.get(from) ?? new Map<ReplicaId, LogStream>();
    this.#byRegion.set(from, streams);
    const { now, link } = this.#replica.nodeContext;
    const stream = streams.get(origin);
    stream?.flow?.recordAck(placeOf(next, offset), now.monoMs);
    const ahead = stream === undefined ? 0 : stream.next - next || stream.offset - offset;
    if (stream === undefined || again || ahead < 0 || (ahead === 0 && stream.flow === null)) {
      stream?.flow?.end();
      const flow = link.windowOf(from).newFlow();
      streams.set(origin, { to: from, origin, next, offset, large: null, pulledMs: now.monoMs, flow });
      return;
    }
    stream.pulledMs = now.monoMs;
    if (ahead > 0 && stream.flow?.isInFlight(now.monoMs) !== true) this.#probe(stream);
  }

  /** The number of logs that are streamed to the region, and need no further pull. */
  streamCount(region: RegionId): number {
    const { monoMs } = this.#replica.nodeContext.now;
    let count = 0;
    for (const { flow } of this.#byRegion.get(region)?.values() ?? []) if (flow?.isLost(monoMs) === false) count++;
    return count;
  }

  /** True while entries wait for their batch, or for room in a window that all partitions share. */
  get isWaiting(): boolean {
    const { origins } = this.#replica.state.header;
    for (const streams of this.#byRegion.values())
      for (const [origin, { next, flow }] of streams)
        if (flow !== null && next <= (origins.get(origin)?.applied ?? 0)) return true;
    return false;
  }

  /** True if some region pulls another region's log from this one. */
  get isRelaying(): boolean {
    const { origin: own, origins } = this.#replica.state.header;
    for (const streams of this.#byRegion.values())
      for (const { origin, to, flow } of streams.values())
        if (origin !== own && flow !== null && origins.get(origin)?.region !== to) return true;
    return false;
  }

  /** Sends new log entries, as far as the congestion windows allow. Those of other regions' logs are batches already, and do not wait. */
  flush(): void {
    if (this.#byRegion.size === 0) return;
    const { state } = this.#replica;
    const released = this.batches.release();
    for (const [region, streams] of this.#byRegion) {
      if (state.header.regions.get(region)?.outSince !== null) {
        this.suspend(region);
        this.#byRegion.delete(region);
        continue;
      }
      for (const stream of streams.values()) {
        if (this.#advance(stream, stream.origin === state.header.origin ? released : Infinity) === 'open') continue;
        stream.flow?.end();
        streams.delete(stream.origin);
      }
    }
  }

  /** The connection to the region is lost or silent, so the entries in flight may or may not arrive. */
  suspend(region: RegionId): void {
    for (const stream of this.#byRegion.get(region)?.values() ?? []) suspend(stream);
  }

  clear(): void {
    for (const region of this.#byRegion.keys()) this.suspend(region);
    this.#byRegion.clear();
  }

  #advance(stream: LogStream, released: number): 'open' | 'over' {
    const { state, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    const { to, origin, flow } = stream;
    const log = state.header.origins.get(origin);
    if (isRetired(state.header, origin) && stream.next > (log?.applied ?? 0)) return 'over';
    if (flow === null) return 'open';
    if (flow.bytes === 0) stream.pulledMs = monoMs;
    else if (monoMs - stream.pulledMs > streamIdleMsMax + nodeContext.liveness.allowanceMs(to)) {
      suspend(stream);
      return 'open';
    }
    if (log === undefined) return 'open';
    while (stream.next <= Math.min(released, log.applied) && flow.hasRoom) {
      if (stream.next < log.first) {
        this.#send(to, { kind: 'trimmed', origin, first: log.first });
        return 'over';
      }
      const bytes = this.#sendNext(stream, log.region);
      if (bytes === 0) break;
      flow.recordSend(placeOf(stream.next, stream.offset), bytes, monoMs);
    }
    return 'open';
  }

  /** Sends one message of the log that `writer` writes. Returns its bytes of entries, or 0 if the next entry cannot be read. */
  #sendNext(stream: LogStream, writer: RegionId): number {
    const { state, nodeContext } = this.#replica;
    const { to: region, origin, next } = stream;
    const window = nodeContext.link.windowOf(region);
    if (stream.large === null) {
      const entries = state.values.log.read(origin, next, window.pieceBytes);
      const [entry] = entries;
      if (entry === undefined) return 0;
      const isSplit = entry.length > window.pieceBytes;
      if (stream.offset >= entry.length) stream.offset = 0;
      if (!isSplit && stream.offset === 0) {
        this.#send(region, { kind: 'entries', origin, region: writer, first: next, entries });
        stream.next += entries.length;
        return entries.reduce((sum, { length }) => sum + length, 0);
      }
      stream.large = { entry: entry.slice(), checksum: crc32(entry) };
    }
    const { offset } = stream;
    const { entry, checksum } = stream.large;
    const bytes = entry.subarray(offset, offset + window.partBytes);
    this.#send(region, { kind: 'entryPart', origin, sequence: next, checksum, total: entry.length, offset, bytes });
    stream.offset += bytes.length;
    if (stream.offset === entry.length) Object.assign(stream, { next: next + 1, offset: 0, large: null });
    return bytes.length;
  }

  #probe({ to, origin, next, offset }: LogStream): void {
    const region = this.#replica.state.header.origins.get(origin)?.region ?? to;
    if (offset === 0) this.#send(to, { kind: 'entries', origin, region, first: next, entries: [] });
    else
      this.#send(to, { kind: 'entryPart', origin, sequence: next, checksum: 0, total: 0, offset, bytes: emptyBytes });
  }
}

function suspend(stream: LogStream): void {
  stream.flow?.end();
  stream.flow = stream.large = null;
}
