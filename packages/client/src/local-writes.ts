import type { SessionToken } from './token.ts';

/** Whoever has just written so will do it again: going straight meanwhile would cost more than it saves. */
const keptMs = 10_000;

/**
 * Partitions that this client writes without a quorum. The node that took such a write promotes it before it serves a consistent
 * call of the key; another node may not have heard of it. So their calls all go to that node.
 */
export class LocalWrites {
  readonly #token: SessionToken;
  readonly #partitions = new Map<number, { open: number; untilMs: number }>();

  constructor(token: SessionToken) {
    this.#token = token;
  }

  sent(partition: number, nowMs: number): void {
    const untilMs = nowMs + keptMs;
    const known = this.#partitions.get(partition);
    if (known === undefined) this.#partitions.set(partition, { open: 1, untilMs });
    else {
      known.open++;
      known.untilMs = untilMs;
    }
  }

  /** It is answered, or its connection is lost. */
  left(partition: number): void {
    const known = this.#partitions.get(partition);
    if (known !== undefined) known.open--;
  }

  /** Some may not be promoted yet, or more are likely to come. */
  isAny(partition: number, nowMs: number): boolean {
    const known = this.#partitions.get(partition);
    if (known !== undefined && (known.open > 0 || nowMs < known.untilMs)) return true;
    return this.#token.hasOwn(partition);
  }
}
