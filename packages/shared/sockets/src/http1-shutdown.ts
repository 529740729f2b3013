import type { Server, ServerResponse } from 'node:http';
import { Server as NetServer, type Socket } from 'node:net';

/** A client that has left its connection idle for this long is not about to send its next request. */
const quietMs = 100;

/**
 * Shuts an HTTP/1.1 server down without losing requests. HTTP/1.1 has no GOAWAY: a request that crosses the close of an idle connection
 * fails, and its client cannot tell whether it was applied. Busy connections therefore end with `Connection: close` instead.
 */
export class Http1Shutdown {
  readonly #server: Server;
  /** The response to the last request of each connection, until it is sent. */
  readonly #responses = new Map<Socket, ServerResponse | null>();
  /** The last time that a response left its connection open for another request. */
  #keptAliveMs = Number.NEGATIVE_INFINITY;
  #hasBegun = false;

  constructor(server: Server) {
    this.#server = server;
    server.prependListener('request', ({ socket }, response) => {
      if (this.#hasBegun) response.shouldKeepAlive = false;
      if (!this.#responses.has(socket)) socket.once('close', () => this.#responses.delete(socket));
      this.#responses.set(socket, response);
      response.once('finish', () => {
        if (this.#responses.get(socket) === response) this.#responses.set(socket, null);
        if (response.shouldKeepAlive) this.#keptAliveMs = performance.now();
      });
    });
  }

  /** True if every request has a response, and no further one is expected. */
  get isDrained(): boolean {
    return performance.now() - this.#keptAliveMs >= quietMs && this.#unsent().length === 0;
  }

  /** Closes the port, and leaves the connections open. */
  begin(): void {
    this.#hasBegun = true;
    for (const response of this.#unsent()) response.shouldKeepAlive = false;
    // Call the base class's method, because `http.Server.close` would also close the idle connections.
    NetServer.prototype.close.call(this.#server);
  }

  #unsent(): ServerResponse[] {
    return [...this.#responses.values()].flatMap((response) => (response?.headersSent === false ? response : []));
  }
}
