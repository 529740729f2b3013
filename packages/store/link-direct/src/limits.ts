import { assert } from '@skerry/base';

/** Limits of a direct link. All are positive; there is no "unlimited". */
export interface DirectLinkLimits {
  /** The sender drops a frame above this size. The receiver closes the connection if a message exceeds it. */
  readonly frameBytesMax: number;
  /** The size of the send buffer for one region. Frames that do not fit are dropped and counted. */
  readonly unsentBytesMax: number;
  /** The limit on inbound connections from the nodes of one region. Further ones are rejected with OVERLOADED. */
  readonly acceptedMax: number;
  /** A side sends a ping when it has sent nothing for this long. */
  readonly pingMs: number;
  /**
   * A connection counts as down when nothing was received for this long, or longer if its round trip is long. It must be at least
   * twice `pingMs`.
   */
  readonly deadMs: number;
  /**
   * The timeout for connecting to one address and exchanging hellos. It doubles each time it expires, up to eight times
   * this value. An attempt that the host has accepted gets that maximum at once, unless another address may work.
   */
  readonly handshakeMs: number;
  /**
   * The initial and maximum backoff after all addresses of a region have failed. Each delay is randomized between half
   * and all of its nominal value. During a long outage of several regions, the maximum is multiplied by their number.
   */
  readonly redialMsMin: number;
  readonly redialMsMax: number;
}

export const defaultDirectLinkLimits: DirectLinkLimits = {
  frameBytesMax: 8 * 1_024 * 1_024,
  unsentBytesMax: 16 * 1_024 * 1_024,
  acceptedMax: 64,
  pingMs: 500,
  deadMs: 1_000,
  handshakeMs: 1_000,
  redialMsMin: 20,
  redialMsMax: 500,
};

/** Applies `changes` to the defaults. Throws if the resulting limits are inconsistent. */
export function directLinkLimits(changes: Partial<DirectLinkLimits> = {}): DirectLinkLimits {
  const limits = { ...defaultDirectLinkLimits, ...changes };
  const { frameBytesMax, unsentBytesMax, pingMs, deadMs, redialMsMin, redialMsMax } = limits;
  assert(unsentBytesMax >= 2 * frameBytesMax, 'unsentBytesMax must be at least twice frameBytesMax', {
    frameBytesMax,
    unsentBytesMax,
  });
  assert(deadMs >= 2 * pingMs, 'deadMs must be at least twice pingMs', { pingMs, deadMs });
  assert(redialMsMax >= redialMsMin, 'redialMsMax must be at least redialMsMin', { redialMsMin, redialMsMax });
  return limits;
}
