import type { RegionId } from '@skerry/base';
import type { MembersMessage, ServerMessage, WelcomeMessage } from '@skerry/protocol';
import { retryDelayMs } from '../dispatch/call.ts';
import { endpointUrls } from './directory.ts';
import type { Host } from '../host.ts';
import { Lateness } from './lateness.ts';
import { Link, type LinkEnd, type LinkOptions } from './link.ts';

/** Supplies the addresses to dial. The connector calls these functions each time, because their results can change. */
export interface Addresses {
  /** The region to connect to; null: that of the first welcome. */
  readonly region: () => RegionId | null;
  /** In order of preference. */
  readonly urls: () => readonly string[];
  /** How far the region is, if that is known. */
  readonly roundTripMs: () => number | null;
}

export interface ConnectorListener {
  /** From now on requests go over this link. */
  readonly onUp: (link: Link, welcome: WelcomeMessage) => void;
  readonly onMessages: (link: Link, messages: readonly ServerMessage[]) => void;
  /** `end`: null when another link took its place. */
  readonly onDown: (link: Link, end: LinkEnd | null) => void;
  /** An attempt to connect failed; nothing is connected. */
  readonly onFailure: (end: LinkEnd, url: string) => void;
  /** No node accepted a connection, and at least one rejected the access token. Called after each such round. */
  readonly onUnauthenticated: (detail: string) => void;
  /** A node of another region than the one that is wanted took the call. */
  readonly onForeign: (url: string, region: RegionId) => void;
}

/** After so long without a welcome a node is passed over in the first round of all endpoints; doubles with each round. */
const hastyOpenMs = 250;
/** What a greeting takes on a line whose length is known, with some to spare. */
const openRoundTrips = 5;
/**
 * After so many rounds in which nobody welcomed, nodes have twice as long, after twice as many four times, and so on: the line may be
 * long, and a browser lets new connections wait for up to five seconds after many have failed.
 */
const farAfterRounds = 4;
const farTimesMax = 8;
/** After so long without a welcome the next endpoint is dialled beside: as many round trips as a greeting takes, within these. */
const staggerRoundTrips = 4;
const staggerMsMin = 50;
const staggerMsMax = 250;
const staggerMsDefault = 100;
/** At most this often a connection is left because its node is suspect: where all are slow, going round helps nobody. */
const suspectEveryMs = 500;
/** A region of which no endpoint is known: one may be announced. */
const noEndpointPauseMs = 1_000;
/** A connection that ends so soon after its welcome may have ended for what it carried. */
const shortLifeMs = 1_000;
/** So many of them in a row may be bad luck. */
const shortLivesMax = 3;
/**
 * Where nothing is seen of a message until it is complete (a browser), a large one on a slow line looks like a silent node.
 * So after a connection was left for its silence the next ones may be silent for longer: by so much, twice as much after
 * another one, and so on up to a limit, until none was left for a while.
 */
const patienceMsMin = 500;
const patienceMsMax = 8_000;
const patienceKeptMs = 60_000;

/** A node may reject a token that it has not received yet, so slower nodes get this many rounds to accept it. */
const rejectedRoundsMin = 3;

/**
 * Keeps one connection to one node of a region: dials endpoint after endpoint, each a little after the one before, until one
 * welcomes, with jittered back-off after each full round. {@link moveOn} goes over to another node without a gap: the old
 * link serves until the new one is up. It does nothing until it is woken.
 */
