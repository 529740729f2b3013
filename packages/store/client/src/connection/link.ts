import {
  clientFeatures,
  conditionsFeature,
  decodeServerFrame,
  encodeFrame,
  globalConditionsFeature,
  globalFeature,
  isPacingMessage,
  isRenewal,
  knowsAddedFields,
  knowsLaterTypes,
  lifeIn,
  pacingFeature,
  ProtocolError,
  protocolVersion,
  regionRemovedFeature,
  removalsFeature,
  renewalTimeIn,
  smallPiecesFeature,
  votersIn,
  type AnnouncedVoters,
  type ClientMessage,
  type ErrorCode,
  type GoodbyeMessage,
  type PingMessage,
  type RequestId,
  type RequestMessage,
  type ServerMessage,
  type WelcomeMessage,
} from '@skerry/protocol';
import type { Host } from '../host.ts';
import type { TokenSocket } from './access-token.ts';
import { isMistakenlyAlone, newestVoters } from './known-voters.ts';
import { Keepalive, type KeepaliveOptions } from './keepalive.ts';
import { Pacer } from './pacer.ts';
import { TokenRenewal } from './token-renewal.ts';

export interface LinkOptions extends KeepaliveOptions {
  /**
   * The state that all links of a client share. `name` comes from the caller, or else from the first handshake.
   * `voters` is the newest voter set that any node has reported. `hasGlobalConditions` is true if a condition without a scope is a global call.
   */
  readonly cluster: { name: string | null; voters?: AnnouncedVoters | undefined; hasGlobalConditions?: boolean };
  /**
   * If true, the link at first sends each request in its own frame, followed by a ping. This identifies the request
   * that a node cannot decode.
   */
  readonly careful?: boolean;
}

export interface LinkListener {
  readonly onWelcome: (welcome: WelcomeMessage) => void;
  /** Called with the messages of one frame, except for `welcome`, `goodbye` and `pong`. */
  readonly onMessages: (messages: readonly ServerMessage[]) => void;
  /**
   * Called when the node stops responding, and when it responds again. With this callback, a silent link stays open.
   * Without it, the link closes.
   */
  readonly onSilence?: (isSilent: boolean) => void;
  /** Called once, when the link closes. No other callback follows. */
  readonly onDown: (reason: LinkEnd) => void;
}

export interface LinkEnd {
  readonly goodbye: GoodbyeMessage | null;
  readonly detail: string;
  /** True if the node could not decode a frame. Sending the same frame again would fail too. */
  readonly refused: boolean;
  /** The request in the refused frame, or null if it is unknown. */
  readonly refusedRequest: RequestId | null;
  /**
   * True if the client closed the link because the node was silent. Otherwise it closed for another reason, such as a
   * network error.
   */
  readonly silent: boolean;
}

/**
 * A frame is sent once it reaches about this size, so that a large batch of requests does not exceed the node's frame
 * limit.
 */
const frameTargetBytes = 512 * 1_024;
/**
 * A frame that contains only local reads is sent once it has this many, so that the node serves them while the client
 * prepares the next ones. Requests that need a round trip between nodes are more efficient in one frame.
 */
const localReadsPerFrame = 64;

const measureEveryMs = 1_000;
/** How long after its handshake a `careful` link sends each request in its own frame. */
const carefulMs = 5_000;
/** The WebSocket close codes that mean that the node could not read a frame (RFC 6455, section 7.4.1). */
const refusalCloseCode = /^100[2379]\b/;
const refusalCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['MALFORMED_FRAME', 'FRAME_TOO_LARGE']);
const unsupportedNode: GoodbyeMessage = {
  kind: 'goodbye',
  code: 'PROTOCOL_VERSION',
  detail: 'the node runs a release before Skerry 0.8: upgrade it, or use a client or CLI of its release',
};

/**
 * One connection to one node. It performs the handshake, batches messages into frames, and checks liveness. A closed
 * link is never reused.
 */
