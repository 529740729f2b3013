import type { Causality, Seen } from '@skerry/replica';
import { dotFromText, type Dot } from '@skerry/crdt';

/** Identifies one of the session's own quorum-less writes. */
interface OwnWrite {
  readonly partition: number;
  readonly dot: Dot;
  /** Returns true once reads need not wait for the write, because it is settled or may have been lost with its disk. */
  readonly isMoot: () => boolean;
}

/**
 * A session token: the positions and writes that a session has seen (docs/internals/replication.md). Its reads require
 * them on every node.
 */
export class Token {
  readonly #positions: Map<number, Map<Seen['partitions'][number]['positions'][number]['origin'], number>> = new Map();
  #own: OwnWrite[] = [];

  /** Merges in the positions that a node had applied when it sent a response. */
  fold({ partitions }: Seen): void {
    for (const { partition, positions } of partitions) {
      const known = this.#positions.get(partition) ?? new Map();
      this.#positions.set(partition, known);
      for (const { origin, sequence } of positions) known.set(origin, Math.max(sequence, known.get(origin) ?? 0));
    }
  }

  /** Records that a node accepted a quorum-less write of this session. */
  wrote(receipt: string, isMoot: () => boolean): void {
    const [, partition, text = ''] = receipt.split(':');
    const dot = dotFromText(text);
    if (dot !== null) this.#own.push({ partition: Number(partition), dot, isMoot });
  }

  /** Returns what a read of the partition must wait for, or undefined if the session has seen nothing of it. */
  of(partition: number): Causality | undefined {
    this.#own = this.#own.filter(({ isMoot }) => !isMoot());
    const positions = Array.from(this.#positions.get(partition) ?? [], ([origin, sequence]) => ({
      origin,
      sequence,
    })).filter(({ sequence }) => sequence > 0);
    const dots = this.#own.filter((own) => own.partition === partition).map(({ dot }) => dot);
    return positions.length + dots.length === 0 ? undefined : { positions, dots };
  }
}
