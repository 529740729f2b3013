import type { After, SeenMessage } from '@skerry/protocol';
import { NodeSeen, RegionSeen, type SessionToken } from './token.ts';

/** Combines the session token with the known positions of one connection's node and of its region. */
export class Views {
  readonly token: SessionToken;
  /** The node at the other end of the connection. */
  node: NodeSeen;
  readonly region: RegionSeen;

  /**
   * `beside` belongs to the region's main connection, if this is an additional one. The two share the region's
   * positions.
   */
  constructor(token: SessionToken, beside: Views | null = null) {
    this.token = token;
    this.node = new NodeSeen(beside?.node);
    this.region = beside?.region ?? new RegionSeen();
  }

  /** Resets the node's state after the client connects to another node or reconnects to the same one. */
  connected(life: number | null): void {
    this.node = new NodeSeen();
    this.region.connected(life);
  }

  take(message: SeenMessage): void {
    this.node.take(message);
    this.region.take(message);
    this.token.settleOwn(this.node);
  }

  /** False if some node of the region is known to have these writes, so that its leader has them too. */
  regionMayLack(missing: After['partitions'][number]): boolean {
    return missing.dots.length > 0 || !this.region.has(missing.partition, missing);
  }

  /** Returns the writes to `partition` (to all if null) that the session has seen and the node is not known to have. */
  missing(partition: number | null): After['partitions'] {
    return this.token.missing(partition, this.node);
  }
}