export class Link {
  /** The voting regions as the node knows them; null until it announces them. */
  voters: AnnouncedVoters | null = null;
  /** True while the node reports that its region was removed from the cluster. */
  isRegionRemoved = false;
  /** The life of the node's region: 0 while it has none, and null if the node does not say. */
  life: number | null = null;
  readonly url: string;
  readonly #host: Host;
  readonly #options: LinkOptions;
  #listener: LinkListener;
  readonly #socket: TokenSocket;
  #renewal: TokenRenewal | null = null;
  /** Null until the node has announced pacing. */
  #pacer: Pacer | null = null;
  #welcome: WelcomeMessage | null = null;
  #welcomedMs = 0;
  #goodbye: GoodbyeMessage | null = null;
  #down = false;
  #silentSinceMs: number | null = null;
  #hasSentFeatures = false;
  /** True once the node has announced the features of 0.8, the oldest release that this client supports. */
  #isSupported = false;
  /** False for a node of 0.8, which decides every condition without `regions: 'global'` by itself. */
  knowsConditions = false;
  /** True if the node has last said, by an announcement or a refusal, that a condition without a scope is a global call. */
  hasGlobalConditions = false;
  #isAnnouncementNew = false;
  /** The welcome and the messages after it, while the node's features have not arrived. */
  #early: readonly ServerMessage[] = [];
  #queue: ClientMessage[] = [];
  #queueBytes = 0;
  /** The number of local reads in the queue. */
  #localReads = 0;
  #flushPlanned = false;
  readonly #keepalive: Keepalive;
  #nonce = 0;
  /**
   * When to add a ping to the next frame, to measure the round trip again. A node that was busy during the handshake
   * would otherwise seem distant.
   */
  #measureDueMs = 0;
  /** Requests that were sent alone, by the nonce of the ping behind each. A pong proves that the node read the request. */
  readonly #unread = new Map<number, RequestId>();
  readonly #pings = new Map<number, { readonly sentMs: number; readonly done: (roundTripMs: number) => void }>();

