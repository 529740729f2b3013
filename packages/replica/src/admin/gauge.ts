import type { Partition } from '../partition.ts';
import type { Turn } from '../turn/turn.ts';

/** A rate counts if it is kept up for so long: a burst is no reason for what cannot be undone. */
const roundMs = 60_000;
/** Records that one tick looks at. */
const stepRecords = 128;
const stepBytes = 256 * 1_024;

/** What is being measured of one partition. */
interface Round {
  readonly sinceMs: number;
  /** Writes that it had taken then. Those of other regions may come in floods, after a cut. */
  readonly writes: number;
  /** Of its keys and values before `next`; null: all are counted. */
  bytes: number;
  next: string | null;
}

/** Leaders measure their partitions against `limits.splitAboveBytes` and `limits.splitAboveWritesPerSecond`, round after round. */
export class Gauge {
  readonly #turn: Turn;
  /** By state, which is another one after a split or a snapshot. */
  readonly #rounds: WeakMap<Partition['state'], Round> = new WeakMap();

  constructor(turn: Turn) {
    this.#turn = turn;
  }

  /** One step. Only partitions of the modulus `wanted` count: the others split anyway. */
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
