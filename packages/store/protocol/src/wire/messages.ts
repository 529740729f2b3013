import type { NodeId, RegionId, ReplicaId } from '@skerry/base';
import type { ErrorCode } from '@skerry/api';
import type { After, Answer, Causality, ControlOperation, Operation, RegionCount, WriteId } from '@skerry/api';

/**
 * Both sides must use the same version. Increment it for every incompatible change to the messages or their layout,
 * which `version.test.ts` detects.
 */
export const protocolVersion = 2;

/** Largest frame that a node accepts unless configured otherwise, in bytes. */
export const frameBytesMaxDefault: number = 4 * 1_024 * 1_024;

/** Chosen by the client, unique among its open requests on this connection: 0 to 2^32-1. */
export type RequestId = number;

export type ClientMessage =
  | HelloMessage
  | RequestMessage
  | CancelMessage
  | PingMessage
  | DroppedMessage
  | TokenMessage
  | FeaturesMessage
  | PacingMessage;

/** The first message of a client. The node accepts no other message before it. */
export interface HelloMessage {
  readonly kind: 'hello';
  readonly protocolVersion: number;
  /** The expected cluster, or null for any. A node of another cluster closes the connection with WRONG_CLUSTER. */
  readonly cluster: string | null;
}

export interface RequestMessage {
  readonly kind: 'request';
  readonly requestId: RequestId;
  readonly operation: Operation | ControlOperation;
  /** Present on writes. */
  readonly id?: WriteId;
  /** The timeout, or null for a blocking request. */
  readonly timeoutMs: number | null;
  /** A plain {@link Causality} is allowed only on reads. */
  readonly after?: After | Causality;
  /** Omitted on the wire when absent. */
  readonly regions?: RegionCount | 'global';
}

/** Cancels a request or ends a watch. The node no longer has to respond, but a response may still arrive. */
export interface CancelMessage {
  readonly kind: 'cancel';
  readonly requestId: RequestId;
}

/** Detects half-open connections. The node replies with a pong that has the same nonce, ahead of any slow work. */
export interface PingMessage {
  readonly kind: 'ping';
  readonly nonce: number;
}

/** The client rejected this many calls that waited for credit, which the node adds to its metrics. Sent only after a `credit`. */
export interface DroppedMessage {
  readonly kind: 'dropped';
  readonly count: number;
}

/** Replaces the connection's JWT with a later one of the same identity. The node does not respond, and ignores any other token. */
export interface TokenMessage {
  readonly kind: 'token';
  readonly token: string;
}

export type ServerMessage =
  | WelcomeMessage
  | AnswerMessage
  | MembersMessage
  | SeenMessage
  | CreditMessage
  | RejectedMessage
  | ParkedMessage
  | GoodbyeMessage
  | PongMessage
  | FeaturesMessage
  | PacingMessage;

/** Either side sends these, but only to a side that has announced the feature `pacing`. */
export type PacingMessage = PieceMessage | MarkMessage | AckMessage;

/** The next bytes of a large frame. Other frames may arrive between its pieces, but no pieces of them. */
export interface PieceMessage {
  readonly kind: 'piece';
  readonly bytes: Uint8Array;
  readonly last: boolean;
}

/** Requests an acknowledgment of the frames before it. */
export interface MarkMessage {
  readonly kind: 'mark';
  /** True if the sender has held data back for lack of acknowledgments, so that later responses may be late. */
  readonly backlog: boolean;
}

export interface AckMessage {
  readonly kind: 'ack';
  /** The number of pieces and marks received on this connection. */
  readonly count: number;
  /** When the last of them arrived, on a monotonic clock with any origin. */
  readonly timeMs: number;
}

/**
 * What the sender supports: feature names, and fields of the form `name=value`. A reader skips those that it does not know. A node sends
 * it only to a client that asks (`features.ts`).
 */
export interface FeaturesMessage {
  readonly kind: 'features';
  readonly features: readonly string[];
}

export interface WelcomeMessage {
  readonly kind: 'welcome';
  readonly protocolVersion: number;
  readonly cluster: string;
  readonly region: RegionId;
  readonly node: NodeId;
  readonly partitionCount: number;
  /**
   * The region's cluster time in milliseconds, as the node knows it. A client ID begins with this time plus the time
   * that has elapsed since.
   */
  readonly nowMs: number;
  readonly limits: ClientLimits;
  readonly members: readonly Member[];
  /** The leader of each partition as this node knows it, or null if it knows none. */
  readonly leaders: readonly (NodeId | null)[];
  /** All regions of the cluster, this one included. */
  readonly regions: readonly RegionClients[];
}

/** A region and the client URLs of its nodes. */
export interface RegionClients {
  readonly region: RegionId;
  readonly clientUrls: readonly string[];
}

/**
 * Reports what the node has applied. The node sends it after the welcome, and before the responses of any turn in which
 * that changed. The client merges it into its session token when it delivers a response from this node. Unchanged
 * partitions may be omitted.
 */
export interface SeenMessage {
  readonly kind: 'seen';
  readonly partitions: readonly {
    readonly partition: number;
    /** Entries of each region's log that the node has applied. */
    readonly positions: readonly { readonly origin: ReplicaId; readonly sequence: number }[];
    /** All quorum-less writes that this node accepted up to this sequence are settled. */
    readonly promoted: { readonly replica: ReplicaId; readonly sequence: number };
  }[];
}

export interface ClientLimits {
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  readonly txnOperationsMax: number;
  readonly frameBytesMax: number;
  readonly requestsOpenMax: number;
  readonly listLimitMax: number;
}

/** A member node of a region. */
export interface Member {
  /** The name of the node. */
  readonly node: NodeId;
  /** A voter counts toward the quorum. A learner receives the data but does not vote. */
  readonly role: 'voter' | 'learner';
  /** The URL at which clients connect to the node. It is empty until the node has announced itself. */
  readonly clientUrl: string;
  /** The URL of the node's admin API. */
  readonly adminUrl: string;
}

export interface AnswerMessage {
  readonly kind: 'answer';
  readonly requestId: RequestId;
  readonly answer: Answer;
}

/** Sent when the members, the regions or a leader change. It replaces the client's previous lists. */
export interface MembersMessage {
  readonly kind: 'members';
  readonly members: readonly Member[];
  readonly leaders: readonly (NodeId | null)[];
  readonly regions: readonly RegionClients[];
}

/** The client may have `requests` open in this admission queue (see `queueOf`). Sent only to a client that has asked for the node's features. */
export interface CreditMessage {
  readonly kind: 'credit';
  readonly queue: number;
  readonly requests: number;
}

/** Replaces the response to a non-blocking request that admission control dropped. A client that has not asked for the node's features receives OVERLOADED. */
export interface RejectedMessage {
  readonly kind: 'rejected';
  readonly requestId: RequestId;
}

/** The write now waits only for other regions. A node sends this to a client that has announced `removalsFeature`. */
export interface ParkedMessage {
  readonly kind: 'parked';
  readonly requestId: RequestId;
}

/** The last message before the server closes the connection. */
export interface GoodbyeMessage {
  readonly kind: 'goodbye';
  readonly code: ErrorCode;
  readonly detail: string;
}

export interface PongMessage {
  readonly kind: 'pong';
  readonly nonce: number;
}

/**
 * Replaces an invalid request in an otherwise valid frame. The server responds with this error and keeps the connection
 * open.
 */
export interface RefusedRequest {
  readonly kind: 'refused';
  readonly requestId: RequestId;
  readonly code: ErrorCode;
  readonly detail: string;
}
