import type { NodeContext } from '../node/node-context.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

/** A write rate must be sustained this long, because a short burst does not justify an irreversible split. */
const measurementMs = 60_000;
/** The number of records that one tick examines. */
const recordsPerStep = 128;
const bytesPerStep = 256 * 1_024;

/** One measurement of a partition. */
interface Measurement {
  readonly sinceMs: number;
  /**
   * The length of this region's log at `sinceMs`. Writes from other regions do not count, because they arrive in bursts
   * after a network partition.
   */
  readonly writes: number;
  /** The size of the keys and values before the storage key `next`. `next` is null once all are counted. */
  bytes: number;
  next: string | null;
}

/**
 * Repeatedly measures the partitions that this node leads against `limits.splitAboveBytes` and
 * `limits.splitAboveWritesPerSecond`.
 */
export class PartitionLoadMeter {
  readonly #nodeContext: NodeContext;
  /** Keyed by state machine, so that a split or snapshot, which replaces it, starts a new measurement. */
  readonly #measurements: WeakMap<ReplicaContext['state'], Measurement> = new WeakMap();

  constructor(nodeContext: NodeContext) {
    this.#nodeContext = nodeContext;
  }

  /**
   * Advances the measurements by one step. Only partitions with the modulus `wanted` count, because the others will
   * split anyway.
   */
  isAnyTooLarge(replicas: readonly ReplicaContext[], wanted: number): boolean {
    const { splitAboveBytes, splitAboveWritesPerSecond } = this.#nodeContext.options.limits;
    if (splitAboveBytes === 0 && splitAboveWritesPerSecond === 0) return false;
    return replicas.some((one) => one.isLeader && one.slice.modulus === wanted && this.#isTooLarge(one));
  }

  #isTooLarge({ state }: ReplicaContext): boolean {
    const { now, options } = this.#nodeContext;
    const { splitAboveBytes, splitAboveWritesPerSecond } = options.limits;
    const writes = state.regions.received(state.header.origin);
    const next = splitAboveBytes === 0 ? null : state.keys.userFrom;
    const measurement = this.#measurements.get(state) ?? { sinceMs: now.monoMs, writes, bytes: 0, next };
    this.#measurements.set(state, measurement);
    countBytes(state, measurement);
    const elapsedMs = now.monoMs - measurement.sinceMs;
    if (measurement.next === null && elapsedMs >= measurementMs) this.#measurements.delete(state);
    const isBusy =
      elapsedMs >= measurementMs && ((writes - measurement.writes) * 1_000) / elapsedMs > splitAboveWritesPerSecond;
    return (splitAboveBytes > 0 && measurement.bytes > splitAboveBytes) || (splitAboveWritesPerSecond > 0 && isBusy);
  }
}

function countBytes(state: ReplicaContext['state'], measurement: Measurement): void {
  if (measurement.next === null) return;
  const untilBytes = measurement.bytes + bytesPerStep;
  const records = state.keyRecords({ from: measurement.next, to: state.keys.userTo, limit: recordsPerStep });
  measurement.next = null;
  for (const { key, value } of records) {
    measurement.bytes += key.length - state.keys.userFrom.length + value.length;
    measurement.next = `${key}\0`;
    if (measurement.bytes >= untilBytes) return;
  }
}
