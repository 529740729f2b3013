import { createHash } from 'node:crypto';
import type { FrontEndHost, FrontEndRaft } from '@skerry/api';
import { EtcdError, refusal } from './errors.ts';
import type { ResponseHeader } from './generated/rpc.ts';
import { LockPlaces } from './services/lock-places.ts';

/** The etcd version that clients see. They choose features by it. */
export const etcdVersion = { server: '3.5.21', cluster: '3.5.0' } as const;

/** How long the node's Raft status is reused. */
const raftFreshMs = 50;

/** This node in the role of an etcd member. A region is an etcd cluster. */
export class Member {
  readonly host: FrontEndHost;
  readonly id: number;
  /** The node is shutting down, and serves only the unary calls that were in flight. */
  isDraining = false;
  readonly lockPlaces: LockPlaces = new LockPlaces();
  readonly #clusterId: number;
  /** The highest term seen. Patroni rejects a response whose term is below an earlier one. */
  #term = 0;
  /** The last one. Responses with the same object as their header can share their bytes. */
  #header: ResponseHeader | null = null;
  #raft: FrontEndRaft | null = null;
  #leaderSilenceMs: number | null = null;
  #raftReadMs = 0;

  constructor(host: FrontEndHost) {
    this.host = host;
    this.id = this.idOf(host.node);
    this.#clusterId = idOfNames(host.cluster, host.region);
  }

  /** Why clients should use another node, or null. */
  unavailable(): string | null {
    return this.isDraining ? 'the node is shutting down' : this.host.unavailable();
  }

  idOf(node: string): number {
    return idOfNames(this.host.cluster, this.host.region, node);
  }

  header(revision: number, term: number = this.raft().term): ResponseHeader {
    if (term > this.#term) this.#term = term;
    if (this.#header?.revision !== revision || this.#header.raftTerm !== this.#term)
      this.#header = { clusterId: this.#clusterId, memberId: this.id, revision, raftTerm: this.#term };
    return this.#header;
  }

  raft(): FrontEndRaft {
    const nowMs = performance.now();
    if (this.#raft === null || nowMs - this.#raftReadMs > raftFreshMs) {
      this.#raft = this.host.raft();
      this.#raftReadMs = nowMs;
      this.#leaderSilenceMs = null;
    }
    return this.#raft;
  }

  /** Null if the node has a leader. Otherwise, the time since it last heard from one, which is cached like {@link raft}. */
  leaderSilenceMs(): number | null {
    if (this.raft().leader !== null) return null;
    return (this.#leaderSilenceMs ??= this.host.leaderContact().stalenessMs ?? Infinity);
  }

  /** The error to send for a caught exception. Any other than an {@link EtcdError} is a defect, and is logged. */
  errorFor(thrown: unknown): EtcdError {
    if (thrown instanceof EtcdError) return thrown;
    this.host.logError(thrown);
    return refusal('INTERNAL', 'the node failed to handle the call; see its log');
  }
}

/** 48 bits, so that clients that read JSON numbers as doubles do not round it. */
function idOfNames(...names: readonly string[]): number {
  return createHash('sha256').update(names.join('\0')).digest().readUIntBE(0, 6) || 1;
}
