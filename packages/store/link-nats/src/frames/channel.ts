import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isName, regionId, type RegionId } from '@skerry/base';
import { isAdmitted, type RegionContacts } from '@skerry/replica';
import { headers, type Msg, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import { Arrivals } from '../arrivals.ts';
import type { LinkContext } from '../context.ts';
import { partBytesOf } from '../limits.ts';
import { token } from '../names.ts';
import { PartJoiner, splitParts, type Part } from '../parts.ts';
import { requestLifetimeMs, watchResponse } from '../response.ts';
import { needsPing, newContact, parsePong, timeoutOfPing, type Contact, type Pong } from './contact.ts';
import { callerOf, establishedHeader, headersWith, refusalIn } from './handshake.ts';

const fromHeader = 'Skerry-From';
/**
 * Marks a part of a split frame, as `number/offset/total`. `senderHeader` names the node, so that parts from two
 * senders never mix.
 */
const partHeader = 'Skerry-Part';
const senderHeader = 'Skerry-Node';
/** Set on a frame: the two lives that it travels between. Other regions of these names can share the subjects. */
const livesHeader = 'Skerry-Lives';
/**
 * Set on a frame while the sending node hears the receiving region. It is `node/age`: the last token of that node's
 * subject, and the milliseconds since it last heard the region.
 */
const aliveHeader = 'Skerry-Alive';
/** A node hears a region if it has received a frame or a pong within this many ping intervals. */
const hearingIntervals = 1.5;
const queueGroup = 'skerry';
const loggedRefusalsMax = 20;

/** The channel's state for one NATS connection. */
interface Attached {
  readonly connection: NatsConnection;
  /** This node's JetStream domain, which other regions need to read this region's log. */
  domain: string | null;
  /** The bytes that were published on the connection and not yet confirmed by a flush. */
  unsentBytes: number;
  flushing: boolean;
}

interface PingUnderWay {
  readonly region: RegionId;
  readonly contact: Contact;
  readonly era: number;
  readonly pinging: symbol;
  readonly sentMs: number;
}

export interface ChannelEvents {
  /** Called when a region responds for the first time, or from a different JetStream domain than before. */
  reached(region: RegionId): void;
}

/**
 * Sends and receives frames over core NATS. A region's nodes subscribe to the region's subject in one queue group, and
 * pings go to that subject. The node that responds becomes the contact. It receives all frames on its own subject, so
 * that they stay in order and a large frame can be sent in parts. If the contact stops responding, or the server
 * reports that it is gone, the next ping finds another node. Frames from the contact take the place of pings.
 */
export class FrameChannel {
  readonly #context: LinkContext;
  readonly #events: ChannelEvents;
  readonly #id: string = randomBytes(8).toString('hex');
  readonly #self: string;
  readonly #contacts = new Map<RegionId, Contact>();
  readonly #cut = new Set<RegionId>();
  /** The frames being reassembled, by sending node. Cleared when the connection ends. */
  readonly #joiners = new Map<string, PartJoiner>();
  readonly #arrivals: Arrivals;
  readonly #timer: NodeJS.Timeout;
  #attached: Attached | null = null;
  #frameNumber = 0;

  constructor(context: LinkContext, events: ChannelEvents) {
    this.#context = context;
    this.#events = events;
    this.#self = context.names.node(context.region, this.#id);
    this.#arrivals = new Arrivals((region) => context.events.receiving?.(region));
    this.#timer = setInterval(() => this.#pingSilent(), context.timing.pingMs);
  }

  attach(connection: NatsConnection, domain: string | null): void {
    const { names, region } = this.#context;
    const attached: Attached = {
      connection,
      domain,
      unsentBytes: 0,
      flushing: false,
    };
    this.#attached = attached;
    const guarded =
      (handle: (message: Msg) => void) =>
      (error: Error | null, message: Msg): void => {
        if (this.#attached !== attached) return;
        // After a denied subscription, this node must not respond to another ping. The connector then ends the connection.
        if (error === null) handle(message);
        else this.detach();
      };
    const frame = guarded((message) => this.#receive(message));
    const ping = guarded((message) => this.#answerPing(message));
    connection.subscribe(names.frames(region), { queue: queueGroup, callback: frame });
    connection.subscribe(`${this.#self}.frame`, { callback: frame });
    connection.subscribe(`${this.#self}.ping`, { callback: ping });
    connection.subscribe(`${this.#self}.bounce.*`, { callback: guarded((message) => this.#bounced(message)) });
    // Subscribe to this subject last, so that a denial of another subscription arrives before the first ping.
    connection.subscribe(names.ping(region), { queue: queueGroup, callback: ping });
    for (const other of this.#contacts.keys()) this.#ping(other);
  }

  /** Sets the domain when it becomes known after {@link attach}. */
  setDomain(domain: string | null): void {
    if (this.#attached !== null) this.#attached.domain = domain;
  }

  /** Marks the region of the subject as down. Its pings could still succeed while its frames are dropped. */
  publishDenied(subject: string): void {
    for (const [region, contact] of this.#contacts) {
      if (!this.#context.names.leadsTo(subject, region)) continue;
      contact.deniedSubject = subject;
      this.#lose(region, contact);
    }
  }

  detach(): void {
    this.#attached = null;
    this.#joiners.clear();
    for (const [region, contact] of this.#contacts) this.#lose(region, contact);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#attached = null;
  }

  setRegions(regions: readonly RegionContacts[]): void {
    for (const [region, contact] of this.#contacts) {
      if (regions.some((one) => one.region === region)) continue;
      this.#lose(region, contact);
      this.#contacts.delete(region);
    }
    for (const { region, isEstablished, admits } of regions) {
      if (region === this.#context.region) continue;
      const known = this.#contacts.get(region);
      const contact = known ?? newContact(`${this.#self}.bounce.${token(region)}`);
      contact.isEstablished = isEstablished === true;
      const isChanged = known === undefined || admits?.pairing !== contact.admits?.pairing;
      contact.admits = admits;
      this.#contacts.set(region, contact);
      if (contact.up && !isAdmitted(contact.pairing, admits)) this.#lose(region, contact);
      if (isChanged && !contact.up) this.#ping(region);
    }
  }

  cut(region: RegionId): void {
    this.#cut.add(region);
    const contact = this.#contacts.get(region);
    if (contact !== undefined) this.#lose(region, contact);
  }

  heal(region: RegionId): void {
    if (this.#cut.delete(region)) this.#ping(region);
  }

  isCut(region: RegionId): boolean {
    return this.#cut.has(region);
  }

  /** Returns the JetStream domain that the region last reported, or null if none is known. */
  domainOf(region: RegionId): string | null {
    return this.#contacts.get(region)?.domain ?? null;
  }

  /** Returns the node that receives the region's frames, or null if any node may receive them or the region is down. */
  contactOf(region: RegionId): string | null {
    const contact = this.#contacts.get(region);
    return contact === undefined || contact.node === null || !contact.up ? null : contact.name;
  }

  /** Returns how late a response from the region may be because of its distance. */
  allowanceOf(region: RegionId): number {
    return Math.max(this.#context.roundTrip.allowanceMs, this.#contacts.get(region)?.roundTrip.allowanceMs ?? 0);
  }

  /** True if the region is up, and has responded to its last ping. */
  isResponsive(region: RegionId): boolean {
    const contact = this.#contacts.get(region);
    return contact !== undefined && contact.up && contact.pingsMissed === 0;
  }

  isUp(region: RegionId): boolean {
    return this.#contacts.get(region)?.up === true;
  }

  /** The regions that refuse this one because it was removed from the cluster. */
  removedBy(): RegionId[] {
    return [...this.#contacts].filter(([, { refusals }]) => refusals.has('REGION_REMOVED')).map(([region]) => region);
  }

  get regionCount(): number {
    return this.#contacts.size;
  }

  /** Returns the size of the frames that were published but may not have been sent yet. */
  unsentBytes(): number {
    return this.#attached?.unsentBytes ?? 0;
  }

  send(region: RegionId, frame: Uint8Array): void {
    const { counters, limits, names } = this.#context;
    const contact = this.#contacts.get(region);
    const attached = this.#attached;
    if (this.#cut.has(region)) {
      counters.frames_dropped_cut_total++;
      return;
    }
    if (attached === null || contact === undefined || contact.deniedSubject !== null) {
      counters.frames_dropped_unreachable_total++;
      return;
    }
    const size = partBytesOf(attached.connection, limits);
    const node = contact.node ?? (frame.length > size ? contact.lastNode : null);
    if (frame.length > limits.bytesMax || (frame.length > size && node === null)) {
      counters.frames_dropped_oversized_total++;
      return;
    }
    if (attached.unsentBytes + frame.length > limits.unsentBytesMax && attached.unsentBytes > 0) {
      counters.frames_dropped_unsent_total++;
      return;
    }
    counters.frames_sent_total++;
    const subject = node === null ? names.frames(region) : `${node}.frame`;
    this.#frameNumber++;
    for (const part of splitParts(frame, size)) {
      // The pongs show that the server is working while a slow link carries the frame.
      if (part.offset > 0) attached.connection.flush().catch(() => {});
      attached.connection.publish(subject, part.bytes, {
        headers: this.#headers(part, contact),
        reply: contact.bounceSubject,
      });
    }
    this.#countUnsent(attached, frame.length);
  }

  #headers(part: Part, { heardAtMs, admits }: Contact): MsgHdrs {
    const made = headers();
    made.set(fromHeader, this.#context.region);
    if (admits !== undefined) made.set(livesHeader, admits.pairing);
    const ageMs = Math.floor(performance.now() - heardAtMs);
    if (ageMs < hearingIntervals * this.#context.timing.pingMs) made.set(aliveHeader, `${this.#id}/${ageMs}`);
    if (part.bytes.length !== part.total) {
      made.set(senderHeader, this.#self);
      made.set(partHeader, `${this.#frameNumber}/${part.offset}/${part.total}`);
    }
    return made;
  }

  /**
   * Tracks the bytes that have not been sent yet, because the library's buffer is unbounded. A completed flush confirms
   * the bytes that were written before it. Only one flush runs at a time.
   */
  #countUnsent(attached: Attached, bytes: number): void {
    attached.unsentBytes += bytes;
    if (attached.flushing || attached.unsentBytes === 0) return;
    attached.flushing = true;
    const covered = attached.unsentBytes;
    attached.connection.flush().then(
      () => {
        attached.flushing = false;
        this.#countUnsent(attached, -covered);
      },
      () => {},
    );
  }

  #receive(message: Msg): void {
    const { counters, limits, events } = this.#context;
    const from = sender(message);
    if (from === null) {
      counters.frames_malformed_total++;
      return;
    }
    const contact = this.#contacts.get(from);
    const found = message.headers;
    if (contact === undefined || this.#cut.has(from) || !isAdmitted(found?.get(livesHeader) || null, contact.admits)) {
      counters.frames_unwelcome_total++;
      return;
    }
    contact.heardAtMs = performance.now();
    const [, aliveNode, ageMs] = /^(\w+)\/(\d+)$/.exec(found?.get(aliveHeader) ?? '') ?? [];
    if (aliveNode !== undefined) contact.audibleAtMs = Math.max(contact.audibleAtMs, contact.heardAtMs - Number(ageMs));
    if (aliveNode !== undefined && contact.node?.endsWith(`.${aliveNode}`) === true) {
      contact.vouchedAtMs = contact.heardAtMs;
      contact.workedAtMs = Math.max(contact.workedAtMs, contact.heardAtMs - Number(ageMs));
    }
    let frame: Uint8Array | string = message.data;
    if (found?.has(partHeader) === true) {
      const [number = '', offset, total] = found.get(partHeader).split('/');
      const node = found.get(senderHeader);
      let joiner = this.#joiners.get(node);
      if (joiner === undefined) this.#joiners.set(node, (joiner = new PartJoiner(limits.bytesMax)));
      frame = joiner.add(number, { offset: Number(offset), total: Number(total), bytes: message.data });
      if (frame === 'broken') counters.frames_malformed_total++;
      // Remove the joiner when a frame is complete, so that senders that have stopped leave no state behind.
      else if (frame !== 'waiting') this.#joiners.delete(node);
      this.#arrivals.record(from, { hasMore: frame === 'waiting' });
    }
    if (typeof frame === 'string') return;
    counters.frames_received_total++;
    events.receive(from, frame);
  }

  #answerPing(message: Msg): void {
    const from = sender(message);
    // Do not respond, because a response would tell the sender that its frames are accepted.
    if (from === null || this.#cut.has(from)) return;
    const { events } = this.#context;
    const verdict = events.admit(callerOf(from, message));
    const contact = this.#contacts.get(from);
    if ('code' in verdict) {
      // This node may lack the permission to respond to a region that it has never known.
      if (contact !== undefined || verdict.code === 'REGION_REMOVED')
        message.respond('', { headers: headersWith(events.introduce(from), verdict) });
      return;
    }
    if (contact === undefined) return;
    const pong: Pong = { node: this.#self, name: this.#context.node, domain: this.#attached?.domain ?? null };
    message.respond(JSON.stringify(pong), { headers: headersWith(events.introduce(from)) });
    // If a region that is marked down pings this node, it is back. Ping it now, without waiting for an earlier ping to
    // time out.
    if (contact.up || performance.now() - contact.pingedAtMs < this.#context.timing.pingMs / 4) return;
    contact.pinging = null;
    this.#ping(from);
  }

  #pingSilent(): void {
    const round = { nowMs: performance.now(), pingMs: this.#context.timing.pingMs, downCount: 0 };
    for (const { up } of this.#contacts.values()) if (!up) round.downCount++;
    for (const [region, contact] of this.#contacts) if (needsPing(contact, round)) this.#ping(region);
  }

  #ping(region: RegionId): void {
    const contact = this.#contacts.get(region);
    const attached = this.#attached;
    if (attached === null || contact === undefined || contact.pinging !== null || this.#cut.has(region)) return;
    if (contact.deniedSubject !== null) return this.#retryDenied(attached, contact, contact.deniedSubject);
    this.#context.counters.pings_sent_total++;
    contact.pingedAtMs = performance.now();
    const pinging = (contact.pinging = Symbol('ping'));
    const made = headersWith(this.#context.events.introduce(region));
    made.set(fromHeader, this.#context.region);
    if (contact.isEstablished) made.set(establishedHeader, 'true');
    const asked = contact.node;
    const subject = asked === null ? this.#context.names.ping(region) : `${asked}.ping`;
    const ping = { region, contact, era: contact.era, pinging, sentMs: contact.pingedAtMs };
    const { timing } = this.#context;
    const timeoutMs = timeoutOfPing(contact, ping.sentMs, timing);
    const cancel = watchResponse(attached.connection, {
      limitMs: () => Math.max(timeoutMs, this.allowanceOf(region) / timing.pingsMissedMax),
      onSilence: () => this.#settled(ping, null),
    });
    // A pong also counts after the timeout, because the first pong of a distant region is always late.
    void attached.connection
      .request(subject, '', { timeout: requestLifetimeMs, headers: made })
      .catch(() => null)
      .then((response) => {
        cancel();
        this.#settled(ping, response);
      });
  }

  /** Returns the pong if both nodes admit each other. */
  #judge({ region, contact }: PingUnderWay, response: Msg): Pong | null {
    const { events, logger } = this.#context;
    const [pong, refusal, caller] = [parsePong(response.string()), refusalIn(response), callerOf(region, response)];
    if (refusal !== null && !contact.refusals.has(refusal.code) && contact.refusals.size < loggedRefusalsMax) {
      contact.refusals.add(refusal.code);
      logger[refusal.code === 'REGION_REMOVED' ? 'warn' : 'info']({ region, ...refusal }, 'cannot connect to a region');
    }
    // A refusal is judged too. It can tell this region that it was removed, or show the life that `region add` waits for.
    const verdict = pong !== null || caller.introduction !== null ? events.admit(caller) : null;
    if (pong === null || verdict === null || 'code' in verdict) return null;
    contact.pairing = verdict.pairing;
    return pong;
  }

  /** Sends an empty message, which the receiver discards, to find out whether the permission exists now. */
  #retryDenied({ connection }: Attached, contact: Contact, subject: string): void {
    if (performance.now() - contact.pingedAtMs < this.#context.timing.retryMsMax) return;
    contact.pingedAtMs = performance.now();
    const { era } = contact;
    const retry = async (): Promise<void> => {
      connection.publish(subject);
      // A denial would arrive before the response to the flush. It increments `era` once the library has reported it.
      await connection.flush();
      await nextTurn();
      if (contact.era === era) contact.deniedSubject = null;
    };
    retry().catch(() => {});
  }

  #settled(ping: PingUnderWay, response: Msg | null): void {
    const { region, contact, era, pinging } = ping;
    // A late pong still counts, unless the region was removed or its link was cut in the meantime.
    if (contact.era !== era || this.#contacts.get(region) !== contact) return;
    const pong = response === null ? null : this.#judge(ping, response);
    const isLate = contact.pinging !== pinging;
    if (!isLate) contact.pinging = null;
    if (pong === null) return isLate ? undefined : this.#missed(ping, { isRefused: response !== null });
    // Pings that waited together for the end of one stall are one sample.
    if (ping.sentMs >= contact.measuredAtMs) {
      contact.measuredAtMs = performance.now();
      contact.roundTrip.record(contact.measuredAtMs - ping.sentMs);
    }
    // Another node has responded in the meantime, and a change of the contact would reorder frames.
    if (isLate && contact.node !== null && contact.node !== pong.node) return;
    const news = !contact.up || contact.domain !== pong.domain;
    contact.pingsMissed = 0;
    contact.heardAtMs = contact.workedAtMs = performance.now();
    contact.node = contact.lastNode = pong.node;
    contact.name = pong.name;
    contact.refusals.clear();
    contact.domain = pong.domain;
    if (!contact.up) {
      contact.up = true;
      this.#context.events.regionUp(region);
    }
    if (news) this.#events.reached(region);
  }

  #missed({ region, contact, sentMs }: PingUnderWay, { isRefused }: { readonly isRefused: boolean }): void {
    const { counters, timing } = this.#context;
    counters.pings_missed_total++;
    // Frames show that the link has worked in both directions since, so the pong may only be queued behind them.
    if (!isRefused && contact.up && contact.workedAtMs > sentMs) return;
    if (isRefused || contact.audibleAtMs <= sentMs) contact.pingsMissed++;
    const hadNode = contact.node !== null;
    const hasTimedOut = performance.now() - contact.pingedAtMs >= timing.pingMs;
    contact.node = null;
    if (contact.up && contact.pingsMissed >= timing.pingsMissedMax) this.#lose(region, contact);
    // The contact is down or hung, so ping the whole region to find another. After a timeout, the next ping is already
    // due.
    else if (hadNode || (contact.up && hasTimedOut)) this.#ping(region);
  }

  /** Marks the region as down, and ignores the responses to pings that are in flight. */
  #lose(region: RegionId, contact: Contact): void {
    contact.node = contact.lastNode = null;
    contact.pinging = null;
    contact.era++;
    contact.pingsMissed = 0;
    if (!contact.up) return;
    contact.up = false;
    contact.downSinceMs = performance.now();
    this.#context.events.regionDown(region);
  }

  /** Handles a "no responders" status for a frame, which means that the contact is gone. */
  #bounced(message: Msg): void {
    if (message.headers?.code !== 503) return;
    for (const [region, contact] of this.#contacts) {
      if (contact.bounceSubject !== message.subject || contact.node === null) continue;
      contact.node = contact.lastNode = null;
      this.#ping(region);
    }
  }
}

/** Returns the region that the message claims to come from. */
function sender(message: Msg): RegionId | null {
  const name = message.headers?.get(fromHeader) ?? '';
  return isName(name) ? regionId(name) : null;
}
