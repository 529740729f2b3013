import { backoffMs, type RegionId } from '@skerry/base';
import type { MembersMessage, ServerMessage, WelcomeMessage } from '@skerry/protocol';
import { retryDelayMs } from '../dispatch/call.ts';
import { Dials } from './dials.ts';
import { endpointUrls } from './directory.ts';
import type { Host } from '../host.ts';
import { Lateness } from './lateness.ts';
import { Link, type LinkEnd, type LinkOptions } from './link.ts';

/** Supplies the addresses to dial. The connector calls these functions each time, because their results can change. */
export interface Addresses {
  /** The region to connect to. Null accepts the region of the first node that completes the handshake. */
  readonly region: () => RegionId | null;
  /** The endpoints, in order of preference. */
  readonly urls: () => readonly string[];
  /** The round-trip time to the region, or null if it is unknown. */
  readonly roundTripMs: () => number | null;
}

export interface ConnectorListener {
  /** Called when a link has completed its handshake and becomes the link for all requests. */
  readonly onUp: (link: Link, welcome: WelcomeMessage) => void;
  readonly onMessages: (link: Link, messages: readonly ServerMessage[]) => void;
  /** Called when the current link falls silent, and when it responds again. It takes no requests in between. */
  readonly onSilence: (link: Link, isSilent: boolean) => void;
  /** Called when the current or the silent link has closed. */
  readonly onDown: (link: Link, end: LinkEnd) => void;
  /** Called before `onUp` if that replaces an open link. The listener closes that link, or takes it over. */
  readonly onReplaced: (link: Link, next: WelcomeMessage) => void;
  /** Called when a connection attempt fails while there is no current link. */
  readonly onFailure: (end: LinkEnd, url: string) => void;
  /** No node accepted a connection, and at least one rejected the access token. Called after each such round. */
  readonly onUnauthenticated: (detail: string) => void;
  /** Called when the node at `url` turns out to belong to a different region than the requested one. */
  readonly onForeign: (url: string, region: RegionId) => void;
}

/**
 * In the first round over the endpoints, the connector stops waiting for a node's handshake after this long. The time
 * doubles with each failed round.
 */
const hastyOpenMs = 250;
/** The number of round trips allowed for a handshake if the round-trip time is known. It includes a margin. */
const openRoundTrips = 5;
/**
 * A dial that no node has accepted times out after `openTimeoutMs`. That doubles with each further timeout of the
 * address, up to this factor, because the link or the name lookup may be slow.
 */
const farTimesMax = 8;
/**
 * If a handshake is incomplete after this many round trips, the connector dials the next endpoint in parallel. The next
 * two constants bound that delay.
 */
const staggerRoundTrips = 4;
const staggerMsMin = 50;
const staggerMsMax = 250;
const staggerMsDefault = 100;
/** The minimum interval between attempts to replace a suspect node. If all nodes are slow, switching does not help. */
const suspectEveryMs = 500;
/** The delay before checking again when no endpoint of the region is known. A node may announce one meanwhile. */
const noEndpointPauseMs = 1_000;
/**
 * A connection that closes this soon after its handshake counts as short-lived. One of its requests may be the cause.
 */
const shortLifeMs = 1_000;
/** The number of consecutive short-lived connections that may be a coincidence. After more, the connector backs off. */
const shortLivesMax = 3;
/**
 * A browser exposes only complete messages, so a large message on a slow link looks like a silent node. After such a
 * connection has fallen silent, later connections get this much extra time. The extra time doubles with each
 * further case, up to `patienceMsMax`, and is reset after `patienceKeptMs` without one.
 */
const patienceMsMin = 500;
const patienceMsMax = 8_000;
const patienceKeptMs = 60_000;

/** A node may reject a token that it has not received yet, so slower nodes get this long to accept it. */
const rejectedMsMin = 1_500;

