import type { NodeId, RegionId, RoundTripEstimate } from '@skerry/base';
import type { LinkEvents } from '@skerry/replica';
import type { LinkCounters } from './counters.ts';
import type { NatsLinkLimits, NatsLinkTiming } from './limits.ts';
import type { Names } from './names.ts';

/** The subset of a logger that the link uses. A pino logger satisfies it. */
export interface LinkLogger {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

/** The state that all components of one link share. */
export interface LinkContext {
  readonly names: Names;
  /** The region of this node. */
  readonly region: RegionId;
  /** This node's name, which other regions display, or null if it was not configured. */
  readonly node: NodeId | null;
  readonly limits: NatsLinkLimits;
  readonly timing: NatsLinkTiming;
  /** The link's listener. No events are delivered after the link is closed. */
  readonly events: LinkEvents;
  readonly logger: LinkLogger;
  readonly counters: LinkCounters;
  /** The round trip to this node's NATS server. */
  readonly roundTrip: RoundTripEstimate;
}

/** The timeout for a request to this node's NATS server. */
export function requestTimeoutOf({ timing, roundTrip }: LinkContext): number {
  return Math.max(timing.requestTimeoutMs, roundTrip.allowanceMs);
}
