import type { After, SeenMessage } from '@skerry/protocol';
import { NodeSeen, RegionSeen, type SessionToken } from './token.ts';

/** What the session has seen, beside what the nodes of one region have. */
export class Views {
  readonly token: SessionToken;
  /** The node at the other end of the connection. */
  node: NodeSeen;
  readonly region: RegionSeen;

  /** `beside`: of another connection to the region, which lasts. */
  constructor(token: SessionToken, beside: Views | null = null) {
    this.token = token;
    this.node = new NodeSeen(beside?.node);
    this.region = beside?.region ?? new RegionSeen();
  }

  /** Resets the node's state after the client connects to another node or reconnects to the same one. */
  connected(): void {
    this.node = new NodeSeen();
  }

  take(message: SeenMessage): void {
    this.node.take(message);
    this.region.take(message);
    this.token.settleOwn(this.node);
  }

  /** What the session has seen of `partition` (null: of all) and the node is not known to have. */
  missing(partition: number | null): After['partitions'] {
    return this.token.missing(partition, this.node);
  }
}
