import { outageRetryMs } from '@skerry/base';

/** Where frames for one other region go. */
export interface Contact {
  /** The one node that gets them, by its own subject; null: any node, by the region's subject. */
  node: string | null;
  /** How that node is called. */
  name: string | null;
  /** JetStream domain of that region's NATS; null: the same as here, or none. Kept when the region is lost. */
  domain: string | null;
  /** A subject of the region that this node may not publish to. The region stays down until that changes. */
  deniedSubject: string | null;
  /** See `RegionContacts`. */
  isEstablished: boolean;
  /** The reason with which the region has refused this one since it was last up. It was logged once. */
  refusal: string | null;
  up: boolean;
  pingsMissed: number;
  /** The ping that is waited for. */
  pinging: symbol | null;
  pingedAtMs: number;
  /** When any node of the region was last heard, by a frame or a pong. */
  heardAtMs: number;
  /** When a frame last showed that {@link node} is alive and hears this region. */
  vouchedAtMs: number;
  /** When the region was added or last lost. */
  downSinceMs: number;
  /** Where the server reports a frame for the region that nobody took. */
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
    refusal: null,
    up: false,
    pingsMissed: 0,
    pinging: null,
    pingedAtMs: -Infinity,
    heardAtMs: -Infinity,
    vouchedAtMs: -Infinity,
    downSinceMs: performance.now(),
    bounceSubject,
    era: 0,
  };
}

/** A frame counts in place of pings for this many ping intervals. The excess over 1 allows for a sender of one frame per interval. */
const vouchIntervals = 1.1;
/** Only a pong tells of a changed JetStream domain, so every contact is pinged at least once in this many intervals. */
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
  const isVouchedFor = contact.node !== null && nowMs - contact.vouchedAtMs <= vouchIntervals * pingMs;
  return !isVouchedFor || sincePingMs >= pingIntervalsMax * pingMs;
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
