import { type ReplicaId, replicaId } from '@skerry/base';
import { parseReceipt, type After } from '@skerry/protocol';
import { dropCoveredMarks, isOfKey, positionsOfKey, type Causality, type KeyAnswer, type Seen } from '@skerry/replica';
import { HttpError } from './problem.ts';

/** Header of requests and answers: a caller that hands back what it got last reads what it has seen or written, anywhere. */
export const sessionHeader = 'skerry-session';

/** Quorum-less writes of one caller and partition that are waited for; above this the oldest is not. */
const dotsMax = 100;

/**
 * Of the header's value. Proxies take 4 KiB for all headers of an answer together (nginx), programs 16 KiB (Node): with a longer
 * one, a write that was accepted would look as if it had failed. What a caller saw the longest time ago is left out.
 */
const readBytesMax = 1_800;
const writtenBytesMax = 1_000;

const part = /^(0|[1-9][0-9]{0,4}):([^:]*):([^:]*)$/;
const item = /^([0-9a-f]{1,12})-(0|[1-9][0-9]{0,15})$/;

interface OneKey {
  readonly key: string;
  readonly roots: number;
}

/** What has been seen of one partition: entries by origin, and quorum-less writes that no position covers yet. */
interface SeenPart {
  readonly positions: Map<ReplicaId, number>;
  dots: Causality['dots'];
}

/**
 * What an HTTP caller has seen, by partition (I13). As text, partitions are joined by `/`:
 * `PARTITION:ORIGIN-SEQUENCE+…:REPLICA-SEQUENCE+…`, replicas in hexadecimal.
 */
export class CausalToken {
  readonly #parts = new Map<number, SeenPart>();

  /** Throws {@link HttpError} for what {@link toString} does not make, or a partition that is not there. */
  static parse(text: string, partitionCount: number): CausalToken {
    const token = new CausalToken();
    for (const piece of text === '' ? [] : text.split('/')) {
      const match = part.exec(piece);
      if (match === null || Number(match[1]) >= partitionCount) throw bad();
      const positions = new Map(parseItems(match[2] ?? '').map(({ replica, sequence }) => [replica, sequence]));
      token.#parts.set(Number(match[1]), { positions, dots: parseItems(match[3] ?? '') });
    }
    return token;
  }

  /** What has been seen of one partition, or of all if it is null. */
  after(only: number | null): After['partitions'] {
    return [...this.#parts].flatMap(([partition, { positions, dots }]) =>
      only === null || only === partition
        ? { partition, positions: Array.from(positions, ([origin, sequence]) => ({ origin, sequence })), dots }
        : [],
    );
  }

  /**
   * The caller gets an answer that rests on this. `only`: it is about one key, in a region that began with so many partitions. What came of the
   * partition by splits and has other keys would only take room.
   */
  fold({ partition, positions, promoted }: Seen['partitions'][number], only: OneKey | null = null): void {
    const known = this.#part(partition);
    for (const { origin, sequence } of only === null ? positions : positionsOfKey(positions, only.key, only.roots)) {
      known.positions.set(origin, Math.max(sequence, known.positions.get(origin) ?? 0));
    }
    dropCoveredMarks(known.positions, positions);
    // Those are settled in entries that these positions cover.
    known.dots = known.dots.filter(
      (dot) =>
        dot.replica !== promoted.replica ||
        dot.sequence > promoted.sequence ||
        (only !== null && !isOfKey(dot, only.key, only.roots)),
    );
  }

  /** The caller gets this answer; if it was a quorum-less write, it is in no log yet. */
  wrote({ receipt }: KeyAnswer): void {
    const name = receipt === undefined ? null : parseReceipt(receipt);
    if (name === null) return;
    const known = this.#part(name.partition);
    known.dots = [...known.dots, name.dot].slice(-dotsMax);
  }

  toString(): string {
    const pieces = Array.from(this.#parts, ([partition, { positions, dots }]) => ({
      partition,
      positions: Array.from(positions, ([replica, sequence]) => itemText(replica, sequence)).join('+'),
      dots: dots.map(({ replica, sequence }) => itemText(replica, sequence)),
      /** So many of the last dots are told. */
      told: 0,
    })).reverse();
    let left = readBytesMax;
    const fits = ({ length }: string): boolean => {
      left -= length + 1;
      return left >= 0;
    };
    const kept = pieces.filter(({ partition, positions }) => fits(`${partition}:${positions}:`));
    left = Math.max(0, left) + writtenBytesMax;
    // The last write of each partition, then the last but one, and so on.
    const roundsMax = Math.max(0, ...kept.map(({ dots }) => dots.length));
    for (let round = 0; round < roundsMax; round++)
      for (const piece of kept) {
        const dot = piece.dots.at(-1 - round);
        if (dot !== undefined && fits(dot)) piece.told++;
      }
    return kept
      .reverse()
      .map(({ partition, positions, dots, told }) => {
        return `${partition}:${positions}:${dots.slice(dots.length - told).join('+')}`;
      })
      .join('/');
  }

  #part(partition: number): SeenPart {
    const known = this.#parts.get(partition) ?? { positions: new Map<ReplicaId, number>(), dots: [] };
    // The one that was used last comes last.
    this.#parts.delete(partition);
    this.#parts.set(partition, known);
    return known;
  }
}

function parseItems(text: string): Causality['dots'] {
  return (text === '' ? [] : text.split('+')).map((piece) => {
    const match = item.exec(piece);
    const sequence = Number(match?.[2]);
    if (match === null || !Number.isSafeInteger(sequence)) throw bad();
    return { replica: replicaId(Number.parseInt(match[1] ?? '', 16)), sequence };
  });
}

function itemText(replica: ReplicaId, sequence: number): string {
  return `${replica.toString(16)}-${sequence}`;
}

function bad(): HttpError {
  return new HttpError('BAD_REQUEST', `${sessionHeader}: not a valid session token for this cluster`);
}
