/** Limits for clients, per connection unless stated otherwise. All are positive, and no value means "unlimited". */
export interface ClientLimits {
  /** The WebSocket connections of clients per node. Further connections are rejected with `OVERLOADED`. */
  readonly connectionsMax: number;
  /** A larger frame closes the connection with FRAME_TOO_LARGE. */
  readonly frameBytesMax: number;
  /** The open requests of one connection, not counting watches. Further requests are rejected with `OVERLOADED`. */
  readonly requestsOpenMax: number;
  /** The watches of one connection. Further watches are rejected with `LIMIT_EXCEEDED`. */
  readonly watchesMax: number;
  /** Bytes of responses that the client has not read. Above this, the node stops reading the client's requests. */
  readonly unreadBytesPause: number;
  /**
   * Above this many unread bytes, a watch event closes the connection with `SLOW_CONSUMER`. Pages of a watch's initial
   * state wait instead.
   */
  readonly unreadBytesMax: number;
  /** A connection that stays paused by `unreadBytesPause` for this long is closed with `SLOW_CONSUMER`. */
  readonly slowConsumerMs: number;
  /** A connection that sends no `hello` within this time is closed with `IDLE`. */
  readonly handshakeMs: number;
  /** An idle connection is pinged after this long, and closed with IDLE when it then stays silent for as long again. */
  readonly pingMs: number;
  /** An HTTP client that reads none of its pending response for this long is disconnected. */
  readonly httpUnreadMs: number;
  /**
   * The maximum size of an HTTP request body that is not a raw value, such as that of a swap, a resolve or a membership
   * change.
   */
  readonly httpJsonBytesMax: number;
  /** How long the region keeps the result of an HTTP write with an `Idempotency-Key`. */
  readonly idempotencyKeepMs: number;
  /** The CPU time that a worker may use to read or patch a document for HTTP, and how long a request may wait for a worker. */
  readonly documentWorkMsMax: number;
  /** The memory of each document worker: half for JavaScript and half for WebAssembly. */
  readonly documentMemoryBytesMax: number;
  /** The CPU time that a worker may use to check one parsed value against its schemas. */
  readonly validationWorkMsMax: number;
  /** The CPU time that a worker may use to parse one value, or to compile one schema. */
  readonly validationParseMsMax: number;
  /** The heap of each validation worker. */
  readonly validationMemoryBytesMax: number;
}

export const defaultClientLimits: ClientLimits = {
  connectionsMax: 20_000,
  frameBytesMax: 4 * 1_024 * 1_024,
  requestsOpenMax: 1_024,
  watchesMax: 4_096,
  unreadBytesPause: 4 * 1_024 * 1_024,
  unreadBytesMax: 32 * 1_024 * 1_024,
  slowConsumerMs: 10_000,
  handshakeMs: 5_000,
  pingMs: 10_000,
  httpUnreadMs: 60_000,
  httpJsonBytesMax: 2 * 1_024 * 1_024,
  idempotencyKeepMs: 24 * 3_600_000,
  documentWorkMsMax: 10_000,
  documentMemoryBytesMax: 512 * 1_024 * 1_024,
  validationWorkMsMax: 1_000,
  validationParseMsMax: 10_000,
  validationMemoryBytesMax: 512 * 1_024 * 1_024,
};
