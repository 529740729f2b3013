import { ByteReader, ByteWriter, crc32, DecodeError, type ReplicaId } from '@skerry/base';
import { decodeDot, dotToText, encodeDot, equalDots, type Dot } from '@skerry/crdt';
import type { After, Causality, SeenMessage } from '@skerry/protocol';
import { SkerryError } from '../errors.ts';

/*
 * What a session has seen, so that it reads its own writes and never backwards, also at another node and in another
 * region (I13): by partition, up to which entry of each region's log, and which quorum-less writes of its own.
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
/** Own quorum-less writes remembered per partition until they are settled; beyond it the oldest goes. */
const dotsMax = 256;
const formatVersion = 1;
const nothing: After['partitions'] = [];

interface NodePartition {
  positions: ReadonlyMap<ReplicaId, number>;
  promoted: Dot;
  /** Writes of other nodes that this one has shown to have. */
  readonly confirmed: Set<string>;
  /** Positions that it has shown to have without reporting them: retired logs, and the marks of a state that was ahead of its logs. */
  readonly confirmedPositions: Map<ReplicaId, number>;
  /**
   * True once these positions were merged into the session token, because a response that reflects them was delivered.
   */
  folded: boolean;
  /** The version of the session's part that was found to be covered. */
  coveredVersion: number;
}

/** What the node at the other end of one connection has applied, as far as it has told. */
export class NodeSeen {
  readonly partitions: Map<number, NodePartition> = new Map();
  /** Partitions of which this node, or one beside it, was asked for more than it could come up with in time. */
  readonly stuck: Set<number | null>;

  /** `beside`: another node of the region that is asked at the same time. */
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
        folded: false,
        coveredVersion: known?.coveredVersion ?? -1,
      });
    }
  }

  /** True if the node has reported that it has all of this. */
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

  /** The node has responded to a read that waited for these writes, without `behind`. */
  confirm(partition: number, { positions, dots }: Causality): void {
    const part = this.partitions.get(partition);
    if (part === undefined) return;
    for (const dot of dots) part.confirmed.add(dotToText(dot));
    // The token has dropped the oldest of these writes. If it has not, the node only confirms that write again.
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

  take({ partitions }: SeenMessage): void {
    for (const { partition, positions } of partitions) {
      let known = this.#positions.get(partition);
      if (known === undefined) this.#positions.set(partition, (known = new Map()));
      for (const { origin, sequence } of positions)
        if ((known.get(origin) ?? 0) < sequence) known.set(origin, sequence);
    }
  }

  /** Whether it has all of this, of one partition. */
  has(partition: number, { positions }: Pick<Causality, 'positions'>): boolean {
    const known = this.#positions.get(partition);
    return positions.every(({ origin, sequence }) => (known?.get(origin) ?? 0) >= sequence);
  }
}

interface SessionPartition {
  readonly positions: Map<ReplicaId, number>;
  /** Oldest first. */
  dots: Dot[];
  /** Raised with every change. */
  version: number;
}

export class SessionToken {
  /** Of the imported text; null: of any cluster. */
  readonly cluster: string | null;
  readonly #partitions: Map<number, SessionPartition>;

  /** Throws BAD_REQUEST for a text that {@link text} did not make. */
  constructor(text: string | null = null) {
    const { cluster, partitions } =
      text === null ? { cluster: null, partitions: new Map<number, SessionPartition>() } : decode(text);
    this.cluster = cluster;
    this.#partitions = partitions;
  }

  /** Those of which anything was seen. */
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

  /** Merges all positions of `node`, also those of logs without entries. Unlike {@link fold}, it serves any number of tokens. */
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

  /** A quorum-less write of this session was accepted. */
  wrote(partition: number, dot: Dot): void {
    const part = this.#of(partition);
    part.dots.push(dot);
    part.version++;
    if (part.dots.length > dotsMax) part.dots.shift();
  }

  /** Quorum-less writes of this session are not known to be settled. */
  hasOwn(partition: number): boolean {
    return (this.#partitions.get(partition)?.dots.length ?? 0) > 0;
  }

  /** It is decided, and `node` has applied what it came to. */
  settled(partition: number, dot: Dot, node: NodeSeen): void {
    this.#settle(partition, node, (own) => equalDots(own, dot));
  }

  /** Own writes that the node says are settled stand in its regions' logs now. */
  settleOwn(node: NodeSeen): void {
    for (const [partition, { promoted }] of node.partitions)
      this.#settle(partition, node, (dot) => dot.replica === promoted.replica && dot.sequence <= promoted.sequence);
  }

  /** What the session has seen of `partition` (null: of all) and `node` is not known to have. */
  missing(partition: number | null, node: NodeSeen): After['partitions'] {
    const missing =
      partition === null ? this.partitions.flatMap((one) => this.#missing(one, node)) : this.#missing(partition, node);
    if (missing.length === 0 && node.stuck.size > 0) node.stuck.delete(partition);
    return missing;
  }

  /** Opaque; for `connect({ token })` of another process. */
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
    return btoa(Array.from(all, (byte) => String.fromCharCode(byte)).join(''))
      .replaceAll('+', '-')
      .replaceAll('/', '_')
      .replaceAll('=', '');
  }

  #settle(partition: number, node: NodeSeen, isSettled: (dot: Dot) => boolean): void {
    const part = this.#partitions.get(partition);
    if (part?.dots.some(isSettled) !== true) return;
    part.dots = part.dots.filter((dot) => !isSettled(dot));
    this.#fold(partition, node);
  }

  #fold(partition: number, node: NodeSeen): void {
    const seen = node.partitions.get(partition);
    if (seen === undefined || seen.folded) return;
    seen.folded = true;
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
    const bytes = Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (char) => char.charCodeAt(0));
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
    // `atob` throws a DOMException.
    throw new SkerryError({
      code: 'BAD_REQUEST',
      detail: `invalid session token: ${error instanceof Error ? error.message : String(error)}`,
    });
  }
}
