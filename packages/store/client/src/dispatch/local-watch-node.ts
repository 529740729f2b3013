import type { ServerMessage, WelcomeMessage } from '@skerry/protocol';
import { Link, type LinkEnd, type LinkListener, type LinkOptions } from '../connection/link.ts';
import type { Host } from '../host.ts';
import { Views } from '../session/views.ts';
import type { StreamEntry } from './call-entry.ts';
import { Credit, type Route } from './route.ts';

/**
 * How long the watches wait for a silent node, unless the main node knows all leaders. A node without a leader may lack
 * the pending writes, so a move for a short pause could take a kill switch back for the rest of the outage.
 */
const silentMsMax = 5_000;
/** When a quorum returns, the nodes learn of the new leader at different times. The watches' node gets this long to learn of it. */
const leaderlessMsMax = 1_000;
/** A connection that closes this soon after it was dialed is not dialed again. */
const shortLifeMs = 1_000;

type Leaders = WelcomeMessage['leaders'];
/** A node, and the latest leaders that it has reported. */
type NodeView = Pick<WelcomeMessage, 'region' | 'node' | 'leaders'>;

export interface LocalWatchNodeParts {
  readonly host: Host;
  readonly options: LinkOptions & { readonly lingerMs: number };
  readonly main: Route;
  readonly watches: () => readonly StreamEntry[];
  /** True while the connection is needed, given the leaders that its node knows. */
  readonly isUsed: (leaders: Leaders) => boolean;
  readonly onMessages: (route: Route, messages: readonly ServerMessage[]) => void;
  /** The requests on `lost` have ended with its connection. The watches without a request must be sent again. */
  readonly onChange: (lost: Route | null) => void;
}

interface OwnConnection extends Route, NodeView {
  readonly link: Link;
  readonly dialedMs: number;
  leaders: Leaders;
  /** When the connection was last needed. A watch that restarts must find its node again. */
  usedMs: number;
  /** Since when the main node has had a leader that the watches lack. */
  outdoneSinceMs?: number | undefined;
}

/**
 * Keeps the local watches of a region with their node, which may be the only one that has a pending write. They share the
 * main connection until that leaves the node, and then keep a connection of their own. They return to the main connection
 * if their node stops responding, or lacks a leader that the main node has. `PendingWriteNode` keeps its connection with an instance without watches.
 */
export class LocalWatchNode {
  readonly #parts: LocalWatchNodeParts;
  #own: OwnConnection | null = null;

  constructor(parts: LocalWatchNodeParts) {
    this.#parts = parts;
  }

  /** Null while the watches use the main connection. */
  get route(): Route | null {
    return this.#own;
  }

  /** True if there are local watches on the main connection. */
  get sharesMain(): boolean {
    return this.#own === null && this.#parts.watches().length > 0;
  }

  /** True if the watches have a connection of their own, on which their node responds. */
  get isResponding(): boolean {
    return this.#own?.link.welcome != null && this.#own.link.silentSinceMs === null;
  }

  /** Takes over the former main connection with the watches on it. */
  keep(link: Link, last: NodeView): void {
    const { main } = this.#parts;
    const own = this.#begin(link, last, Number.NEGATIVE_INFINITY);
    own.views.node = main.views.node;
    link.handOver(this.#listener());
    link.setAwaiting(false);
    for (const entry of this.#parts.watches()) entry.route = own;
  }

  /**
   * Dials the node again after its connection has closed, unless it is stopping. A proxy or an expired token also closes
   * connections, and the main connection then prefers another node.
   */
  redial(url: string, last: NodeView, { goodbye }: Pick<LinkEnd, 'goodbye'>): void {
    if (goodbye?.code === 'STOPPING' || !this.#parts.isUsed(last.leaders)) return;
    const { host, options } = this.#parts;
    this.#begin(new Link(url, { host, options, listener: this.#listener() }), last, host.nowMs());
  }

  /** Returns the watches to the main connection. */
  release(detail: string): void {
    const own = this.#own;
    if (own === null) return;
    this.#own = null;
    own.link.close(detail);
    this.#parts.onChange(own);
  }

  /** `main` describes the main node, if one is connected. Returns when to call this method again. */
  tick(nowMs: number, main: WelcomeMessage | null): number {
    const keepaliveMs = this.#own?.link.tick(nowMs) ?? Number.POSITIVE_INFINITY;
    const own = this.#own;
    if (own === null) return Number.POSITIVE_INFINITY;
    const watches = this.#parts.watches();
    if (this.#parts.isUsed(own.leaders)) own.usedMs = nowMs;
    const isOutdone = main !== null && servesBetter(main, own.leaders, watches);
    own.outdoneSinceMs = isOutdone ? (own.outdoneSinceMs ?? nowMs) : undefined;
    const patienceMs = main !== null && !main.leaders.includes(null) ? 0 : silentMsMax;
    const leaveMs = Math.min(
      own.usedMs + this.#parts.options.lingerMs,
      (own.link.silentSinceMs ?? Number.POSITIVE_INFINITY) + patienceMs,
      (own.outdoneSinceMs ?? Number.POSITIVE_INFINITY) + leaderlessMsMax,
    );
    if (nowMs < leaveMs && main?.node !== own.node && !own.link.isRegionRemoved) return Math.min(keepaliveMs, leaveMs);
    this.release('the local watches use the main connection again');
    return Number.POSITIVE_INFINITY;
  }

  #begin(link: Link, { region, node, leaders }: NodeView, dialedMs: number): OwnConnection {
    const { host, main } = this.#parts;
    const [views, usedMs] = [new Views(main.views.token, main.views), host.nowMs()];
    this.#own = { link, views, credit: new Credit(), awaited: 0, region, node, leaders, dialedMs, usedMs };
    return this.#own;
  }

  /** A link reports nothing after it has closed, so every event concerns the present connection, if there is one. */
  #listener(): LinkListener {
    const { host, onMessages, onChange } = this.#parts;
    return {
      onWelcome: ({ node, region, leaders }) => {
        const own = this.#own as OwnConnection;
        // A load balancer may have several nodes behind one address.
        if (node !== own.node || region !== own.region) return this.release(`reached a different node: ${node}`);
        own.leaders = leaders;
        onChange(null);
      },
      onMessages: (messages) => {
        const own = this.#own as OwnConnection;
        // This node may be cut off, so its leaders must not steer the client's other calls.
        const others = messages.filter(({ kind }) => kind !== 'members');
        for (const message of messages) if (message.kind === 'members') own.leaders = message.leaders;
        if (others.length < messages.length) onChange(null);
        onMessages(own, others);
      },
      onSilence: () => onChange(null),
      onDown: (end) => {
        const own = this.#own;
        if (own === null) return;
        this.#own = null;
        if (!end.silent && host.nowMs() >= own.dialedMs + shortLifeMs) this.redial(own.link.url, own, end);
        onChange(own);
      },
    };
  }
}

/**
 * True if the main node has a leader that a watch lacks, and lacks none that a watch has. Only a watch that is `behind`
 * counts as lacking one, so an ordinary election moves none.
 */
function servesBetter(main: WelcomeMessage, leaders: Leaders, watches: readonly StreamEntry[]): boolean {
  const isOnlyIn = (some: Leaders, others: Leaders, { stream: { partition } }: StreamEntry): boolean =>
    some.some(
      (leader, id) =>
        leader !== null && others[id] == null && (partition === null || partition === id % main.partitionCount),
    );
  return (
    watches.some((watch) => watch.isBehind && isOnlyIn(main.leaders, leaders, watch)) &&
    !watches.some((watch) => isOnlyIn(leaders, main.leaders, watch))
  );
}
