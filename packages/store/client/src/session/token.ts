import {
  base64Bytes,
  ByteReader,
  ByteWriter,
  crc32,
  DecodeError,
  messageOf,
  toBase64,
  urlSafe,
  type ReplicaId,
} from '@skerry/base';
import { decodeDot, dotToText, encodeDot, equalDots, type Dot } from '@skerry/crdt';
import { isLifeMarkOf, lifeMarkOf, type After, type Causality, type SeenMessage } from '@skerry/protocol';
import { SkerryError } from '../errors.ts';

/*
 * The session token records what a session has seen, which gives it read-your-writes and monotonic reads across nodes
 * and regions (I13). For each partition, it holds a position in each region's log, and the session's own pending
 * quorum-less writes.
 */

/**
 * The limit on origins per hash range. Beyond it, the origin whose position advanced least recently is dropped. A region
 * keeps one origin until it is recreated.
 */
const originsMax = 64;
/**
 * A partition that has split has positions for each of its current and former hash ranges. The high bits of a sequence
 * number hold the range's rank (see `toClientForm` in the replica package).
 */
const rankUnit = 2 ** 40;
const rankMax = 62;
/**
 * The maximum number of unsettled quorum-less writes that the token holds per partition. Beyond it, the oldest is
 * dropped.
 */
const dotsMax = 256;
const formatVersion = 1;
const nothing: After['partitions'] = [];

interface NodePartition {
  positions: ReadonlyMap<ReplicaId, number>;
  promoted: Dot;
  /** The quorum-less writes, accepted by other nodes, that a read has shown this node to have. */
  readonly confirmed: Set<string>;
  /**
   * The positions that a read has shown this node to have, although it does not report them. They belong to retired
   * logs, or to a state that was ahead of its logs. For such a position, a node waits for the writes of all keys.
   */
  readonly confirmedPositions: Map<ReplicaId, number>;
  /**
   * The token's `lossCount` when these positions were merged into it, because a response that reflects them was delivered, or -1.
   * An evicted region can still respond, and its positions must then enter the token again.
   */
  foldedAt: number;
  /** The last `SessionPartition.version` that this node was found to cover. It saves repeating the comparison. */
  coveredVersion: number;
}

/** The log positions that the node of one connection has reported as applied. */
export class NodeSeen {
  readonly partitions: Map<number, NodePartition> = new Map();
  /** The partitions on which a wait for catching up has timed out, on this node or on a node that shares the set. */
  readonly stuck: Set<number | null>;

  /** `beside` is another node of the region that the client uses at the same time. The two share `stuck`. */
  constructor(beside: NodeSeen | null = null) {
    this.stuck = beside?.stuck ?? new Set();
  }

  take({ partitions }: SeenMessage): void {
    for (const { partition, positions, promoted } of partitions) {
      const known = this.partitions.get(partition);
      this.partitions.set(partition, {
        positions: new Map(positions.map(({ origin, sequence }) => [origin, sequence])),
        promoted,
        confirmed: known?.confirmed ?? new Set(),
        confirmedPositions: known?.confirmedPositions ?? new Map(),
        foldedAt: -1,
        coveredVersion: known?.coveredVersion ?? -1,
      });
    }
  }

  /** True if the node is known to have all of these positions and writes. */
  hasAll(partitions: After['partitions']): boolean {
    return partitions.every(({ partition, positions, dots }) => {
      const part = this.partitions.get(partition);
      return (
        positions.every(
          ({ origin, sequence }) =>
            (part?.positions.get(origin) ?? part?.confirmedPositions.get(origin) ?? 0) >= sequence,
        ) && dots.every((dot) => dot.replica === part?.promoted.replica || part?.confirmed.has(dotToText(dot)) === true)
      );
    });
  }

  /** Records that the node has these writes, because it responded without `behind` to a read that waited for them. */
  confirm(partition: number, { positions, dots }: Causality): void {
    const part = this.partitions.get(partition);
    if (part === undefined) return;
    for (const dot of dots) part.confirmed.add(dotToText(dot));
    // Bound the set. The token has probably dropped the oldest writes. If it has not, the node merely confirms them
    // again.
    for (const oldest of part.confirmed) {
      if (part.confirmed.size <= 2 * dotsMax) break;
      part.confirmed.delete(oldest);
    }
    for (const { origin, sequence } of positions)
      if (!part.positions.has(origin)) part.confirmedPositions.set(origin, sequence);
  }
}

