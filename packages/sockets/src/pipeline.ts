import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** The limit on concurrent requests per connection. Their responses stay in memory until the caller reads them. */
const atOnceMax = 16;
/** Requests that wait for their turn; at so many the connection is not read until half of them had it. */
const waitingMax = 64;
/** Requests of all connections that begin in one turn. Thousands can arrive together, and handling them all would delay heartbeats. */
const startsPerTurn = 128;

/**
 * Limits the concurrent requests of one connection. HTTP pipelining lets a caller send many requests without reading
 * any response. Without a limit, 5,000 reads of 512 KiB would take gigabytes of memory.
 */
class Pipeline {
  readonly #socket: Socket;
  readonly #open = new Set<ServerResponse>();
  #waiting: (() => void)[] = [];
  #isPaused = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    // Node resumes a connection whenever it has read a request to its end.
    socket.on('resume', () => {
      if (this.#isPaused) socket.pause();
    });
    socket.once('close', () => this.#end());
  }

  /** Resolves when the request may be carried out; never, if the caller goes away before. */
  async enter(response: ServerResponse): Promise<void> {
    if (this.#open.size >= atOnceMax) await this.#turn();
    this.#open.add(response);
    response.once('close', () => this.#leave(response));
  }

  #turn(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length < waitingMax || this.#isPaused) return;
      this.#isPaused = true;
      this.#socket.pause();
    });
  }

  #leave(response: ServerResponse): void {
    this.#open.delete(response);
    if (this.#socket.destroyed) return;
    this.#waiting.shift()?.();
    if (!this.#isPaused || this.#waiting.length > waitingMax / 2) return;
    this.#isPaused = false;
    this.#socket.resume();
  }

  /** Node tells only the response whose turn it was to be sent that the caller is gone. */
  #end(): void {
    this.#waiting = [];
    for (const response of this.#open) if (!response.closed) response.emit('close');
  }
}

export interface PipelinesOptions {
  /** A caller that reads nothing of what waits for it for so long is cut off. */
  readonly unreadMsMax: number;
  readonly onCutOff: () => void;
}

/** What callers may have under way over HTTP, by connection. */
export class Pipelines {
  readonly #options: PipelinesOptions;
  readonly #pipelines = new WeakMap<Socket, Pipeline>();
  /** The requests that have begun in this turn, and those that wait for a later one. */
  #startedCount = 0;
  readonly #deferred: (() => void)[] = [];

  constructor(options: PipelinesOptions) {
    this.#options = options;
  }

  /** Resolves when the request may be carried out. */
  async enter(socket: Socket, response: ServerResponse): Promise<void> {
    const { unreadMsMax, onCutOff } = this.#options;
    response.setTimeout(unreadMsMax, () => {
      // Nothing was sent or read meanwhile; but the caller may be the one who waits.
      if (socket.writableLength === 0) return;
      onCutOff();
      socket.destroy();
    });
    const pipeline = this.#pipelines.get(socket) ?? new Pipeline(socket);
    this.#pipelines.set(socket, pipeline);
    await pipeline.enter(response);
    if (this.#startedCount === 0) setImmediate(this.#nextTurn);
    if (this.#startedCount++ < startsPerTurn) return;
    await new Promise<void>((resolve) => {
      this.#deferred.push(() => {
        if (!socket.destroyed) resolve();
      });
    });
  }

  readonly #nextTurn = (): void => {
    const starts = this.#deferred.splice(0, startsPerTurn);
    this.#startedCount = starts.length;
    if (starts.length > 0) setImmediate(this.#nextTurn);
    for (const start of starts) start();
  };
}
