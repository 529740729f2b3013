import type { Answer } from '@skerry/protocol';
import type { StreamEntry } from '../dispatch/call-entry.ts';
import type { Host } from '../host.ts';
import type { Link } from '../connection/link.ts';
import type { OpenCalls } from '../dispatch/open-calls.ts';
import type { Route } from '../dispatch/route.ts';

interface StreamsParts {
  readonly open: OpenCalls;
  readonly main: Route;
  readonly catchUpMs: number;
}

/**
 * The number of watch requests that are sent in one burst. The next burst follows when a pong shows that the node has
 * read them.
 */
const begunAtOnce = 128;

/** The watches of one region. Each watch is requested again on every new connection. */
export class Streams {
  readonly #host: Host;
  readonly #parts: StreamsParts;
  readonly #all = new Set<StreamEntry>();
  #link: Link | null = null;
  /** How many more watch requests the current burst allows. */
  #room = begunAtOnce;
  #held: StreamEntry[] = [];

  constructor(host: Host, parts: StreamsParts) {
    this.#host = host;
    this.#parts = parts;
  }

  get size(): number {
    return this.#all.size;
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
  resend(entry: StreamEntry, link: Link | null): boolean {
    if (!this.#all.has(entry)) return false;
    this.send(entry, link);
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

  sendAll(link: Link): void {
    for (const entry of this.#all) this.send(entry, link);
  }

  /** Sends a watch's request, unless it has already been sent or there is no connection. */
  send(entry: StreamEntry, link: Link | null): void {
    if (link?.welcome == null || entry.requestId !== null) return;
    if (link !== this.#link) {
      this.#link = link;
      this.#room = begunAtOnce;
      this.#held = [];
    }
    if (this.#room === 0) {
      this.#held.push(entry);
      return;
    }
    const { open, main, catchUpMs } = this.#parts;
    const asked = entry.stream.operation(link.welcome.region);
    const cursor = asked.kind === 'watch' ? asked.cursor : null;
    if (--this.#room === 0) link.measure(() => this.#goOn(link));
    const requestId = open.add(entry, this.#host.nowMs());
    entry.hasBatch = entry.isBehind = false;
    const { node } = main.views;
    const { partition, adjust } = entry.stream;
    const missing = main.views.missing(partition);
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
    const { open, main } = this.#parts;
    const { partition, onAnswer } = entry.stream;
    if (answer.kind !== 'watch') {
      open.remove(entry);
      return onAnswer(answer, main.views.node);
    }
    const isUnchecked = answer.reset !== undefined && !main.views.node.hasAll(entry.unchecked);
    // A node does not report its retired logs, so only the node can tell whether a state is behind. A watch that started
    // from now has not asked it, but a resumed one does.
    if (isUnchecked && entry.hasBatch) return this.#restart(entry);
    entry.hasBatch = true;
    entry.isBehind = answer.behind === true;
    main.views.token.fold(partition, main.views.node);
    onAnswer(isUnchecked ? { ...answer, behind: true } : answer, main.views.node);
  }

  #restart(entry: StreamEntry): void {
    const { open, main } = this.#parts;
    if (entry.requestId !== null) main.link?.send({ kind: 'cancel', requestId: entry.requestId }, 8);
    open.remove(entry);
    this.resend(entry, main.link);
  }

  #goOn(link: Link): void {
    if (link !== this.#link) return;
    const held = this.#held;
    this.#held = [];
    this.#room = begunAtOnce;
    for (const entry of held) if (this.#all.has(entry)) this.send(entry, link);
  }
}