/**
 * The highest positions that any node of a region has reported as applied. Every later response from the region's
 * quorum reflects them.
 */
export class RegionSeen {
  readonly #positions = new Map<number, Map<ReplicaId, number>>();
  #life: number | null = null;

  /** A region that was rebuilt or restored has a new life, and may lack what its former nodes reported. */
  connected(life: number | null): void {
    if (life !== this.#life) this.#positions.clear();
    this.#life = life;
  }

  take({ partitions }: SeenMessage): void {
    for (const { partition, positions } of partitions) {
      let known = this.#positions.get(partition);
      if (known === undefined) this.#positions.set(partition, (known = new Map()));
      for (const { origin, sequence } of positions)
        if ((known.get(origin) ?? 0) < sequence) known.set(origin, sequence);
    }
  }

  /** True if the region is known to have applied all of these positions of the partition. */
  has(partition: number, { positions }: Pick<Causality, 'positions'>): boolean {
    const known = this.#positions.get(partition);
    return positions.every(({ origin, sequence }) => (known?.get(origin) ?? 0) >= sequence);
  }
}

interface SessionPartition {
  readonly positions: Map<ReplicaId, number>;
  /** The session's unsettled quorum-less writes, oldest first. */
  dots: Dot[];
  /** A counter that increases with every change to this record. */
  version: number;
}

export class SessionToken {
  /** The cluster of an imported token, or null for a new token, which fits any cluster. */
  readonly cluster: string | null;
  /** Listeners that are called when the session has given up the writes of a lost region. */
  readonly onLoss: Set<() => void> = new Set();
  /** True from a loss until `replicated()` has reported it. */
  hasUnreportedLoss = false;
  readonly #partitions: Map<number, SessionPartition>;
  #lossCount = 0;

  /** Imports a token, or creates an empty one. Throws `BAD_REQUEST` if the string did not come from {@link text}. */
  constructor(text: string | null = null) {
    const { cluster, partitions } =
      text === null ? { cluster: null, partitions: new Map<number, SessionPartition>() } : decode(text);
    this.cluster = cluster;
    this.#partitions = partitions;
  }

