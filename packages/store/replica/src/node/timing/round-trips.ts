import type { NodeId } from '@skerry/base';
import type { ConfigState } from '@skerry/raft';
import type { Now, NodeTiming } from '../core-api.ts';

/** The parts of `NodeContext` that `RoundTrips` uses. */
interface RoundTripContext {
  readonly options: { readonly node: NodeId; readonly timing: NodeTiming };
  readonly now: Now;
}

interface PeerRoundTrip {
  readonly lastMs: number;
  /** The shorter of the last two samples, because a single long sample indicates a paused process, not a slow link. */
  readonly ms: number;
  readonly atMs: number;
}

/** Slow peers are probed once a second. A peer that is silent for this long, plus two round trips, no longer counts. */
const silentMsMax = 2_500;
/** A forwarded request takes one round trip itself, and several more at the node that serves it. */
const roundTripsPerAttempt = 6;

/**
 * Measures round-trip times to the region's other nodes, so that timeouts do not expire while a response is still in
 * flight.
 */
export class RoundTrips {
  readonly #nodeContext: RoundTripContext;
  readonly #peers: Map<NodeId, PeerRoundTrip> = new Map();
  #slowestMs = 0;

  constructor(nodeContext: RoundTripContext) {
    this.#nodeContext = nodeContext;
  }

  /** `peer` has responded to a message that this node sent at `sentMs`. */
  recordSample(peer: NodeId, sentMs: number): void {
    const { monoMs } = this.#nodeContext.now;
    const known = this.#peers.get(peer);
    // Messages that waited together for the end of one pause are one sample.
    if (sentMs > monoMs || (known !== undefined && sentMs < known.atMs)) return;
    const lastMs = monoMs - sentMs;
    this.#peers.set(peer, { lastMs, ms: Math.min(lastMs, known?.lastMs ?? 0), atMs: monoMs });
    this.#updateSlowest();
  }

  peerDown(peer: NodeId): void {
    this.#peers.delete(peer);
    this.#updateSlowest();
  }

  /** True if a response of `peer` has arrived after `sinceMs`, on the connection that is still open. */
  hasResponded(peer: NodeId, sinceMs: number): boolean {
    return (this.#peers.get(peer)?.atMs ?? Number.NEGATIVE_INFINITY) > sinceMs;
  }

  get slowestMs(): number {
    return this.#slowestMs;
  }

  /** True if the latest round trips lengthen no timeout, so that it does no harm if their samples expire. */
  get areNegligible(): boolean {
    const { tickMs, heartbeatTicks } = this.#nodeContext.options.timing;
    for (const { lastMs } of this.#peers.values()) if (2 * lastMs > heartbeatTicks * tickMs) return false;
    return true;
  }

  /** The timeout for one attempt: `minMs`, or longer on slow links. */
  attemptTimeoutMs(minMs: number): number {
    return Math.max(minMs, roundTripsPerAttempt * this.#slowestMs);
  }

  /** The round trip to the nearest majority of the voters, or to as many of them as respond. */
  toMajorityMs({ voters, votersOutgoing }: ConfigState): number {
    return Math.max(this.#toMajorityOf(voters), this.#toMajorityOf(votersOutgoing));
  }

  #toMajorityOf(voters: readonly NodeId[]): number {
    const { now, options } = this.#nodeContext;
    const times: number[] = [];
    for (const voter of voters) {
      const known = this.#peers.get(voter);
      if (voter === options.node) times.push(0);
      else if (known !== undefined && now.monoMs - known.atMs < silentMsMax + 2 * known.ms) times.push(known.ms);
    }
    times.sort((a, b) => a - b);
    return times[voters.length >> 1] ?? times.at(-1) ?? 0;
  }

  #updateSlowest(): void {
    this.#slowestMs = Math.max(0, ...Array.from(this.#peers.values(), ({ ms }) => ms));
  }
}
