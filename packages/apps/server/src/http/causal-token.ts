import { type ReplicaId, replicaId } from '@skerry/base';
import { isLifeMarkOf, lifeMarkOf, parseReceipt, type After } from '@skerry/protocol';
import {
  dropCoveredMarks,
  coversKey,
  positionsOfKey,
  type Causality,
  type KeyAnswer,
  type Seen,
} from '@skerry/replica';
import { HttpError } from './problem.ts';

/**
 * The request and response header for the session token. A caller that sends back its latest token gets
 * read-your-writes and monotonic reads on any node.
 */
export const sessionHeader = 'skerry-session';

/** The most quorum-less writes that a token tracks per partition. Beyond this, the oldest is dropped. */
const dotsMax = 100;

/**
 * The size budgets of the header value, for positions and for dots. Proxies limit all response headers together to 4
 * KiB (nginx), and applications to 16 KiB (Node), so a longer token would make an accepted write appear to fail. The
 * least recently used partitions are dropped first.
 */
const positionBytesMax = 1_800;
const dotBytesMax = 1_000;

const partitionPattern = /^(0|[1-9][0-9]{0,4}):([^:]*):([^:]*)$/;
const itemPattern = /^([0-9a-f]{1,12})-(0|[1-9][0-9]{0,15})$/;

/** A key, and the region's number of initial partitions (`roots`). */
interface KeyScope {
  readonly key: string;
  readonly roots: number;
}

/**
 * The session's state for one partition: log positions by origin, and the dots of quorum-less writes that no position
 * covers yet.
 */
interface PartitionState {
  readonly positions: Map<ReplicaId, number>;
  dots: Causality['dots'];
}

/**
 * The session token of an HTTP caller: the writes that it has seen, by partition (I13). A *position* is a sequence
 * number in the log of one region (its origin). A *dot* identifies a quorum-less write by its replica and sequence
 * number, until the write is promoted into a log.
 *
 * The text form joins partitions with `/`. Each is `PARTITION:ORIGIN-SEQUENCE+…:REPLICA-SEQUENCE+…`, with origins and
 * replicas in hexadecimal.
 */
export class CausalToken {
  readonly #partitions = new Map<number, PartitionState>();

  /** Throws {@link HttpError} if the text is malformed or names a partition that does not exist. */
  static parse(text: string, partitionCount: number): CausalToken {
    const token = new CausalToken();
    for (const piece of text === '' ? [] : text.split('/')) {
      const match = partitionPattern.exec(piece);
      if (match === null || Number(match[1]) >= partitionCount) throw invalidToken();
      const positions = new Map(parseItems(match[2] ?? '').map(({ replica, sequence }) => [replica, sequence]));
      token.#partitions.set(Number(match[1]), { positions, dots: parseItems(match[3] ?? '') });
    }
    return token;
  }

  /** Returns the positions and dots of one partition, or of all partitions if `only` is null. */
  after(only: number | null): After['partitions'] {
    return [...this.#partitions].flatMap(([partition, { positions, dots }]) =>
      only === null || only === partition ? { partition, positions: listOf(positions), dots } : [],
    );
  }

  /**
   * Merges the applied positions on which a response depends. If `only` is set, the response concerns one key, and the
   * positions of split partitions that do not hold the key are omitted to save space.
   */
  mergeApplied({ partition, positions, promoted }: Seen['partitions'][number], only: KeyScope | null = null): void {
    const known = this.#touchPartition(partition);
    for (const { origin, sequence } of only === null ? positions : positionsOfKey(positions, only.key, only.roots)) {
      known.positions.set(origin, Math.max(sequence, known.positions.get(origin) ?? 0));
    }
    const lifeMarks = listOf(known.positions).filter((one) => known.dots.some((dot) => isLifeMarkOf(one, dot)));
    for (const { origin } of lifeMarks) known.positions.delete(origin);
    dropCoveredMarks(known.positions, positions);
    // Drop the dots that have been promoted, because the positions cover their log entries.
    known.dots = known.dots.filter(
      (dot) =>
        dot.replica !== promoted.replica ||
        dot.sequence > promoted.sequence ||
        (only !== null && !coversKey(dot, only.key, only.roots)),
    );
    for (const mark of lifeMarks)
      if (known.dots.some((dot) => isLifeMarkOf(mark, dot))) known.positions.set(mark.origin, 0);
  }

  /** Replaces the token with the positions of a node, which has all of its writes that still exist. */
  giveUp({ partitions }: Seen): void {
    for (const seen of partitions) if (this.#partitions.delete(seen.partition)) this.mergeApplied(seen);
  }

  /** Records the dot of a quorum-less write, which is not in any log yet, and the region's life unless that is 0. */
  recordWrite({ receipt }: KeyAnswer, life = 0): void {
    const name = receipt === undefined ? null : parseReceipt(receipt);
    if (name === null) return;
    const known = this.#touchPartition(name.partition);
    known.dots = [...known.dots, name.dot].slice(-dotsMax);
    if (life !== 0) known.positions.set(lifeMarkOf(name.dot, life), 0);
  }

  toString(): string {
    const pieces = Array.from(this.#partitions, ([partition, { positions, dots }]) => ({
      partition,
      positions: positionsText(positions),
      dots: dots.map(({ replica, sequence }) => itemText(replica, sequence)),
      /** How many of the newest dots fit in the token. */
      told: 0,
    })).reverse();
    let bytesLeft = positionBytesMax;
    const fits = ({ length }: string): boolean => {
      bytesLeft -= length + 1;
      return bytesLeft >= 0;
    };
    const kept = pieces.filter(({ partition, positions }) => fits(`${partition}:${positions}:`));
    bytesLeft = Math.max(0, bytesLeft) + dotBytesMax;
    // Add the newest dot of each partition, then the second newest, and so on.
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

  #touchPartition(partition: number): PartitionState {
    const known = this.#partitions.get(partition) ?? { positions: new Map<ReplicaId, number>(), dots: [] };
    // Reinsert the partition to keep the map in least-recently-used order.
    this.#partitions.delete(partition);
    this.#partitions.set(partition, known);
    return known;
  }
}

function listOf(positions: ReadonlyMap<ReplicaId, number>): Causality['positions'] {
  return Array.from(positions, ([origin, sequence]) => ({ origin, sequence }));
}

function parseItems(text: string): Causality['dots'] {
  return (text === '' ? [] : text.split('+')).map((piece) => {
    const match = itemPattern.exec(piece);
    const sequence = Number(match?.[2]);
    if (match === null || !Number.isSafeInteger(sequence)) throw invalidToken();
    return { replica: replicaId(Number.parseInt(match[1] ?? '', 16)), sequence };
  });
}

/** Omits the earliest positions if one partition has more than fit into the header. */
function positionsText(positions: ReadonlyMap<ReplicaId, number>): string {
  const text = Array.from(positions, ([replica, sequence]) => itemText(replica, sequence)).join('+');
  const excess = text.length - (positionBytesMax - '65535::/'.length);
  return excess <= 0 ? text : text.slice(text.indexOf('+', excess - 1) + 1);
}

function itemText(replica: ReplicaId, sequence: number): string {
  return `${replica.toString(16)}-${sequence}`;
}

function invalidToken(): HttpError {
  return new HttpError('BAD_REQUEST', `${sessionHeader}: not a valid session token for this cluster`);
}
