import { utf8Encode, type PartitionId, type RegionId, type ReplicaId } from '@skerry/base';

/**
 * Encodes a cluster or region name as one token of a NATS subject or stream name. Letters, digits and `-` are kept, and
 * every other byte becomes `=hh`. Different names thus give different tokens, and no token contains a wildcard or a
 * separator.
 */
export function token(name: string): string {
  return [...utf8Encode(name)]
    .map((byte) => {
      const char = String.fromCharCode(byte);
      return /[A-Za-z0-9-]/.test(char) ? char : `=${byte.toString(16).padStart(2, '0')}`;
    })
    .join('');
}

/** The subjects and stream names of one Skerry cluster. No two of these subjects overlap. */
export class Names {
  readonly #root: string;
  readonly #cluster: string;

  constructor(cluster: string) {
    this.#cluster = token(cluster);
    this.#root = `skerry.${this.#cluster}`;
  }

  /** The subject for frames to any node of the region. Its nodes subscribe in one queue group. */
  frames(region: RegionId): string {
    return `${this.#root}.frame.${token(region)}`;
  }

  /** The subject for pings to any node of the region. */
  ping(region: RegionId): string {
    return `${this.#root}.ping.${token(region)}`;
  }

  /**
   * The subject of one node, as given in its response to a ping. It prefixes the subjects of the node's frames and
   * pings.
   */
  node(region: RegionId, link: string): string {
    return `${this.#root}.node.${token(region)}.${link}`;
  }

  /** The prefix of reply subjects. NATS's default, `_INBOX`, would need a permission outside our own prefix. */
  inbox(region: RegionId): string {
    return this.node(region, 'inbox');
  }

  /** Whether the subject carries frames, pings or replies to nodes of the region. */
  leadsTo(subject: string, region: RegionId): boolean {
    return (
      subject === this.frames(region) || subject === this.ping(region) || subject.startsWith(this.node(region, ''))
    );
  }

  /** The name of the stream that holds all entries that originated in this region. */
  stream(region: RegionId): string {
    return `SKERRY_${this.#cluster}_${token(region)}`;
  }

  /** The wildcard subject that the region's stream captures. */
  logs(region: RegionId): string {
    return `${this.#root}.log.${token(region)}.>`;
  }

  log(region: RegionId, partition: PartitionId, origin: ReplicaId): string {
    return `${this.#root}.log.${token(region)}.${partition}.${originHex(origin)}`;
  }
}

/** Twelve hex digits. */
export function originHex(origin: ReplicaId): string {
  return origin.toString(16).padStart(12, '0');
}
