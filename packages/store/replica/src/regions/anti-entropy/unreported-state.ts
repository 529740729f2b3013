import type { RegionId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import type { LogPosition } from '../frames/link-message.ts';
import type { LogReceiver } from '../log/log-receiver.ts';
import type { RegionHeartbeats } from '../beats/region-heartbeats.ts';

/** Anti-entropy can reveal half of a transaction, so the held-back parts of a lost region first get this long for `LostLogs` to complete them. */
const heldWaitMs = 6_000;

interface UnreportedStateParts {
  readonly heartbeats: RegionHeartbeats;
  readonly logReceiver: LogReceiver;
  readonly antiEntropy: AntiEntropy;
}

/** A region that has what a call waits for, and its positions. */
interface Source {
  readonly region: RegionId;
  readonly positions: readonly LogPosition[];
}

/** Runs on the leader, and fetches what a call waits for although no heartbeat shows that it is missing (I19, I37). */
export class UnreportedState {
  readonly #replica: ReplicaContext;
  readonly #parts: UnreportedStateParts;
  readonly #pulledMs: Map<RegionId, number> = new Map();
  /** The first and the latest time at which calls have waited in vain, although the logs had nothing more. */
  #stuck = { sinceMs: 0, lastMs: Number.NEGATIVE_INFINITY };

  constructor(replica: ReplicaContext, parts: UnreportedStateParts) {
    this.#replica = replica;
    this.#parts = parts;
  }

  /** Pulls the entries that follow a held-back one, if the region that wrote them is silent or has another log now. */
  pull({ region: source, positions }: Source): void {
    const { state, nodeContext } = this.#replica;
    const { now, options } = nodeContext;
    if (now.monoMs - (this.#pulledMs.get(source) ?? -Infinity) < options.timing.linkHeartbeatMs) return;
    for (const position of positions) {
      const { origin, applied, received } = position;
      if (received <= Math.max(applied, state.regions.received(origin)) || this.#isWritten(position)) continue;
      this.#pulledMs.set(source, now.monoMs);
      this.#parts.logReceiver.pullUnreported(source, origin);
    }
  }

  /** Call it when a wait has lasted long. If this region has all of the source's entries, their states differ at equal positions. */
  compare({ region, positions }: Source): void {
    const { state, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    if (positions.some(({ origin, received }) => state.regions.received(origin) < received)) return;
    const held = positions.filter(({ origin, received }) => state.regions.applied(origin) < received);
    // The rest of a living region's transaction is on its way.
    if (held.some((position) => this.#isWritten(position))) return;
    const sinceMs = monoMs - this.#stuck.lastMs < heldWaitMs / 2 ? this.#stuck.sinceMs : monoMs;
    this.#stuck = { sinceMs, lastMs: monoMs };
    if (held.length === 0 || monoMs - sinceMs >= heldWaitMs) this.#parts.antiEntropy.begin(region);
  }

  /** True if the log's region is alive and still writes it. */
  #isWritten({ origin, region }: LogPosition): boolean {
    const { heartbeats } = this.#parts;
    const { liveness } = this.#replica.nodeContext;
    if (heartbeats.of(region)?.heartbeat.origin !== origin) return false;
    return liveness.isAlive(region, heartbeats.lastReceivedMs(region), liveness.retryMs(region));
  }
}