/**
 * Maintains one connection to one node of a region. It dials the endpoints with staggered starts until a node completes
 * the handshake, and backs off with jitter after each failed round over all endpoints.
 *
 * A link that falls silent counts as lost, but stays open until another replaces it. A paused node resumes it, together
 * with its open calls and watches.
 *
 * {@link moveOn} switches nodes without a gap, because the old link serves calls until the new one is up. The connector
 * is idle until {@link wake} is called.
 */
export class Connector {
  readonly #host: Host;
  readonly #options: LinkOptions;
  readonly #listener: ConnectorListener;
  readonly #addresses: Addresses;
  readonly #lateness = new Lateness();
  /**
   * The endpoint of the node that led the most partitions in the last report. It could reach a quorum at that time, so
   * it is dialed first after a disconnect.
   */
  #leader: string | null = null;
  #current: Link | null = null;
  /** The former current link, while its node does not respond. At most one of the two is set. */
  #silent: Link | null = null;
  readonly #dials: Dials;
  /** The endpoint of each member of the region, as last reported. */
  #memberUrls: readonly (string | undefined)[] = [];
  /** The endpoints that remain to be dialed in this round. */
  #round: string[] = [];
  /** The endpoint that was dialed last. The next round starts with the endpoint after it. */
  #last: string | null = null;
  /** The number of consecutive rounds in which no handshake succeeded. */
  #roundsFailed = 0;
  /** When to dial the next endpoint of the round, or to start a new round if none remains. */
  #dialDueMs = 0;
  #suspectDueMs = 0;
  /**
   * When the connector began to dial a replacement for a suspect node, or null if it is not doing so. It abandons the
   * replacement if the suspect node responds again.
   */
  #replacingSinceMs: number | null = null;
  /** The extra time for which a node may be silent. See `patienceMsMin`. */
  #patienceMs = 0;
  #patienceRaisedMs = 0;
  /** The round-trip time to the last connected node, or 0 if it is unknown. */
  #roundTripMs = 0;
  /** When the client last received data from the region on a connection that has since closed. */
  #heardMs = 0;
  /** True if the last connection closed because its node could not decode a frame. */
  #careful = false;
  /** When the last handshake completed, or null if none has. */
  #upMs: number | null = null;
  /** The number of consecutive connections that closed soon after their handshake. */
  #shortLives = 0;
  /** The reason why a node rejected the access token in this round, or null if none did. */
  #rejection: string | null = null;
  /** When the first of the consecutive failed rounds ended. */
  #failingSinceMs = 0;
  /** True if the present search replaces the current node only with one that knows a leader. */
  #needsLeader = false;
  /** True if it replaces the current node only with one that knows all of `#leaders`, and more. */
  #needsMoreLeaders = false;
  /** The leaders that the current node knows. */
  #leaders: MembersMessage['leaders'] = [];
  #awake = false;

  constructor(
    addresses: Addresses,
    { host, options, listener }: { host: Host; options: LinkOptions; listener: ConnectorListener },
  ) {
    this.#addresses = addresses;
    this.#host = host;
    this.#options = options;
    this.#listener = listener;
    this.#dials = new Dials(host);
  }

  get current(): Link | null {
    return this.#current;
  }

  /** The link that carries the open requests, even if it is silent. */
  get attached(): Link | null {
    return this.#current ?? this.#silent;
  }

  /** True while the connector is dialing at least one node. */
  get isSeeking(): boolean {
    return this.#dials.isAnyAwaited;
  }

  /** True while the connector wants a connection, and has none that responds. */
  get isReconnecting(): boolean {
    return this.#awake && this.#current === null;
  }

  /** See {@link Lateness.patienceMs}. */
  patienceMs(nowMs: number): number {
    return this.#lateness.patienceMs(nowMs);
  }

  /** True if there is no connection, or if the connected node is suspected of having failed. */
  isInTrouble(nowMs: number): boolean {
    return this.#current === null || this.#current.isSuspect(nowMs);
  }

