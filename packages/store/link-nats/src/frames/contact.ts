import { outageRetryMs, RoundTripEstimate } from '@skerry/base';
import type { LinkAdmission } from '@skerry/replica';
import type { NatsLinkTiming } from '../limits.ts';

/** The routing and liveness state for one remote region. */
export interface Contact {
  /**
   * The subject of the node that receives this region's frames. If null, frames go to the region's subject, and so to
   * any node.
   */
  node: string | null;
  /** The name of that node. */
  name: string | null;
  /**
   * The JetStream domain of the region's NATS servers, or null if it is the local one or there is none. It is kept
   * while the region is down.
   */
  domain: string | null;
  /** A subject of the region that this node may not publish to. The region stays down until that changes. */
  deniedSubject: string | null;
  /** See `RegionContacts`, also for the next field. */
  isEstablished: boolean;
  admits: LinkAdmission | undefined;
  /** The lives that the last pong was admitted for; see `LinkVerdict`. */
  pairing: string | null;
  /** The codes with which the region has refused this one since it was last up. Each is logged once. */
  readonly refusals: Set<string>;
  up: boolean;
  pingsMissed: number;
  /** Identifies the ping that is awaiting a response, if any. */
  pinging: symbol | null;
  pingedAtMs: number;
  /** When any node of the region was last heard, by a frame or a pong. */
  heardAtMs: number;
  /** When a frame last showed that {@link node} is alive and hears this region. */
  vouchedAtMs: number;
  /** The latest time at which the link is known to have worked in both directions. */
  workedAtMs: number;
  /** The latest time at which any node of the region is known to have heard this region. */
  audibleAtMs: number;
  /** The last contact. It receives split frames while a ping looks for another one. */
  lastNode: string | null;
  readonly roundTrip: RoundTripEstimate;
  /** When the round trip was last measured. */
  measuredAtMs: number;
  /** When the region was added or last lost. */
  downSinceMs: number;
  /** The reply subject on which the server reports that a frame for this region had no subscriber. */
  readonly bounceSubject: string;
  /** Incremented when the region is lost, so that responses to earlier pings are ignored. */
  era: number;
}

export function newContact(bounceSubject: string): Contact {
  return {
    node: null,
    name: null,
    domain: null,
    deniedSubject: null,
    isEstablished: false,
    admits: undefined,
    pairing: null,
    refusals: new Set(),
    up: false,
    pingsMissed: 0,
    pinging: null,
    pingedAtMs: -Infinity,
    heardAtMs: -Infinity,
    vouchedAtMs: -Infinity,
    workedAtMs: -Infinity,
    audibleAtMs: -Infinity,
    lastNode: null,
    roundTrip: new RoundTripEstimate(),
    measuredAtMs: -Infinity,
    downSinceMs: performance.now(),
    bounceSubject,
    era: 0,
  };
}

/**
 * A received frame replaces pings for this many ping intervals. It is above 1 to allow for a peer that sends one frame
 * per interval.
 */
const vouchIntervals = 1.1;
/** Only a pong reports a changed JetStream domain, so every contact is pinged at least once in this many intervals. */
const pingIntervalsMax = 20;

/** Whether a region needs a ping in the round of `nowMs`. `downCount` is the number of regions that are down. */
export function needsPing(
  contact: Contact,
  { nowMs, pingMs, downCount }: { readonly nowMs: number; readonly pingMs: number; readonly downCount: number },
): boolean {
  const sincePingMs = nowMs - contact.pingedAtMs;
  if (!contact.up) {
    const intervalMs = outageRetryMs(pingMs, nowMs - contact.downSinceMs, downCount);
    return intervalMs === pingMs || sincePingMs > intervalMs - pingMs / 2;
  }
  return !isVouchedFor(contact, nowMs, pingMs) || sincePingMs >= pingIntervalsMax * pingMs;
}

function isVouchedFor({ node, vouchedAtMs }: Contact, nowMs: number, pingMs: number): boolean {
  return node !== null && nowMs - vouchedAtMs <= vouchIntervals * pingMs;
}

/**
 * How long to wait for the response to a ping that leaves now. Frames replace pings, so the first ping after a failure
 * leaves late. Shorter timeouts make up for that, and the failure is noticed as early as with a ping in every interval.
 */
export function timeoutOfPing(
  contact: Contact,
  nowMs: number,
  { pingMs, pingTimeoutMs }: Pick<NatsLinkTiming, 'pingMs' | 'pingTimeoutMs'>,
): number {
  if (!contact.up || isVouchedFor(contact, nowMs, pingMs)) return pingTimeoutMs;
  const dueMs = contact.workedAtMs + pingMs + (contact.pingsMissed + 1) * pingTimeoutMs;
  return Math.min(pingTimeoutMs, Math.max(pingTimeoutMs / 2, dueMs - nowMs));
}

/** The response to a ping, sent as JSON. */
export interface Pong {
  readonly node: string;
  readonly name: string | null;
  readonly domain: string | null;
}

/** Returns null if `text` is not a valid response to a ping. */
export function parsePong(text: string): Pong | null {
  try {
    const { node, name, domain } = JSON.parse(text) as { node?: unknown; name?: unknown; domain?: unknown };
    if (typeof node !== 'string' || !/^[\w.=-]+$/.test(node)) return null;
    return { node, name: textOf(name), domain: textOf(domain) };
  } catch {
    return null;
  }
}

function textOf(value: unknown): string | null {
  return typeof value === 'string' && value !== '' ? value : null;
}
