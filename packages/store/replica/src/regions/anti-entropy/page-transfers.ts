import { emptyBytes, equalBytes, type RegionId, type ReplicaId } from '@skerry/base';
import type { ReplicaContext } from '../../group/replica-context.ts';
import type { Flow } from '../../node/traffic/congestion-window.ts';
import { randomWriter } from '../../node/records/restored.ts';
import type { LinkMessage } from '../frames/link-message.ts';
import { Reassembly } from '../frames/reassembly.ts';

/** A smaller page travels whole. */
const wholeBytesMax = 64 * 1_024;
/** A transfer without acknowledgments releases its share of the window after this time, plus the link's allowance. */
const suspendAfterMs = 5_000;
/** Both ends discard a transfer that has made no progress for this long. */
const keepMs = 600_000;

interface Outgoing {
  readonly transfer: ReplicaId;
  readonly frame: Uint8Array;
  /** The bytes of the frame that were sent. */
  sent: number;
  /** Rises whenever parts are sent again, so that several reports of one gap cause one retransmission. */
  attempt: number;
  /** Null while the transfer is suspended. It resumes when the receiver has reported the fate of all parts that were sent. */
  flow: Flow | null;
  acknowledgedMs: number;
  probedMs: number;
}

interface Incoming {
  readonly transfer: ReplicaId;
  readonly parts: Reassembly;
  receivedMs: number;
  /** Like `receivedMs`, without the probes. */
  progressMs: number;
}

/**
 * Carries large responses of anti-entropy, called pages, in small parts. A transfer survives a reconnect, and a part is sent again
 * only after a probe has shown that it was lost. A region requests one page at a time, so there is one transfer per region and direction.
 */
export class PageTransfers {
  readonly #replica: ReplicaContext;
  readonly #send: (to: RegionId, message: LinkMessage) => void;
  /** The frame of each region's latest request. */
  readonly #requests: Map<RegionId, Uint8Array> = new Map();
  readonly #outgoing: Map<RegionId, Outgoing> = new Map();
  readonly #incoming: Map<RegionId, Incoming> = new Map();

  constructor(replica: ReplicaContext, send: (to: RegionId, message: LinkMessage) => void) {
    this.#replica = replica;
    this.#send = send;
  }

  /** When the last part of a page arrived from the region. */
  progressMs(region: RegionId): number {
    return this.#incoming.get(region)?.progressMs ?? Number.NEGATIVE_INFINITY;
  }

  /** True until the region has acknowledged the whole page. */
  isSendingTo(region: RegionId): boolean {
    return this.#outgoing.has(region);
  }

  /** True while parts wait for room in the window. */
  get isWaiting(): boolean {
    for (const { flow, sent, frame } of this.#outgoing.values()) if (flow !== null && sent < frame.length) return true;
    return false;
  }

  /** Returns false if the request repeats the one whose response is in transfer. Any other request ends that transfer. */
  onRequest(from: RegionId, frame: Uint8Array): boolean {
    if (this.#outgoing.has(from) && equalBytes(this.#requests.get(from) ?? emptyBytes, frame)) return false;
    this.#end(from);
    this.#requests.set(from, frame.slice());
    return true;
  }

  /** Starts the transfer of a page. Returns false if the caller must send the frame whole. */
  start(to: RegionId, frame: Uint8Array): boolean {
    const { link, now, options } = this.#replica.nodeContext;
    if (frame.length <= wholeBytesMax) return false;
    this.#end(to);
    this.#outgoing.set(to, {
      transfer: randomWriter(options.random),
      frame,
      sent: 0,
      attempt: 0,
      flow: link.windowOf(to).newFlow(),
      acknowledgedMs: now.monoMs,
      probedMs: now.monoMs,
    });
    return true;
  }

