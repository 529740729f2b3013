import type { Answer } from '@skerry/protocol';
import type { Stream, StreamEntry } from '../dispatch/call-entry.ts';
import type { Host } from '../host.ts';
import type { Link } from '../connection/link.ts';
import type { OpenCalls } from '../dispatch/open-calls.ts';
import type { Route } from '../dispatch/route.ts';

interface StreamsParts {
  readonly open: OpenCalls;
  /** The connection that a watch should use. */
  readonly routeOf: (stream: Stream) => Route;
  readonly catchUpMs: number;
}

/**
 * The number of watch requests that are sent in one burst. The next burst follows when a pong shows that the node has
 * read them.
 */
const begunAtOnce = 128;

interface Burst {
  /** How many more watch requests it allows. */
  room: number;
  readonly held: StreamEntry[];
}

/** The watches of one region. Each watch is requested again on every new connection. */
export class Streams {
  readonly #host: Host;
  readonly #parts: StreamsParts;
  readonly #all = new Set<StreamEntry>();
  readonly #bursts = new WeakMap<Link, Burst>();

  constructor(host: Host, parts: StreamsParts) {
    this.#host = host;
    this.#parts = parts;
  }

  get size(): number {
    return this.#all.size;
  }

  get local(): StreamEntry[] {
    return [...this.#all].filter(({ stream }) => stream.isLocal);
  }

  get isAnyBehind(): boolean {
    for (const { isBehind } of this.#all) if (isBehind) return true;
    return false;
  }

  /** Returns the watches that may continue in another region. */
  movable(isHomeReplaced: boolean): StreamEntry[] {
    return [...this.#all].filter(({ stream }) => isHomeReplaced || !stream.staysHome);
  }

  add(entry: StreamEntry): void {
    this.#all.add(entry);
  }

  /** Sends a watch's request again. Returns false if this region does not have the watch. */
  resend(entry: StreamEntry): boolean {
    if (!this.#all.has(entry)) return false;
    this.send(entry);
    return true;
  }

  /** Removes a watch. Returns false if this region does not have it. */
  delete(entry: StreamEntry): boolean {
    return this.#all.delete(entry);
  }

  /** Gives each watch an error as if a node had sent it. */
  fail(error: Extract<Answer, { readonly kind: 'error' }>): void {
    for (const { stream } of [...this.#all]) stream.onAnswer(error, null);
  }

  clear(): void {
    this.#all.clear();
  }

  sendAll(): void {
    for (const entry of this.#all) this.send(entry);
  }

  /** Sends a watch's request, unless it has already been sent or its node does not respond. */
  send(entry: StreamEntry): void {
    const { open, routeOf, catchUpMs } = this.#parts;
    const route = routeOf(entry.stream);
    const { link, views } = route;
    if (link?.welcome == null || link.silentSinceMs !== null || entry.requestId !== null) return;
    const burst = this.#bursts.get(link) ?? { room: begunAtOnce, held: [] };
    this.#bursts.set(link, burst);
    if (burst.room === 0) {
      burst.held.push(entry);
      return;
    }
    const asked = entry.stream.operation(link.welcome.region);
    const cursor = asked.kind === 'watch' ? asked.cursor : null;
    if (--burst.room === 0) link.measure(() => this.#goOn(burst));
    const requestId = open.add(entry, this.#host.nowMs());
    entry.route = route;
    entry.hasBatch = entry.isBehind = false;
    const { node } = views;
    const { partition, adjust } = entry.stream;
    const missing = views.missing(partition);
    const waitMs = node.stuck.has(partition) ? 0 : Number.isFinite(catchUpMs) ? Math.ceil(catchUpMs) : null;
    const request = { operation: asked, after: { partitions: missing, waitMs }, node };
    const { operation, after } = adjust?.(request) ?? request;
    const { partitions } = after;
    // A watch that starts from now shows no state, and must not be delayed.
    const waits = partitions.length > 0 && cursor !== null;
    entry.unchecked = waits ? [] : partitions;
    link.send({ kind: 'request', requestId, operation, timeoutMs: null, ...(waits && { after }) }, 256);
  }

  answered(entry: StreamEntry, answer: Answer): void {
    const { views } = entry.route as Route;
    const { partition, onAnswer } = entry.stream;
    if (answer.kind !== 'watch') {
      this.#parts.open.remove(entry);
      return onAnswer(answer, views.node);
    }
    const isUnchecked = answer.reset !== undefined && !views.node.hasAll(entry.unchecked);
    // A node does not report its retired logs, so only the node can tell whether a state is behind. A watch that started
    // from now has not asked it, but a resumed one does.
    if (isUnchecked && entry.hasBatch) return this.#restart(entry);
    entry.hasBatch = true;
    entry.isBehind = answer.behind === true;
    views.token.fold(partition, views.node);
    onAnswer(isUnchecked ? { ...answer, behind: true } : answer, views.node);
  }

  #restart(entry: StreamEntry): void {
    if (entry.requestId !== null) entry.route?.link?.send({ kind: 'cancel', requestId: entry.requestId }, 8);
    this.#parts.open.remove(entry);
    this.resend(entry);
  }

  #goOn(burst: Burst): void {
    burst.room = begunAtOnce;
    for (const entry of burst.held.splice(0)) this.resend(entry);
  }
}