  /**
   * When the client last received data from any node of the region, even part of a message or handshake. It is 0 if it
   * never has.
   */
  get heardMs(): number {
    return Math.max(this.#heardMs, this.attached?.heardMs ?? 0, ...this.#dials.links.map((link) => link.heardMs));
  }

  /** Records the members, and which of them leads the most partitions, so that it is dialed first after a disconnect. */
  setLeaders({ members, leaders }: Pick<MembersMessage, 'members' | 'leaders'>): void {
    this.#leaders = leaders;
    this.#memberUrls = members.map(({ clientUrl }) => endpointUrls([clientUrl])[0]);
    const led = (node: string): number => leaders.filter((leader) => leader === node).length;
    const [busiest] = [...members].sort((a, b) => led(b.node) - led(a.node));
    this.#leader =
      busiest === undefined || led(busiest.node) === 0 ? null : (endpointUrls([busiest.clientUrl])[0] ?? null);
  }

  /** True if every endpoint has been dialed since the connection failed or the last round began. */
  hasTriedAll(nowMs: number): boolean {
    return this.#roundsFailed > 0 || (this.#round.length === 0 && nowMs >= this.#dialDueMs);
  }

  wake(): void {
    if (this.#awake) return;
    this.#awake = true;
    this.#roundsFailed = 0;
    this.#round = [];
    this.#dialDueMs = this.#host.nowMs();
  }

  /** Closes the connection, and stops dialing until {@link wake} is called. */
  rest(detail: string): void {
    this.#awake = false;
    this.#stopDialling(detail);
    this.attached?.close(detail);
  }

  /**
   * Looks for another node to replace the connected one. It does nothing while disconnected or already dialing. With
   * `needsLeader`, a node that knows no leader does not qualify.
   */
  moveOn(needsLeader = false): void {
    this.#needsMoreLeaders = false;
    this.#needsLeader = needsLeader && (this.#needsLeader || !this.#dials.isAnyAwaited);
    if (this.#current === null || this.#dials.isAnyAwaited) return;
    this.#replacingSinceMs = null;
    this.#round = this.#others(this.#current.url);
    this.#dialNext(this.#host.nowMs());
  }

  /** Looks for a node that knows more leaders than the connected one. Only such a node replaces it, so the client cannot flap. */
  seekLeaders(): void {
    if (this.#current === null || this.#dials.isAnyAwaited || this.#round.length > 0) return;
    const { url } = this.#current;
    this.#needsMoreLeaders = true;
    this.#replacingSinceMs = null;
    this.#round = [...this.#others(url), ...(this.#mayBeShared(url) ? [url] : [])];
    this.#dialNext(this.#host.nowMs());
  }

  /** Ends the backoff, and starts a round over all endpoints. It does nothing while connected. */
  redial(): void {
    if (this.#current !== null) return;
    this.#round = this.#others(null);
    this.#dialDueMs = this.#host.nowMs();
  }

  /**
   * Opens a new connection to get a fresh handshake: with the same node (`again`), or with another if there is one
   * (`elsewhere`). The current link serves calls until the new one is up.
   */
  greetAgain(whom: 'again' | 'elsewhere'): void {
    this.#needsLeader = this.#needsMoreLeaders = false;
    if (this.#current === null || this.#dials.isAnyAwaited || this.#round.length > 0) return;
    const others = whom === 'again' ? [] : this.#others(this.#current.url);
    this.#replacingSinceMs = null;
    this.#round = others.length === 0 ? [this.#current.url] : others;
    this.#scheduleReconnect(this.#host.nowMs());
  }

  /** Starts the dials that are due and runs the keepalive checks. Returns when to call this method again. */
  tick(nowMs: number): number {
    if (!this.#awake) return Number.POSITIVE_INFINITY;
    if (nowMs >= this.#dialDueMs) this.#dialNext(nowMs);
    const currentMs = Math.min(this.attached?.tick(nowMs) ?? Number.POSITIVE_INFINITY, this.#leaveSuspect(nowMs));
    const diallingMs = this.#dials.links.map((link) => link.tick(nowMs));
    this.#passOver(nowMs);
    const redialMs = this.#redialShared(nowMs);
    const dialMs =
      this.#round.length > 0 || (this.#current === null && !this.#dials.isAnyAwaited)
        ? this.#dialDueMs
        : Number.POSITIVE_INFINITY;
    return Math.min(dialMs, currentMs, redialMs, this.#dials.awaitedUntilMs, ...diallingMs);
  }

  /**
   * Stops waiting for slow dials, so that they do not delay the dials of other nodes. A node that is starting, stopping
   * or paused may accept a connection and never respond.
   */
  #passOver(nowMs: number): void {
    for (let link = this.#dials.takeSlow(nowMs); link !== null; link = this.#dials.takeSlow(nowMs)) {
      const detail = 'the handshake timed out';
      this.#dialFailed(link, { goodbye: null, detail, refused: false, refusedRequest: null, silent: true });
    }
  }

  /**
   * Dials other nodes while the current node is suspected of being paused or unreachable. The first node to respond
   * replaces it. Returns when to call this method again.
   */
  #leaveSuspect(nowMs: number): number {
    if (this.#current?.isSuspect(nowMs) !== true) {
      if (this.#suspectSpoke) this.#stopDialling('the current node is responding again');
      return Number.POSITIVE_INFINITY;
    }
    if (this.#dials.isAnyAwaited) return Number.POSITIVE_INFINITY;
    if (nowMs < this.#suspectDueMs) return this.#suspectDueMs;
    this.#suspectDueMs = nowMs + suspectEveryMs;
    this.moveOn();
    if (this.#dials.isAnyAwaited) this.#replacingSinceMs = nowMs;
    return this.#suspectDueMs;
  }

  /**
   * True if the suspect node has sent data since the search for a replacement began. `isSuspect` cannot show this,
   * because it is also false for a while after this process was paused.
   */
  get #suspectSpoke(): boolean {
    return this.#replacingSinceMs !== null && (this.#current?.heardMs ?? 0) > this.#replacingSinceMs;
  }

  #stopDialling(detail: string, winner: Link | null = null): void {
    this.#replacingSinceMs = null;
    this.#round = [];
    this.#dials.close(detail, winner);
  }

  /**
   * Returns all endpoints except `url` in dialing order: the leader first, then round-robin from the last dialed
   * endpoint.
   */
  #others(url: string | null): string[] {
    const urls = this.#addresses.urls();
    const start = urls.indexOf(this.#last ?? '') + 1;
    const turned = [...urls.slice(start), ...urls.slice(0, start)].filter((each) => each !== url);
    const leader = this.#leader;
    return leader !== null && turned.includes(leader) ? [leader, ...turned.filter((each) => each !== leader)] : turned;
  }

  #dialNext(nowMs: number): void {
    if (this.#round.length === 0) {
      if (this.#current !== null || this.#dials.isAnyAwaited) return;
      this.#round = this.#others(null);
      if (this.#round.length === 0) {
        this.#dialDueMs = nowMs + noEndpointPauseMs;
        return;
      }
    }
    // An address whose earlier dial is still open counts as failed in this round too.
    this.#round = this.#round.filter((each) => this.#dials.mayDial(each, nowMs));
    const url = this.#round.shift();
    if (url === undefined) return this.#endRoundIfLost();
    this.#last = url;
    const lateMs = this.#lateness.patienceMs(nowMs);
    // Only the first dial gets a longer head start, so that a silent region is recognized in the same time whatever its size.
    this.#dialDueMs = nowMs + this.#staggerMs() + (this.#dials.isEmpty ? lateMs : 0);
    const link = new Link(url, {
      host: this.#host,
      options: {
        ...this.#options,
        ...this.#patientOptions(url, nowMs),
        careful: this.#careful,
        lateness: this.#lateness,
      },
      listener: {
        onWelcome: (welcome) => {
          this.#up(link, welcome);
        },
        onMessages: (messages) => {
          if (link === this.attached) this.#listener.onMessages(link, messages);
        },
        onSilence: (isSilent) => (isSilent ? this.#silenced(link) : this.#resumed(link)),
        onDown: (end) => {
          this.#down(link, end);
        },
      },
    });
    this.#dials.add(link, {
      awaitedUntilMs: nowMs + this.#hastyOpenMs() + lateMs,
      mayBeShared: this.#mayBeShared(url),
    });
    link.tick(nowMs);
  }

  #staggerMs(): number {
    const roundTripMs = this.#addresses.roundTripMs();
    return roundTripMs === null
      ? staggerMsDefault
      : Math.min(staggerMsMax, Math.max(staggerMsMin, staggerRoundTrips * roundTripMs));
  }

  #patientOptions(
    url: string,
    nowMs: number,
  ): Required<Pick<LinkOptions, 'openTimeoutMs' | 'isPatient' | 'suspectMs' | 'pongTimeoutMs'>> {
    if (nowMs >= this.#patienceRaisedMs + patienceKeptMs) this.#patienceMs = 0;
    const { openTimeoutMs, suspectMs, pongTimeoutMs } = this.#options;
    const maxMs = farTimesMax * openTimeoutMs;
    const timeouts = this.#dials.timeoutsOf(url);
    const grownMs = backoffMs(
      timeouts,
      { minMs: openTimeoutMs, maxMs, jitter: timeouts === 0 ? 0 : 0.25 },
      this.#host.random,
    );
    return {
      // The first connection has a deadline, which can pass before the timeout has grown enough.
      openTimeoutMs: this.#upMs === null ? maxMs : grownMs,
      isPatient: true,
      suspectMs: suspectMs + this.#patienceMs,
      pongTimeoutMs: pongTimeoutMs + this.#patienceMs,
    };
  }

  /** False if the address is known to lead to a single node. Any other may be that of a load balancer. */
  #mayBeShared(url: string): boolean {
    return this.#memberUrls.length !== 1 && this.#memberUrls.filter((own) => own === url).length !== 1;
  }

  /** Replaces a dial that a load balancer may have passed to a paused node. Returns when to call this method again. */
  #redialShared(nowMs: number): number {
    // A first connection knows nothing about the link, which may be slow.
    const firstMs = this.#options.openTimeoutMs * (this.#upMs === null ? 2 : 1);
    const { isClosed, nextMs } = this.#dials.closeSilentShared(nowMs, firstMs + this.#lateness.patienceMs(nowMs));
    if (isClosed) this.#dialDueMs = nowMs;
    return nextMs;
  }

  #hastyOpenMs(): number {
    // A dial may take longer than this, but other dials then proceed in parallel.
    const mostMs = this.#options.openTimeoutMs;
    if (this.#addresses.urls().length < 2) return mostMs;
    const hastyMs = Math.max(hastyOpenMs, openRoundTrips * this.#roundTripMs);
    return Math.min(mostMs, hastyMs * 2 ** Math.min(this.#roundsFailed, 10));
  }

  /**
   * Called when a connection was silent for too long, or was silent while another node responded.
   * Lengthens the timeouts of later connections if the socket cannot observe partial messages.
   */
  #leftSilent(link: Link): void {
    if (!link.isShortSighted) return;
    this.#patienceMs = Math.min(Math.max(2 * this.#patienceMs, patienceMsMin), patienceMsMax);
    this.#patienceRaisedMs = this.#host.nowMs();
  }

  #up(link: Link, welcome: WelcomeMessage): void {
    const region = this.#addresses.region();
    if (region !== null && welcome.region !== region) {
      this.#listener.onForeign(link.url, welcome.region);
      link.close(`the node belongs to region ${welcome.region}`);
      return;
    }
    if (this.#needsLeader && this.#current !== null && welcome.leaders.every((leader) => leader === null))
      return link.close('the node knows no leader');
    if (this.#needsMoreLeaders && this.#current !== null && !knowsMore(welcome.leaders, this.#leaders))
      return link.close('the node knows no further leader');
    const nowMs = this.#host.nowMs();
    // If part of a message has arrived on the silent link, it resumes now and closes this dial.
    this.#silent?.tick(nowMs);
    if (this.#suspectSpoke) this.#stopDialling('the current node is responding again');
    if (link.welcome === null) return;
    const before = this.attached;
    if (this.#current?.isSuspect(nowMs) === true) this.#leftSilent(this.#current);
    this.#roundTripMs = link.roundTripMs;
    this.#current = link;
    this.#upMs = nowMs;
    this.#silent = null;
    this.#roundsFailed = 0;
    this.#rejection = null;
    this.#last = link.url;
    this.#stopDialling('another node connected first', link);
    if (before !== null) this.#listener.onReplaced(before, welcome);
    this.setLeaders(welcome);
    this.#listener.onUp(link, welcome);
  }

  #silenced(link: Link): void {
    this.#leftSilent(link);
    this.#lose(link);
    this.#silent = link;
    this.#listener.onSilence(link, true);
  }

  #resumed(link: Link): void {
    this.#silent = null;
    this.#current = link;
    this.#roundsFailed = 0;
    this.#rejection = null;
    this.#stopDialling('the current node is responding again');
    this.#listener.onSilence(link, false);
  }

  /** Starts to look for a replacement of the current link. */
  #lose(link: Link): void {
    const nowMs = this.#host.nowMs();
    this.#current = null;
    this.#replacingSinceMs = null;
    // Dial the endpoint that just failed last.
    if (!this.#dials.isAnyAwaited) this.#round = [...this.#others(link.url), link.url];
    this.#scheduleReconnect(nowMs);
  }

  /** Reconnects immediately, but backs off if connections keep closing or being refused right after their handshake. */
  #scheduleReconnect(nowMs: number): void {
    this.#shortLives = nowMs < (this.#upMs ?? 0) + shortLifeMs ? this.#shortLives + 1 : 0;
    const isLoop = this.#shortLives > shortLivesMax;
    this.#dialDueMs = isLoop ? nowMs + retryDelayMs(this.#shortLives - shortLivesMax, this.#host.random) : nowMs;
  }

  #down(link: Link, end: LinkEnd): void {
    this.#heardMs = Math.max(this.#heardMs, link.heardMs);
    if (this.#current === null && end.goodbye?.code === 'UNAUTHENTICATED') this.#rejection = end.goodbye.detail;
    if (link === this.attached) {
      if (link === this.#current) this.#lose(link);
      this.#silent = null;
      this.#careful = end.refused;
      return this.#listener.onDown(link, end);
    }
    const dial = this.#dials.remove(link, end);
    if (dial === 'awaited') this.#dialFailed(link, end);
    // A machine that has restarted resets the old dials, so only a prompt refusal shows that its node is down now.
    else if (dial === 'slow' && this.#current === null) this.#listener.onFailure({ ...end, silent: true }, link.url);
  }

  /** Schedules the next dial: immediately within a round, and after a backoff once the whole round has failed. */
  #dialFailed(link: Link, end: LinkEnd): void {
    if (this.#current === null) this.#listener.onFailure(end, link.url);
    if (this.#round.length > 0) this.#dialDueMs = this.#host.nowMs();
    else this.#endRoundIfLost();
  }

  #endRoundIfLost(): void {
    if (this.#current !== null || this.#dials.isAnyAwaited) return;
    const nowMs = this.#host.nowMs();
    if (this.#roundsFailed === 0) this.#failingSinceMs = nowMs;
    this.#dialDueMs = nowMs + retryDelayMs(this.#roundsFailed++, this.#host.random);
    const detail = this.#rejection;
    this.#rejection = null;
    if (detail !== null && (this.#dials.isEmpty || nowMs >= this.#failingSinceMs + rejectedMsMin))
      this.#listener.onUnauthenticated(detail);
  }
}

function knowsMore(leaders: MembersMessage['leaders'], others: MembersMessage['leaders']): boolean {
  const hasOwn = (some: typeof leaders, rest: typeof leaders): boolean =>
    some.some((leader, id) => leader !== null && rest[id] == null);
  return hasOwn(leaders, others) && !hasOwn(others, leaders);
}