  /** Returns the frame of the page if this part completes it, and otherwise null. */
  onPart(from: RegionId, part: Extract<LinkMessage, { kind: 'pagePart' }>): Uint8Array | null {
    const { transfer } = part;
    let incoming = this.#incoming.get(from);
    if (incoming?.transfer !== transfer) {
      incoming = { transfer, parts: new Reassembly(part.total), receivedMs: 0, progressMs: Number.NEGATIVE_INFINITY };
      this.#incoming.set(from, incoming);
    }
    incoming.receivedMs = this.#replica.nodeContext.now.monoMs;
    const isProbe = part.bytes.length === 0;
    if (!isProbe) incoming.progressMs = incoming.receivedMs;
    const frame = isProbe ? null : incoming.parts.add(part);
    const { length } = incoming.parts;
    this.#send(from, {
      kind: 'pageAck',
      transfer,
      length,
      gapIn: isProbe && part.offset > length ? part.attempt : null,
    });
    return frame;
  }

  onAck(from: RegionId, { transfer, length, gapIn }: Extract<LinkMessage, { kind: 'pageAck' }>): void {
    const { link, now } = this.#replica.nodeContext;
    const outgoing = this.#outgoing.get(from);
    if (outgoing?.transfer !== transfer) return;
    outgoing.acknowledgedMs = now.monoMs;
    outgoing.flow?.recordAck(length, now.monoMs);
    if (length >= outgoing.frame.length) return this.#end(from);
    if (gapIn === outgoing.attempt) {
      outgoing.attempt++;
      suspend(outgoing);
    } else if (length < outgoing.sent) return;
    outgoing.sent = length;
    outgoing.flow ??= link.windowOf(from).newFlow();
  }

  /** Sends parts as far as the congestion windows allow. */
  flush(): void {
    const { link, now } = this.#replica.nodeContext;
    for (const [region, outgoing] of this.#outgoing) {
      const { flow, frame } = outgoing;
      while (outgoing.sent < frame.length && flow?.hasRoom === true) {
        const bytes = frame.subarray(outgoing.sent, outgoing.sent + link.windowOf(region).partBytes);
        this.#sendPart(region, outgoing, bytes);
        outgoing.sent += bytes.length;
        flow.recordSend(outgoing.sent, bytes.length, now.monoMs);
      }
    }
  }

  tick(): void {
    const { state, nodeContext } = this.#replica;
    const { monoMs } = nodeContext.now;
    for (const [region, { receivedMs }] of this.#incoming)
      if (monoMs - receivedMs > keepMs) this.#incoming.delete(region);
    for (const [region, outgoing] of this.#outgoing) {
      const silentMs = monoMs - outgoing.acknowledgedMs;
      if (silentMs > keepMs || state.header.regions.get(region)?.outSince !== null) {
        this.#end(region);
        continue;
      }
      if (outgoing.flow?.isInFlight(monoMs) === true) continue;
      if (silentMs > suspendAfterMs + nodeContext.liveness.allowanceMs(region)) suspend(outgoing);
      if (monoMs - outgoing.probedMs > nodeContext.liveness.retryMs(region)) this.#probe(region, outgoing);
    }
  }

  regionUp(region: RegionId): void {
    const outgoing = this.#outgoing.get(region);
    if (outgoing !== undefined) this.#probe(region, outgoing);
  }

  regionDown(region: RegionId): void {
    const outgoing = this.#outgoing.get(region);
    if (outgoing !== undefined) suspend(outgoing);
  }

  clear(): void {
    for (const outgoing of this.#outgoing.values()) suspend(outgoing);
    this.#outgoing.clear();
    this.#incoming.clear();
    this.#requests.clear();
  }

  #probe(region: RegionId, outgoing: Outgoing): void {
    outgoing.probedMs = this.#replica.nodeContext.now.monoMs;
    this.#sendPart(region, outgoing, emptyBytes);
  }

  #sendPart(region: RegionId, { transfer, attempt, frame, sent }: Outgoing, bytes: Uint8Array): void {
    this.#send(region, { kind: 'pagePart', transfer, attempt, total: frame.length, offset: sent, bytes });
  }

  #end(region: RegionId): void {
    this.#outgoing.get(region)?.flow?.end();
    this.#outgoing.delete(region);
  }
}

function suspend(outgoing: Outgoing): void {
  outgoing.flow?.end();
  outgoing.flow = null;
}
