/** Limits of one connection between two nodes. */
export interface PeerLimits {
  /** Limits the batches and snapshot chunks that a node sends. A single value may exceed it. */
  readonly frameBytesMax: number;
  /**
   * Bytes that the socket has not sent yet. Above this, messages are dropped instead of queued, which Raft tolerates.
   */
  readonly unsentBytesMax: number;
  /** A connection that has received nothing for this long is pinged. */
  readonly pingMs: number;
  /** A connection that has received nothing for this long is considered dead. */
  readonly deadMs: number;
  /** The first timeout of each handshake step. It doubles each time that it expires, up to eight times this value. */
  readonly handshakeMs: number;
  /**
   * The first and the longest delay between connection attempts. Each actual delay is random, between half of the
   * current value and all of it.
   */
  readonly redialMsMin: number;
  readonly redialMsMax: number;
}

export const defaultPeerLimits: PeerLimits = {
  frameBytesMax: 256 * 1_024 * 1_024,
  unsentBytesMax: 64 * 1_024 * 1_024,
  pingMs: 1_000,
  deadMs: 3_000,
  handshakeMs: 2_000,
  redialMsMin: 20,
  redialMsMax: 500,
};
