import type { Partition } from '../partition.ts';
import type { Turn } from '../turn/turn.ts';

/** A write rate must be sustained this long, because a short burst does not justify an irreversible split. */
const roundMs = 60_000;
/** The number of records that one tick examines. */
const stepRecords = 128;
const stepBytes = 256 * 1_024;

/** One measurement of a partition. */
interface Round {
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
  readonly #turn: Turn;
  /** Keyed by state machine, so that a split or snapshot, which replaces it, starts a new measurement. */
  readonly #rounds: WeakMap<Partition['state'], Round> = new WeakMap();

  constructor(turn: Turn) {
    this.#turn = turn;
  }

  /**
   * Advances the measurements by one step. Only partitions with the modulus `wanted` count, because the others will
   * split anyway.
   */
  isAnyTooLarge(partitions: readonly Partition[], wanted: number): boolean {
    const { splitAboveBytes, splitAboveWritesPerSecond } = this.#turn.options.limits;
    if (splitAboveBytes === 0 && splitAboveWritesPerSecond === 0) return false;
    return partitions.some((one) => one.isLeader && one.slice.modulus === wanted && this.#isTooLarge(one));
  }

  #isTooLarge({ state }: Partition): boolean {
    const { now, options } = this.#turn;
    const { splitAboveBytes, splitAboveWritesPerSecond } = options.limits;
    const writes = state.regions.received(state.header.origin);
    const next = splitAboveBytes === 0 ? null : state.keys.userFrom;
    const round = this.#rounds.get(state) ?? { sinceMs: now.monoMs, writes, bytes: 0, next };
    this.#rounds.set(state, round);
    count(state, round);
    const tookMs = now.monoMs - round.sinceMs;
    if (round.next === null && tookMs >= roundMs) this.#rounds.delete(state);
    const isBusy = tookMs >= roundMs && ((writes - round.writes) * 1_000) / tookMs > splitAboveWritesPerSecond;
    return (splitAboveBytes > 0 && round.bytes > splitAboveBytes) || (splitAboveWritesPerSecond > 0 && isBusy);
  }
}

function count(state: Partition['state'], round: Round): void {
  if (round.next === null) return;
  const untilBytes = round.bytes + stepBytes;
  const records = state.keyRecords({ from: round.next, to: state.keys.userTo, limit: stepRecords });
  round.next = null;
  for (const { key, value } of records) {
    round.bytes += key.length - state.keys.userFrom.length + value.length;
    round.next = `${key}\0`;
    if (round.bytes >= untilBytes) return;
  }
}
