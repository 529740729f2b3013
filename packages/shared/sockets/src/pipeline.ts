import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { TurnQueue } from '@skerry/base';

/** The limit on concurrent requests per connection. Their responses stay in memory until the caller reads them. */
const atOnceMax = 16;
/** When this many requests are queued, the connection stops reading until half of them have started. */
const waitingMax = 64;
/** The limit on requests that start in one event-loop iteration, across all connections. */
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
    // Node resumes the socket each time it finishes reading a request, so pause it again.
    socket.on('resume', () => {
      if (this.#isPaused) socket.pause();
    });
    socket.once('close', () => this.#end());
  }

  /** Resolves when the request may start. It never resolves if the client disconnects first. */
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

  /** On a disconnect, Node emits `close` only on the response that was next to be sent, so emit it on the others. */
  #end(): void {
    this.#waiting = [];
    for (const response of this.#open) if (!response.closed) response.emit('close');
  }
}

export interface PipelinesOptions {
  /** A client that reads none of its pending response data for this long is disconnected. */
  readonly unreadMsMax: number;
  readonly onCutOff: () => void;
}

/** Limits the concurrent HTTP requests of each connection, and the rate at which requests start. */
export class Pipelines {
  readonly #options: PipelinesOptions;
  readonly #pipelines = new WeakMap<Socket, Pipeline>();
  readonly #starts = new TurnQueue(startsPerTurn, (run) => void setImmediate(run));

  constructor(options: PipelinesOptions) {
    this.#options = options;
  }

  /** Resolves when the request may start. */
  async enter(socket: Socket, response: ServerResponse): Promise<void> {
    const { unreadMsMax, onCutOff } = this.#options;
    response.setTimeout(unreadMsMax, () => {
      // The socket was idle. If nothing is waiting to be sent, the client is waiting for the server and is not at
      // fault.
      if (socket.writableLength === 0) return;
      onCutOff();
      socket.destroy();
    });
    const pipeline = this.#pipelines.get(socket) ?? new Pipeline(socket);
    this.#pipelines.set(socket, pipeline);
    await pipeline.enter(response);
    if (this.#starts.admit()) return;
    await new Promise<void>((resolve) => {
      this.#starts.defer(() => {
        if (!socket.destroyed) resolve();
      });
    });
  }
}