  /** The partitions for which the token has a record. */
  get partitions(): readonly number[] {
    return [...this.#partitions.keys()];
  }

  /**
   * Merges the positions of `node` for `partition` (null: all) into the token, when a response from it is delivered.
   */
  fold(partition: number | null, node: NodeSeen): void {
    if (partition === null) {
      for (const number of node.partitions.keys()) this.#fold(number, node);
    } else {
      this.#fold(partition, node);
    }
  }

  /**
   * Merges all positions of `node`, including those of empty logs. Unlike {@link fold}, it does not mark them as
   * merged, so several tokens can absorb the same node.
   */
  absorb(node: NodeSeen): void {
    for (const [partition, { positions }] of node.partitions)
      this.add([{ partition, positions: listOf(positions), dots: [] }]);
  }

  merge(other: SessionToken): void {
    for (const [partition, { positions, dots }] of other.#partitions)
      this.add([{ partition, positions: listOf(positions), dots }]);
  }

  add(partitions: After['partitions']): void {
    for (const { partition, positions, dots } of partitions) {
      const part = this.#of(partition);
      for (const { origin, sequence } of positions) {
        if ((part.positions.get(origin) ?? -1) >= sequence) continue;
        part.positions.delete(origin);
        part.positions.set(origin, sequence);
      }
      part.dots.push(...dots);
      part.version++;
      if (part.positions.size > originsMax) dropOldestOrigins(part.positions);
    }
  }

  /**
   * Like {@link missing} for all partitions, but it leaves the node's record, which belongs to the client's session, unchanged.
   * Without a node, it returns the whole token.
   */
  lackedBy(node: NodeSeen | null): After['partitions'] {
    return [...this.#partitions].flatMap(([partition, part]) => {
      const missing = missingIn(part, node?.partitions.get(partition));
      return missing.positions.length + missing.dots.length > 0 ? { partition, ...missing } : [];
    });
  }

  /** True if the token has entries of some logs, and the node knows none of the token's logs. */
  isUnknownTo(node: NodeSeen): boolean {
    const parts = [...this.#partitions];
    const isKnown = ([partition, { positions }]: (typeof parts)[number]): boolean =>
      [...positions.keys()].some((origin) => node.partitions.get(partition)?.positions.has(origin));
    return (
      parts.some(([, { positions }]) => [...positions.values()].some((sequence) => sequence > 0)) &&
      !parts.some(isKnown)
    );
  }

  /** Adds the life marks of the quorum-less writes, which a node needs to tell whether those are lost. */
  withLifeMarks(missing: After['partitions']): After['partitions'] {
    return missing.map(({ partition, positions, dots }) => {
      const marks = listOf(this.#of(partition).positions).filter((one) => dots.some((dot) => isLifeMarkOf(one, dot)));
      return { partition, positions: [...positions, ...marks], dots };
    });
  }

  /**
   * Replaces `lost` with the positions of `node`, which has all of those writes that still exist. Returns false if the
   * token has none of them any more.
   */
  giveUp(lost: After['partitions'], node: NodeSeen): boolean {
    let isChanged = false;
    for (const { partition, positions, dots } of lost) {
      const part = this.#of(partition);
      const count = part.positions.size + part.dots.length;
      for (const { origin, sequence } of positions)
        if (sequence > 0 && part.positions.get(origin) === sequence) part.positions.delete(origin);
      dropDots(part, (own) => dots.some((dot) => equalDots(own, dot)));
      part.version++;
      isChanged ||= part.positions.size + part.dots.length < count;
    }
    if (!isChanged) return false;
    this.#lossCount++;
    for (const { partition } of lost) this.#fold(partition, node);
    this.hasUnreportedLoss = true;
    for (const listener of this.onLoss) listener();
    return true;
  }

  /** Records that a node accepted a quorum-less write of this session. `life` is that of its region, or 0 if it is unknown. */
  wrote(partition: number, dot: Dot, life = 0): void {
    const part = this.#of(partition);
    if (life !== 0) part.positions.set(lifeMarkOf(dot, life), 0);
    part.dots.push(dot);
    part.version++;
    if (part.dots.length > dotsMax) part.dots.shift();
  }

  /** True if the session has quorum-less writes in the partition that are not known to be settled. */
  hasOwn(partition: number): boolean {
    return (this.#partitions.get(partition)?.dots.length ?? 0) > 0;
  }

  /** Replaces a quorum-less write with the positions of `node`, which has applied the write's outcome. */
  settled(partition: number, dot: Dot, node: NodeSeen): void {
    this.#settle(partition, node, (own) => equalDots(own, dot));
  }

  /** Replaces the quorum-less writes that the node reports as settled with its log positions, which now cover them. */
  settleOwn(node: NodeSeen): void {
    for (const [partition, { promoted }] of node.partitions)
      this.#settle(partition, node, (dot) => dot.replica === promoted.replica && dot.sequence <= promoted.sequence);
  }

  /** Returns the writes to `partition` (to all if null) that the session has seen and `node` is not known to have. */
  missing(partition: number | null, node: NodeSeen): After['partitions'] {
    const missing =
      partition === null ? this.partitions.flatMap((one) => this.#missing(one, node)) : this.#missing(partition, node);
    if (missing.length === 0 && node.stuck.size > 0) node.stuck.delete(partition);
    return missing;
  }

  /** Encodes the token as an opaque string, which another process can pass to `connect({ token })`. */
  text(cluster: string): string {
    const w = new ByteWriter().u8(formatVersion).text(cluster).varint(this.#partitions.size);
    for (const [partition, { positions, dots }] of this.#partitions) {
      w.varint(partition).varint(positions.size);
      for (const [origin, sequence] of positions) w.u48(origin).varint(sequence);
      w.varint(dots.length);
      for (const dot of dots) encodeDot(w, dot);
    }
    const bytes = w.finish();
    const all = new ByteWriter().u32(crc32(bytes)).raw(bytes).finish();
    return urlSafe(toBase64(all));
  }

  #settle(partition: number, node: NodeSeen, isSettled: (dot: Dot) => boolean): void {
    const part = this.#partitions.get(partition);
    if (part?.dots.some(isSettled) !== true) return;
    dropDots(part, isSettled);
    this.#fold(partition, node);
  }

  #fold(partition: number, node: NodeSeen): void {
    const seen = node.partitions.get(partition);
    if (seen === undefined || seen.foldedAt === this.#lossCount) return;
    seen.foldedAt = this.#lossCount;
    const part = this.#of(partition);
    const wasCovered = seen.coveredVersion === part.version;
    for (const [origin, sequence] of seen.positions) {
      if ((part.positions.get(origin) ?? 0) >= sequence) continue;
      part.positions.delete(origin);
      part.positions.set(origin, sequence);
      part.version++;
    }
    if (part.positions.size > originsMax) dropOldestOrigins(part.positions);
    if (wasCovered) seen.coveredVersion = part.version;
  }

  #missing(partition: number, node: NodeSeen): After['partitions'] {
    const part = this.#partitions.get(partition);
    const seen = node.partitions.get(partition);
    if (part === undefined || seen?.coveredVersion === part.version) return nothing;
    const missing = missingIn(part, seen);
    if (missing.positions.length + missing.dots.length > 0) return [{ partition, ...missing }];
    if (seen !== undefined) seen.coveredVersion = part.version;
    return nothing;
  }

  #of(partition: number): SessionPartition {
    let part = this.#partitions.get(partition);
    if (part === undefined) this.#partitions.set(partition, (part = { positions: new Map(), dots: [], version: 0 }));
    return part;
  }
}

/** The life marks leave with the last quorum-less write. */
function dropDots(part: SessionPartition, isDropped: (dot: Dot) => boolean): void {
  part.dots = part.dots.filter((dot) => !isDropped(dot));
  if (part.dots.length > 0) return;
  for (const [origin, sequence] of part.positions) if (sequence === 0) part.positions.delete(origin);
}

function listOf(positions: ReadonlyMap<ReplicaId, number>): Causality['positions'] {
  return Array.from(positions, ([origin, sequence]) => ({ origin, sequence }));
}

/** Keeps the last {@link originsMax} positions of each hash range. */
function dropOldestOrigins(positions: Map<ReplicaId, number>): void {
  const counts = new Map<number, number>();
  for (const [origin, sequence] of [...positions].reverse()) {
    const rank = Math.min(Math.floor(sequence / rankUnit), rankMax);
    const count = (counts.get(rank) ?? 0) + 1;
    counts.set(rank, count);
    if (count > originsMax) positions.delete(origin);
  }
}

function missingIn({ positions, dots }: SessionPartition, seen: NodePartition | undefined): Causality {
  return {
    positions: [...positions].flatMap(([origin, sequence]) =>
      (seen?.positions.get(origin) ?? seen?.confirmedPositions.get(origin) ?? 0) < sequence ? { origin, sequence } : [],
    ),
    dots: dots.filter((dot) => dot.replica !== seen?.promoted.replica && seen?.confirmed.has(dotToText(dot)) !== true),
  };
}

function decode(text: string): { cluster: string; partitions: Map<number, SessionPartition> } {
  try {
    const bytes = base64Bytes(text);
    const r = new ByteReader(bytes);
    if (r.u32() !== crc32(bytes.subarray(4))) throw new DecodeError('checksum mismatch');
    const version = r.u8();
    if (version !== formatVersion) throw new DecodeError(`unsupported format ${version}`);
    const cluster = r.text();
    const partitions = new Map<number, SessionPartition>();
    for (let left = r.count(3); left > 0; left--) {
      const partition = r.varint();
      const positions = new Map(Array.from({ length: r.count(7) }, () => [r.u48() as ReplicaId, r.varint()] as const));
      const dots = Array.from({ length: r.count(7) }, () => decodeDot(r));
      partitions.set(partition, { positions, dots, version: 0 });
    }
    r.end();
    return { cluster, partitions };
  } catch (error) {
    throw new SkerryError({ code: 'BAD_REQUEST', detail: `invalid session token: ${messageOf(error)}` });
  }
}
