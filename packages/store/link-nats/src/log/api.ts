import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { requestLifetimeMs, responseOf } from '../response.ts';

export interface JetStreamApiOptions {
  /** The JetStream domain, or null for the connection's own. */
  readonly domain: string | null;
  readonly timeoutMs: () => number;
}

/** Calls the API of one JetStream domain, with a timeout that follows the round trip. */
export class JetStreamApi {
  readonly connection: NatsConnection;
  /** The prefix of the API's subjects. */
  readonly prefix: string;
  readonly timeoutMs: () => number;
  readonly #manager: Promise<JetStreamManager>;

  constructor(connection: NatsConnection, { domain, timeoutMs }: JetStreamApiOptions) {
    this.connection = connection;
    this.prefix = domain === null ? '$JS.API' : `$JS.${domain}.API`;
    this.timeoutMs = timeoutMs;
    this.#manager = jetstreamManager(connection, {
      apiPrefix: this.prefix,
      checkAPI: false,
      timeout: requestLifetimeMs,
    });
  }

  call<T>(request: (manager: JetStreamManager) => Promise<T>): Promise<T> {
    return responseOf(this.connection, this.#manager.then(request), this.timeoutMs);
  }
}