export class Connector {
  readonly #host: Host;
  readonly #options: LinkOptions;
  readonly #listener: ConnectorListener;
  readonly #addresses: Addresses;
  readonly #lateness = new Lateness();
  /** Who leads most partitions, as last told: surely in contact with a quorum then, so worth trying first after a loss. */
  #leader: string | null = null;
  #current: Link | null = null;
  /** Until when each holds up the next round. */
  readonly #dials = new Map<Link, number>();
  /** Dials that were passed over. The first welcome counts, also theirs: a greeting takes three round trips. */
  readonly #slow = new Set<Link>();
  /** Endpoints that are still to be dialled in this round. */
  #round: string[] = [];
  /** The endpoint that was dialled last: a round begins behind it. */
  #last: string | null = null;
  /** Rounds in a row in which nobody welcomed. */
  #roundsFailed = 0;
  /** When to dial the next endpoint of the round, or, when there is none, to begin another round. */
  #dialDueMs = 0;
  #suspectDueMs = 0;
  /** Since when another node is dialled in the place of a suspect; null: none is. It is not needed if the suspect speaks again. */
  #replacingSinceMs: number | null = null;
  /** By how much longer than usual a node may be silent. */
  #patienceMs = 0;
  #patienceRaisedMs = 0;
  /** Of the last node that welcomed; 0: not known. */
  #roundTripMs = 0;
  /** When a node of the region last gave a sign of life, on a connection that has ended since. */
  #heardMs = 0;
  /** The last connection ended with a frame that its node could not read. */
  #careful = false;
  #upMs = 0;
  /** Connections in a row that ended soon after their welcome. */
  #shortLives = 0;
  /** Why a node rejected the access token in this round; null: none did. */
  #rejection: string | null = null;
  #awake = false;

  constructor(
    addresses: Addresses,
    { host, options, listener }: { host: Host; options: LinkOptions; listener: ConnectorListener },
  ) {
    this.#addresses = addresses;
    this.#host = host;
    this.#options = options;
    this.#listener = listener;
  }

  get current(): Link | null {
    return this.#current;
  }

  /** Another node is looked for, or more than one. */
  get isSeeking(): boolean {
    return this.#dials.size > 0;
  }

  /** See {@link Lateness.patienceMs}. */
  patienceMs(nowMs: number): number {
    return this.#lateness.patienceMs(nowMs);
  }

  /** Nothing is connected, or what is connected may be dead. */
  isInTrouble(nowMs: number): boolean {
    return this.#current === null || this.#current.isSuspect(nowMs);
  }

