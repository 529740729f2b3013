import type { RegionId, ReplicaId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import type { LinkMessage } from './link-message.ts';
import type { Flow } from '../turn/pace.ts';
import { Batcher, batchings } from '../turn/batcher.ts';

/** A region that has not pulled for this long gets no more entries until it pulls again. */
const lapseMs = 5_000;

/** The progress of sending one log to one region. `next` is the next entry to send. */
interface Outlet {
  next: number;
  readonly batcher: Batcher;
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
  readonly #byRegion: Map<RegionId, Map<ReplicaId, Outlet>> = new Map();

  constructor(partition: PartitionCore, send: (to: RegionId, message: LinkMessage) => void) {
    this.#partition = partition;
    this.#send = send;
  }

  pulled(from: RegionId, { origin, from: next, again }: Extract<LinkMessage, { kind: 'pull' }>): void {
    const state = this.#partition.state.header.origins.get(origin);
    if (state === undefined) return;
    if (next < state.first) return this.#send(from, { kind: 'trimmed', origin, first: state.first });
    const outlets = this.#byRegion.get(from) ?? new Map<ReplicaId, Outlet>();
    this.#byRegion.set(from, outlets);
    const { monoMs } = this.#partition.turn.now;
    let outlet = outlets.get(origin);
    outlet?.flow.arrived(next - 1, monoMs);
    if (outlet === undefined || again || next > outlet.next || outlet.flow.isLost(monoMs)) {
      outlet?.flow.end();
      const flow = this.#partition.turn.link.pace(from).flow();
      outlet = { next, batcher: new Batcher(batchings.toRegion), pulledMs: monoMs, flow };
      outlets.set(origin, outlet);
    }
    outlet.pulledMs = monoMs;
  }

  /** True while entries wait for their batch, or for room in a window that all partitions share. */
  get isWaiting(): boolean {
    const { origins } = this.#partition.state.header;
    for (const outlets of this.#byRegion.values())
      for (const [origin, { next }] of outlets) if (next <= (origins.get(origin)?.applied ?? 0)) return true;
    return false;
  }

  /**
   * Sends new log entries, as far as the congestion windows allow. `isAwaited` skips the batching delay, because a call
   * waits for replication.
   */
  flush(isAwaited: boolean): void {
    const { state, turn } = this.#partition;
    for (const [region, outlets] of this.#byRegion) {
      const { pieceBytes } = turn.link.pace(region);
      for (const [origin, outlet] of outlets) {
        const log = state.header.origins.get(origin);
        if (log === undefined || turn.now.monoMs - outlet.pulledMs > lapseMs) {
          outlet.flow.end();
          outlets.delete(origin);
          continue;
        }
        if (!isAwaited && outlet.batcher.waits(turn.now.monoMs, { count: log.applied - outlet.next + 1 })) continue;
        while (outlet.next <= log.applied && outlet.flow.hasRoom) {
          if (outlet.next < log.first) {
            this.#send(region, { kind: 'trimmed', origin, first: log.first });
            outlet.flow.end();
            outlets.delete(origin);
            break;
          }
          const entries = state.values.log.read(origin, outlet.next, pieceBytes);
          if (entries.length === 0) break;
          this.#send(region, { kind: 'entries', origin, region: log.region, first: outlet.next, entries });
          const bytes = entries.reduce((sum, entry) => sum + entry.length, 0);
          outlet.next += entries.length;
          outlet.batcher.sent(turn.now.monoMs);
          outlet.flow.sent(outlet.next - 1, bytes, turn.now.monoMs);
        }
      }
    }
  }

  regionGone(region: RegionId): void {
    this.#end(this.#byRegion.get(region));
    this.#byRegion.delete(region);
  }

  clear(): void {
    for (const outlets of this.#byRegion.values()) this.#end(outlets);
    this.#byRegion.clear();
  }

  #end(outlets: ReadonlyMap<ReplicaId, Outlet> = new Map()): void {
    for (const { flow } of outlets.values()) flow.end();
  }
}
