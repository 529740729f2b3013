import type { SessionToken } from '../session/token.ts';

/**
 * How long a partition stays on the main connection after a quorum-less write. More such writes are likely, and
 * changing routes each time costs more than the extra hop.
 */
const keptMs = 10_000;

/**
 * The partitions that this client writes without a quorum. The node that accepted such a write promotes it before it serves a
 * consistent call for the key, but the leader may not know of it yet. All calls for these partitions therefore use the main connection.
 */
export class LocalWrites {
  readonly #token: SessionToken;
  readonly #partitions = new Map<number, { open: number; untilMs: number }>();

  constructor(token: SessionToken) {
    this.#token = token;
  }

  sent(partition: number, nowMs: number): void {
    let known = this.#partitions.get(partition);
    if (known === undefined) this.#partitions.set(partition, (known = { open: 0, untilMs: 0 }));
    known.open++;
    known.untilMs = nowMs + keptMs;
  }

  /** Records that a write is no longer in flight, because it has a response or its connection was lost. */
  left(partition: number): void {
    const known = this.#partitions.get(partition);
    if (known !== undefined) known.open--;
  }

  /** True if a write may not be promoted yet, or more are likely to follow. */
  isAny(partition: number, nowMs: number): boolean {
    const known = this.#partitions.get(partition);
    if (known !== undefined && (known.open > 0 || nowMs < known.untilMs)) return true;
    return this.#token.hasOwn(partition);
  }
}