  /** When any node of the region last gave a sign of life, be it a byte of a message or of a handshake; 0: none ever did. */
  get heardMs(): number {
    return Math.max(this.#heardMs, this.#current?.heardMs ?? 0, ...this.#allDials.map((link) => link.heardMs));
  }

  /** Who leads is worth trying first after a loss. */
  setLeaders({ members, leaders }: Pick<MembersMessage, 'members' | 'leaders'>): void {
    const led = (node: string): number => leaders.filter((leader) => leader === node).length;
    const [busiest] = [...members].sort((a, b) => led(b.node) - led(a.node));
    this.#leader =
      busiest === undefined || led(busiest.node) === 0 ? null : (endpointUrls([busiest.clientUrl])[0] ?? null);
  }

  /** Every endpoint was dialled, since there was trouble or the last round began. */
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

  /** Ends the connection, and dials no more until it is woken. */
  rest(detail: string): void {
    this.#awake = false;
    this.#stopDialling(detail);
    this.#current?.close(detail);
  }

  /** The node that is connected does badly: look for another one. Does nothing when there is none, or while one is looked for. */
  moveOn(): void {
    if (this.#current === null || this.#dials.size > 0) return;
    this.#seek(this.#others(this.#current.url));
  }

  /** Asks for another welcome, of the same node or, if there is one, of another. The current link serves until it comes. */
  greetAgain(whom: 'again' | 'elsewhere'): void {
    if (this.#current === null || this.#dials.size > 0) return;
    const others = whom === 'again' ? [] : this.#others(this.#current.url);
    this.#seek(others.length === 0 ? [this.#current.url] : others);
  }

  /** Dials when it is time to, and checks liveness; returns when to call it again. */
  tick(nowMs: number): number {
    if (!this.#awake) return Number.POSITIVE_INFINITY;
    if (nowMs >= this.#dialDueMs) this.#dialNext(nowMs);
    const currentMs = Math.min(this.#current?.tick(nowMs) ?? Number.POSITIVE_INFINITY, this.#leaveSuspect(nowMs));
    const diallingMs = this.#allDials.map((link) => link.tick(nowMs));
    const passOverMs = this.#passOver(nowMs);
    const dialMs =
      this.#round.length > 0 || (this.#current === null && this.#dials.size === 0)
        ? this.#dialDueMs
        : Number.POSITIVE_INFINITY;
    return Math.min(dialMs, currentMs, passOverMs, ...diallingMs);
  }

  get #allDials(): Link[] {
    return [...this.#dials.keys(), ...this.#slow];
  }

  /**
   * Stops waiting for slow dials, so that they do not delay the dials of other nodes. A node that is starting, stopping
   * or paused may accept a connection and never respond. Returns when to call this method again.
   */
  #passOver(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [link, untilMs] of this.#dials) {
      if (nowMs < untilMs) {
        nextMs = Math.min(nextMs, untilMs);
        continue;
      }
      this.#dials.delete(link);
      this.#slow.add(link);
      const detail = 'the handshake timed out';
      this.#dialFailed(link, { goodbye: null, detail, refused: false, refusedRequest: null, silent: true });
    }
    return nextMs;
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
    if (this.#dials.size > 0) return Number.POSITIVE_INFINITY;
    if (nowMs < this.#suspectDueMs) return this.#suspectDueMs;
    this.#suspectDueMs = nowMs + suspectEveryMs;
    this.moveOn();
    if (this.#dials.size > 0) this.#replacingSinceMs = nowMs;
    return this.#suspectDueMs;
  }

  /** Not the same as being no suspect any more: after a pause of this process nobody is, for a while. */
  get #suspectSpoke(): boolean {
    return this.#replacingSinceMs !== null && (this.#current?.heardMs ?? 0) > this.#replacingSinceMs;
  }

  #stopDialling(detail: string): void {
    this.#replacingSinceMs = null;
    this.#round = [];
    for (const link of this.#allDials) link.close(detail);
  }

  #seek(urls: readonly string[]): void {
    this.#replacingSinceMs = null;
    this.#round = [...urls];
    this.#dialNext(this.#host.nowMs());
  }

  /** All endpoints but `url`: the leader first, then in their order from the one behind that which was dialled last. */
  #others(url: string | null): string[] {
    const urls = this.#addresses.urls();
    const start = urls.indexOf(this.#last ?? '') + 1;
    const turned = [...urls.slice(start), ...urls.slice(0, start)].filter((each) => each !== url);
    const leader = this.#leader;
    return leader !== null && turned.includes(leader) ? [leader, ...turned.filter((each) => each !== leader)] : turned;
  }

  #dialNext(nowMs: number): void {
    if (this.#round.length === 0) {
      if (this.#current !== null || this.#dials.size > 0) return;
      this.#round = this.#others(null);
    }
    const url = this.#round.shift();
    if (url === undefined) {
      this.#dialDueMs = nowMs + noEndpointPauseMs;
      return;
    }
    this.#last = url;
    const lateMs = this.#lateness.patienceMs(nowMs);
    // Only the first dial gets a longer head start, so that a silent region is recognized in the same time whatever its size.
    this.#dialDueMs = nowMs + this.#staggerMs() + (this.#allDials.length === 0 ? lateMs : 0);
    const link = new Link(url, {
      host: this.#host,
      options: { ...this.#options, ...this.#patientOptions(nowMs), careful: this.#careful, lateness: this.#lateness },
      listener: {
        onWelcome: (welcome) => {
          this.#up(link, welcome);
        },
        onMessages: (messages) => {
          if (link === this.#current) this.#listener.onMessages(link, messages);
        },
        onDown: (end) => {
          this.#down(link, end);
        },
      },
    });
    this.#dials.set(link, nowMs + this.#hastyOpenMs() + lateMs);
    link.tick(nowMs);
  }

  #staggerMs(): number {
    const roundTripMs = this.#addresses.roundTripMs();
    return roundTripMs === null
      ? staggerMsDefault
      : Math.min(staggerMsMax, Math.max(staggerMsMin, staggerRoundTrips * roundTripMs));
  }

  #patientOptions(nowMs: number): Pick<LinkOptions, 'openTimeoutMs' | 'suspectMs' | 'pongTimeoutMs'> {
    if (nowMs >= this.#patienceRaisedMs + patienceKeptMs) this.#patienceMs = 0;
    const { suspectMs, pongTimeoutMs } = this.#options;
    return {
      openTimeoutMs: this.#openTimeoutMs,
      suspectMs: suspectMs + this.#patienceMs,
      pongTimeoutMs: pongTimeoutMs + this.#patienceMs,
    };
  }

  get #openTimeoutMs(): number {
    return this.#options.openTimeoutMs * Math.min(farTimesMax, 2 ** Math.floor(this.#roundsFailed / farAfterRounds));
  }

  #hastyOpenMs(): number {
    // A dial may take longer than this, but other dials then proceed in parallel.
    const mostMs = Math.min(this.#openTimeoutMs, 2 * this.#options.openTimeoutMs);
    if (this.#addresses.urls().length < 2) return mostMs;
    const hastyMs = Math.max(hastyOpenMs, openRoundTrips * this.#roundTripMs);
    return Math.min(mostMs, hastyMs * 2 ** Math.min(this.#roundsFailed, 10));
  }

  /**
   * Called when a connection is dropped because it was silent for too long, or was silent while another node responded.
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
    const before = this.#current;
    const nowMs = this.#host.nowMs();
    if (this.#suspectSpoke) {
      this.#stopDialling('the current node is responding again');
      return;
    }
    if (before?.isSuspect(nowMs) === true) this.#leftSilent(before);
    this.#replacingSinceMs = null;
    this.#roundTripMs = link.roundTripMs;
    this.#current = link;
    this.#upMs = nowMs;
    this.#dials.delete(link);
    this.#slow.delete(link);
    this.#roundsFailed = 0;
    this.#rejection = null;
    this.#last = link.url;
    this.#stopDialling('another node connected first');
    if (before !== null) {
      before.close('switched to another node');
      this.#listener.onDown(before, null);
    }
    this.setLeaders(welcome);
    this.#listener.onUp(link, welcome);
  }

  #down(link: Link, end: LinkEnd): void {
    const nowMs = this.#host.nowMs();
    this.#heardMs = Math.max(this.#heardMs, link.heardMs);
    if (this.#current === null && end.goodbye?.code === 'UNAUTHENTICATED') this.#rejection = end.goodbye.detail;
    if (link === this.#current) {
      this.#current = null;
      this.#replacingSinceMs = null;
      if (end.silent) this.#leftSilent(link);
      // What was lost is dialled again last.
      if (this.#dials.size === 0) this.#round = [...this.#others(link.url), link.url];
      // At once, but for a client that is welcomed and lost time and again.
      this.#shortLives = nowMs < this.#upMs + shortLifeMs ? this.#shortLives + 1 : 0;
      const isLoop = this.#shortLives > shortLivesMax;
      this.#dialDueMs = isLoop ? nowMs + retryDelayMs(this.#shortLives - shortLivesMax, this.#host.random) : nowMs;
      this.#careful = end.refused;
      this.#listener.onDown(link, end);
    } else if (this.#dials.delete(link)) {
      this.#dialFailed(link, end);
    } else {
      this.#slow.delete(link);
    }
  }

  /** The next endpoint at once; after each round of all of them, wait. */
  #dialFailed(link: Link, end: LinkEnd): void {
    const nowMs = this.#host.nowMs();
    const isRoundLost = this.#round.length === 0 && this.#dials.size === 0 && this.#current === null;
    if (this.#round.length > 0) this.#dialDueMs = nowMs;
    else if (isRoundLost) this.#dialDueMs = nowMs + retryDelayMs(this.#roundsFailed++, this.#host.random);
    if (this.#current === null && this.#awake) this.#listener.onFailure(end, link.url);
    if (isRoundLost) this.#reportRejection();
  }

  #reportRejection(): void {
    const detail = this.#rejection;
    this.#rejection = null;
    if (detail !== null && (this.#slow.size === 0 || this.#roundsFailed >= rejectedRoundsMin))
      this.#listener.onUnauthenticated(detail);
  }
}