  constructor(url: string, { host, options, listener }: { host: Host; options: LinkOptions; listener: LinkListener }) {
    this.url = url;
    this.#host = host;
    this.#options = options;
    this.#listener = listener;
    this.#socket = host.openSocket(url, {
      onOpen: () => {
        if (this.#down) return;
        this.#keepalive.opened(host.nowMs());
        this.#socket.send(
          encodeFrame([
            { kind: 'hello', protocolVersion, cluster: options.cluster.name },
            knowsLaterTypes,
            knowsAddedFields,
          ]),
        );
      },
      onFrame: (bytes) => {
        this.#receive(bytes);
      },
      onClose: (detail) => {
        if (refusalCloseCode.test(detail)) {
          const code = detail.startsWith('1009') ? 'FRAME_TOO_LARGE' : 'MALFORMED_FRAME';
          this.#goodbye ??= { kind: 'goodbye', code, detail };
        }
        this.#end(detail);
      },
    });
    this.#keepalive = new Keepalive(this.#socket, options, host.nowMs());
  }

  get welcome(): WelcomeMessage | null {
    return this.#down ? null : this.#welcome;
  }

  /**
   * Estimates the node's time in integer milliseconds, from the time in its welcome message and the local time elapsed
   * since.
   */
  serverNowMs(nowMs: number): number {
    return Math.floor((this.#welcome?.nowMs ?? 0) + nowMs - this.#welcomedMs);
  }

  /** See {@link Keepalive.setAwaiting}. */
  setAwaiting(isAwaiting: boolean): void {
    this.#keepalive.setAwaiting(isAwaiting);
  }

  /** True if the node knows other regions, and still decides conditions in its own. */
  get awaitsFinalization(): boolean {
    return !this.hasGlobalConditions && (this.#welcome?.regions.length ?? 1) > 1;
  }

  /** The shortest round trip of a ping or the handshake, or 0 if it is unknown. */
  get roundTripMs(): number {
    return this.#keepalive.roundTripMs;
  }

  /** True if the socket exposes only complete messages, as in a browser. */
  get isShortSighted(): boolean {
    return this.#socket.heardBytes === undefined;
  }

  /** See {@link Keepalive.isAccepted}. */
  get isAccepted(): boolean {
    return this.#keepalive.isAccepted;
  }

  /** How long the TCP connection took to establish, or 0 if that is unknown. */
  get connectMs(): number {
    return this.#socket.connectMs?.() ?? 0;
  }

  /** When the last byte arrived, or 0 if none has. */
  get heardMs(): number {
    return this.#keepalive.heardMs(this.#host.nowMs());
  }

  /** When the node was found to be silent, or null while it responds. */
  get silentSinceMs(): number | null {
    return this.#silentSinceMs;
  }

  /** Reports all further events to `listener`. */
  handOver(listener: LinkListener): void {
    this.#listener = listener;
  }

  /** Whether a ping is overdue. The node may only be slow, so its later messages still count. */
  isSuspect(nowMs: number): boolean {
    return !this.#down && this.#keepalive.isSuspect(nowMs);
  }

  /**
   * Whether a large message is in transit in either direction, in which case a late response does not indicate a
   * failure.
   */
  isTransferring(nowMs: number): boolean {
    return !this.#down && this.#keepalive.isTransferring(nowMs);
  }

  /** See {@link Keepalive.backlogged}. */
  backlogged(nowMs: number): void {
    this.#keepalive.backlogged(nowMs);
  }

  /**
   * Queues a message until the end of the event-loop iteration. The queued messages share one frame, unless they reach
   * `frameTargetBytes` or `localReadsPerFrame` first.
   */
  send(message: ClientMessage, estimateBytes: number): void {
    if (this.#down) return;
    if (!this.#hasSentFeatures && message.kind === 'request') this.#sendFeatures();
    if (message.kind === 'request' && this.#isCareful) return this.#sendAlone(message);
    // A single request may be as large as the frame limit, so send the earlier messages in a separate frame.
    if (this.#queueBytes + estimateBytes > frameTargetBytes) this.#flush();
    this.#queue.push(message);
    this.#queueBytes += estimateBytes;
    if (isLocalRead(message)) this.#localReads++;
    const isEnough =
      this.#localReads >= localReadsPerFrame &&
      this.#localReads + Number(this.#queue[0]?.kind === 'features') === this.#queue.length;
    if (isEnough || this.#queueBytes >= frameTargetBytes) {
      this.#flush();
      return;
    }
    if (this.#flushPlanned) return;
    this.#flushPlanned = true;
    this.#host.endOfTurn(this.#flushAsPlanned);
  }

  #sendFeatures(): void {
    this.#hasSentFeatures = true;
    const features = [...clientFeatures, removalsFeature];
    if (this.#pacer !== null) features.push(pacingFeature, ...(this.isShortSighted ? [smallPiecesFeature] : []));
    this.#queue.push({ kind: 'features', features });
  }

  #sendAlone(message: RequestMessage): void {
    this.#flush();
    this.#queue.push(message);
    this.#flush();
    const nonce = this.#ping(() => {});
    this.#unread.set(nonce, message.requestId);
    this.#flush();
  }

  readonly #flushAsPlanned = (): void => {
    this.#flushPlanned = false;
    this.#flush();
  };

  /** Sends a ping, and calls `done` with its round-trip time. `done` is not called if the connection closes first. */
  measure(done: (roundTripMs: number) => void): void {
    this.#ping(done);
  }

  close(detail: string): void {
    if (this.#down) return;
    this.#flush();
    this.#end(detail);
  }

  /** Runs the keepalive check. Returns when to call this method again. */
  tick(nowMs: number): number {
    if (this.#down) return Number.POSITIVE_INFINITY;
    if (this.#silentSinceMs !== null) {
      // Part of a large message is noticed only by polling.
      if (this.heardMs <= this.#silentSinceMs) return nowMs + this.#options.pongTimeoutMs;
      this.#setSilentSince(null);
    }
    const beat = this.#keepalive.beat(nowMs);
    if (beat.kind === 'ping') this.#ping(() => {});
    if (beat.kind !== 'dead') return beat.untilMs;
    if (this.#welcome === null || this.#listener.onSilence === undefined) this.#end(beat.detail, true);
    else this.#setSilentSince(nowMs);
    return this.tick(nowMs);
  }

  #setSilentSince(sinceMs: number | null): void {
    this.#silentSinceMs = sinceMs;
    this.#listener.onSilence?.(sinceMs !== null);
  }

  get #isCareful(): boolean {
    return this.#options.careful === true && this.#host.nowMs() < this.#welcomedMs + carefulMs;
  }

  #ping(done: (roundTripMs: number) => void): number {
    const ping = this.#newPing(done);
    this.send(ping, 8);
    return ping.nonce;
  }

  #newPing(done: (roundTripMs: number) => void): PingMessage {
    this.#nonce = (this.#nonce + 1) >>> 0;
    this.#pings.set(this.#nonce, { sentMs: this.#host.nowMs(), done });
    return { kind: 'ping', nonce: this.#nonce };
  }

  #ponged(nonce: number): void {
    const ping = this.#pings.get(nonce);
    if (ping === undefined) return;
    this.#pings.delete(nonce);
    this.#unread.delete(nonce);
    const nowMs = this.#host.nowMs();
    const roundTripMs = nowMs - ping.sentMs;
    this.#keepalive.measured(roundTripMs, nowMs);
    ping.done(roundTripMs);
  }

  #flush(): void {
    if (this.#queue.length === 0 || this.#down) return;
    const nowMs = this.#host.nowMs();
    const isMeasureDue = this.#welcome !== null && nowMs >= this.#measureDueMs && this.#pings.size === 0;
    // A pong for each renewal would double what an idle fleet costs the nodes in writes.
    if (isMeasureDue && !this.#queue.every(isRenewalRequest)) {
      this.#measureDueMs = nowMs + measureEveryMs;
      this.#queue.push(this.#newPing(() => {}));
    }
    const messages = this.#queue;
    this.#queue = [];
    this.#queueBytes = 0;
    this.#localReads = 0;
    if (this.#pacer === null) this.#socket.send(encodeFrame(messages));
    else this.#pacer.send(messages, nowMs);
  }

  #startPacing(): Pacer {
    return new Pacer({
      host: this.#host,
      write: (frame) => {
        if (!this.#down) this.#socket.send(frame);
      },
      // The pings of a careful link identify a refused request by their order.
      isUrgent: (message) => isUrgent(message) && this.#unread.size === 0 && !this.#isCareful,
      onTransfer: (nowMs) => this.#keepalive.transferred(nowMs),
    });
  }

  #receive(bytes: Uint8Array): void {
    if (this.#down) return;
    const nowMs = this.#host.nowMs();
    this.#keepalive.frame(bytes.length, nowMs);
    let messages: readonly ServerMessage[];
    try {
      messages = decodeServerFrame(bytes);
      if (this.#pacer !== null && messages.some(isPacingMessage)) messages = this.#pacer.receive(messages, nowMs);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#end(error.message);
      return;
    }
    // Read the features first. They follow the welcome message in the frame, but the listener needs them for the
    // requests that it sends on the welcome.
    for (const message of messages) {
      if (message.kind !== 'features') continue;
      this.#isSupported ||= message.features.includes(globalFeature);
      if (message.features.includes(pacingFeature)) this.#pacer ??= this.#startPacing();
      this.voters = votersIn(message.features);
      this.life = lifeIn(message.features);
      this.knowsConditions = message.features.includes(conditionsFeature);
      this.hasGlobalConditions = message.features.includes(globalConditionsFeature);
      this.#isAnnouncementNew = true;
      this.isRegionRemoved = message.features.includes(regionRemovedFeature);
      this.#renewal ??= this.#startRenewal(renewalTimeIn(message.features));
    }
    if (this.#welcome === null) messages = this.#onceSupported(messages);
    if (this.#silentSinceMs !== null && !messages.some(({ kind }) => kind === 'goodbye')) this.#setSilentSince(null);
    const rest: ServerMessage[] = [];
    for (const message of messages) {
      if (message.kind === 'welcome') this.#greet(message);
      else if (message.kind === 'goodbye') this.#goodbye = message;
      else if (message.kind === 'pong') this.#ponged(message.nonce);
      else rest.push(message);
    }
    const { cluster } = this.#options;
    if (this.#welcome !== null) {
      cluster.voters = newestVoters(cluster.voters, this.voters);
      if (this.#isAnnouncementNew)
        cluster.hasGlobalConditions =
          this.hasGlobalConditions ||
          (cluster.hasGlobalConditions === true &&
            this.voters !== null &&
            isMistakenlyAlone(this.voters, cluster.voters));
      this.#isAnnouncementNew = false;
    }
    if (rest.length > 0 && !this.#down) this.#listener.onMessages(rest);
    if (this.#goodbye !== null) this.#end(this.#goodbye.detail);
  }

  /**
   * Holds back the handshake until the node has announced its features. A busy node can send them in a later frame than
   * its welcome, and an unsupported node may never send any, so the pong of a later ping ends the wait.
   */
  #onceSupported(messages: readonly ServerMessage[]): readonly ServerMessage[] {
    const isFirst = this.#early.length === 0;
    const all = [...this.#early, ...messages];
    this.#early = [];
    if (this.#isSupported || !all.some(({ kind }) => kind === 'welcome')) return all;
    const goodbye = all.find(({ kind }) => kind === 'goodbye');
    if (goodbye !== undefined) return [goodbye];
    if (all.some(({ kind }) => kind === 'features' || kind === 'pong')) return [unsupportedNode];
    this.#early = all;
    if (isFirst) this.#ping(() => {});
    return [];
  }

  #startRenewal(nodeUnixMs: number | null): TokenRenewal | null {
    const { accessToken } = this.#socket;
    if (accessToken === undefined || nodeUnixMs === null) return null;
    const offsetMs = nodeUnixMs - this.#host.nowMs();
    return new TokenRenewal(accessToken, {
      setTimer: (delayMs, run) => this.#host.setTimer(delayMs, run),
      nodeUnixMs: () => this.#host.nowMs() + offsetMs,
      send: (token) => this.send({ kind: 'token', token }, token.length),
    });
  }

  #greet(welcome: WelcomeMessage): void {
    if (welcome.protocolVersion !== protocolVersion) {
      this.#goodbye = {
        kind: 'goodbye',
        code: 'PROTOCOL_VERSION',
        detail: `the node uses protocol version ${welcome.protocolVersion}, but this client uses ${protocolVersion}`,
      };
      return;
    }
    // Another cluster may listen at an address that a node advertises.
    this.#options.cluster.name ??= welcome.cluster;
    if (welcome.cluster !== this.#options.cluster.name) {
      this.#goodbye = {
        kind: 'goodbye',
        code: 'WRONG_CLUSTER',
        detail: `the node belongs to cluster ${welcome.cluster}`,
      };
      return;
    }
    if (this.#welcome !== null) return;
    this.#welcome = welcome;
    this.#welcomedMs = this.#host.nowMs();
    this.#keepalive.greeted(this.#welcomedMs);
    this.#measureDueMs = this.#welcomedMs + measureEveryMs;
    this.#listener.onWelcome(welcome);
  }

  #end(detail: string, silent = false): void {
    if (this.#down) return;
    this.#down = true;
    this.#renewal?.stop();
    this.#socket.close();
    const refused = this.#goodbye !== null && refusalCodes.has(this.#goodbye.code);
    const [refusedRequest = null] = refused ? this.#unread.values() : [];
    this.#listener.onDown({ goodbye: this.#goodbye, detail, refused, refusedRequest, silent });
  }
}

function isLocalRead(message: ClientMessage): boolean {
  if (message.kind !== 'request') return false;
  const { operation } = message;
  return (operation.kind === 'get' || operation.kind === 'read') && !operation.consistent;
}

function isRenewalRequest(message: ClientMessage): boolean {
  return message.kind === 'request' && isRenewal(message.operation);
}

/** The connection or a lease is lost if one of these is late, and none depends on an earlier message. */
function isUrgent(message: ClientMessage): boolean {
  return message.kind === 'ping' || message.kind === 'token' || isRenewalRequest(message);
}
