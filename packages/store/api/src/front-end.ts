import type { Answer } from './answers.ts';
import type { ClientRequest } from './operations.ts';

/** A node as the etcd and Consul front ends see it. A front end translates its protocol into these calls. */
export interface FrontEndHost {
  readonly cluster: string;
  readonly region: string;
  readonly node: string;
  /** The version of Skerry. */
  readonly version: string;
  /** The current limits. A reload of the settings can change them. */
  limits(): FrontEndLimits;
  /** Reads under these prefixes fall back to local committed state when there is no quorum. */
  staleReadPrefixes(): readonly string[];
  /** True if callers need an access token. */
  isAccessControlled(): boolean;
  /** Identifies the holder of a token, or a caller without one. The result follows later changes of the rules, so it can be kept. */
  callerOf(token: string | null): FrontEndCaller;
  /** Why a request from a web page must be rejected, or null if it may proceed. */
  foreignOrigin(request: OriginRequest): string | null;
  /**
   * Why the node serves no calls at present, or null if it does. `call` checks this itself, and fails with the same
   * reason.
   */
  unavailable(): string | null;
  /** This node's view of the region's Raft group. Too slow to call for every request. */
  raft(): FrontEndRaft;
  /** Whether the node knows of a leader, and how long ago it last heard from one. The time is undefined if it never has. */
  leaderContact(): { readonly hasLeader: boolean; readonly stalenessMs: number | undefined };
  members(): readonly FrontEndMember[];
  /** The names of all regions that are not evicted, this one first. */
  regions(): readonly string[];
  /** The size of the data file, and the part of it that is in use. */
  storage(): Promise<{ readonly fileBytes: number; readonly bytesUsed: number }>;
  /** Logs a defect of the front end. The node keeps running. */
  logError(error: unknown): void;
}

export interface FrontEndLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  /** The largest page of a listing. */
  readonly listLimitMax: number;
  readonly connectionsMax: number;
  /** The largest request message or body. */
  readonly frameBytesMax: number;
  /** The limit on concurrent calls per connection. */
  readonly requestsOpenMax: number;
  /** The limit on watches per connection. */
  readonly watchesMax: number;
  /** Unread response bytes of one connection, above which the front end waits for the client. */
  readonly unreadBytesPause: number;
  /** Unread response bytes of one connection, above which the front end closes it. */
  readonly unreadBytesMax: number;
  /** How long a client may leave a response unread. */
  readonly httpUnreadMs: number;
  /** How long a new connection may stay silent. */
  readonly handshakeMs: number;
}

/** Why a node does not accept a token. `NO_LEADER` means that it cannot tell yet, so the caller must retry or fail over. */
export interface TokenProblem {
  readonly code: 'UNAUTHENTICATED' | 'NO_LEADER';
  readonly detail: string;
}

export interface FrontEndCaller {
  /** The same for every JWT of one issuer and subject; null for other tokens. */
  identity(): string | null;
  /** Verifies a JWT, after which `problem` and `identity` are valid. Null if there is nothing to wait for. `call` does this by itself. */
  authenticate(): Promise<void> | null;
  /** Why the token is not accepted, or null if it is. */
  problem(): TokenProblem | null;
  /**
   * Sends an operation through the node's request path, which applies admission control, access rules, rate limits and the audit
   * log. The host gives a write its ID. `receiver` is never called before this returns; it gets one response, or for a watch, pages
   * until an error or {@link FrontEndCall.cancel}.
   *
   * `timeoutMs` is the client's own deadline, or Infinity if it has none. A read may spend all of it waiting for its turn. A write, or a
   * read without a quorum, fails after at most 7 seconds. With null, the call waits without any limit.
   */
  call(operation: ClientRequest['operation'], timeoutMs: number | null, receiver: FrontEndReceiver): FrontEndCall;
  /**
   * Returns the same caller with an explicit rate-limit action, for calls that keep a lock, lease or watch alive. By
   * default, the action depends on the kind of operation.
   */
  whenLimited(action: OverLimit): FrontEndCaller;
  /**
   * A caller with the same name, for removing what an earlier step of the same request has created. It keeps working when the token
   * has lost its rights, so **no access rule or rate limit applies to it**. Take it as soon as that step has succeeded.
   */
  forCleanup(): FrontEndCaller;
}

/** What happens to a call that exceeds its caller's rate limit: it fails with `RATE_LIMITED`, waits for its turn, or is served at once. */
export type OverLimit = 'refuse' | 'delay' | 'serve';

export interface FrontEndReceiver {
  onAnswer(answer: Answer): void;
}

export interface FrontEndCall {
  /** The receiver gets no further response. A write may still take effect. Does nothing once the call has ended. */
  cancel(): void;
  /** Signals that the receiver of a watch is ready for the next page. */
  ready(): void;
  /** Requests a page with `progress` from a `changes` watch. It follows all events that the node has applied by then. */
  progress(): void;
}

/** The parts of an HTTP request that show which web page sent it. */
export interface OriginRequest {
  readonly headers: { readonly [name: string]: string | string[] | undefined };
  readonly socket: { readonly localAddress?: string | undefined; readonly localPort?: number | undefined };
}

export interface FrontEndRaft {
  readonly term: number;
  /** Null if the node knows of no leader, or has no contact with a quorum. */
  readonly leader: string | null;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

export interface FrontEndMember {
  readonly node: string;
  readonly isLearner: boolean;
  /** Empty until the member has announced it. */
  readonly peerUrl: string;
  /** Null if the member has no etcd port, or has not connected to this node yet. */
  readonly etcdUrl: string | null;
}

/** A front end that is listening. */
export interface RunningFrontEnd {
  readonly port: number;
  /** Closes the port, and tells the clients to use another node. Requests that are in flight are still served. */
  drain(): void;
  /** True once no further request is expected after `drain`, and every request has its response. */
  isDrained(): boolean;
  /** Called after every call has its response. Sends what is still buffered; `terminate` follows shortly. */
  stop(): Promise<void>;
  /** Closes the port and all connections at once. */
  terminate(): void;
}
