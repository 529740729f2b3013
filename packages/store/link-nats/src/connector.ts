import { assert, messageOf, usesTls } from '@skerry/base';
import {
  PermissionViolationError,
  TimeoutError,
  type NatsConnection,
  type ConnectionOptions,
} from '@nats-io/transport-node';
import { socketOf } from './connect.ts';
import { Pause, retryBackoff } from './retry.ts';
import type { LinkContext } from './context.ts';
import { readCredentials } from './credentials.ts';
import { NatsDialer, isSilentClose } from './dialer.ts';
import { LinkError } from './link-error.ts';
import { connectionTo, withoutCredentials, type NatsTls } from './server-address.ts';
import { watchSilence } from './silence.ts';

const unknownAuthority: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

export interface ConnectorOptions {
  readonly servers: readonly string[];
  readonly tls: () => NatsTls | null;
  readonly credentialsFile: string | null;
}

export interface ConnectorEvents {
  up(connection: NatsConnection): void;
  /** The connection from the last `up` call has ended. */
  down(): void;
  /** The server dropped a message, because the user may not publish to its subject. */
  publishDenied(subject: string): void;
}

type Ending = 'closed' | 'denied' | 'hung';

/** The node pings at this interval, so a working server always has something to send. */
const serverPingMs = 1000;
/** A server counts as hung when no bytes at all arrive for this long, or longer on a slow link. */
const serverSilenceMsMin = 3000;
/** A dial takes four round trips with TLS. Its timeout doubles after each round in which a server did not respond in time. */
const dialTimeoutMsMin = 3000;
const dialTimeoutMsMax = 12_000;

/**
 * Maintains one connection to any of the NATS servers, and reconnects indefinitely. The library's own reconnection is
 * disabled, because it would send messages from the outage long afterward, and restore subscriptions that may read from
 * the wrong position. Instead, each connection starts without state, and the link's components restart on it.
 */
export class Connector {
  readonly #context: LinkContext;
  readonly #options: ConnectorOptions;
  readonly #dialer = new NatsDialer();
  readonly #error: LinkError;
  readonly #events: ConnectorEvents;
  readonly #pause = new Pause();
  readonly #done: Promise<void>;
  /** The index of the server to try next. */
  #index: number;
  #current: NatsConnection | null = null;
  #dialTimeoutMs = dialTimeoutMsMin;
  #closed = false;

  constructor(context: LinkContext, options: ConnectorOptions, events: ConnectorEvents) {
    this.#context = context;
    this.#options = options;
    this.#events = events;
    this.#error = new LinkError(context);
    // A random start spreads the nodes of a region over the servers.
    this.#index = Math.floor(Math.random() * options.servers.length);
    this.#done = this.#run();
  }

  /** Why connecting fails, or which permission is missing; null if there is no such error. */
  get error(): string | null {
    return this.#error.current;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#pause.end();
    await this.#current?.close();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { servers } = this.#options;
    const backoff = retryBackoff(this.#context.timing);
    let timeoutCount = 0;
    while (!this.#closed) {
      const server = servers[this.#index++ % servers.length] ?? '';
      try {
        const startMs = performance.now();
        const connection = await this.#dialer.dial(this.#connectionOptions(server));
        this.#setDialTimeout(3 * (performance.now() - startMs));
        timeoutCount = 0;
        this.#context.counters.connects_total++;
        this.#error.connected();
        if ((await this.#serve(connection)) !== 'denied') backoff.reset();
      } catch (error) {
        this.#error.connectFailed(withoutCredentials(server), refusalOf(error, server));
        if (error instanceof TimeoutError && ++timeoutCount % servers.length === 0)
          this.#setDialTimeout(2 * this.#dialTimeoutMs);
      }
      // Pause only after trying every server.
      if (!this.#closed && this.#index % servers.length === 0) await this.#pause.wait(backoff.nextMs());
    }
  }

  #setDialTimeout(ms: number): void {
    this.#dialTimeoutMs = Math.min(dialTimeoutMsMax, Math.max(dialTimeoutMsMin, Math.ceil(ms)));
  }

  /** Resolves when the connection has ended. */
  async #serve(connection: NatsConnection): Promise<Ending> {
    if (this.#closed) return connection.close().then(() => 'closed');
    const { logger, roundTrip } = this.#context;
    const socket = socketOf(connection);
    assert(socket !== undefined, 'an open NATS connection has a socket');
    this.#current = connection;
    logger.info({ server: connection.getServer() }, 'connected to NATS');
    let ending = 'closed' as Ending;
    const end = (why: Ending): void => {
      ending = why;
      connection.close().catch(() => {});
    };
    void this.#watchDenials(connection, () => end('denied'));
    const stopPinging = this.#keepPinging(connection);
    const silenceMsMax = (): number => Math.max(serverSilenceMsMin, Math.ceil(serverPingMs + roundTrip.allowanceMs));
    const stopWatching = watchSilence({
      limitMs: silenceMsMax,
      received: () => socket.bytesRead,
      onSilence: () => end('hung'),
    });
    this.#events.up(connection);
    const error = await connection.closed();
    stopWatching();
    stopPinging();
    this.#current = null;
    this.#events.down();
    if (!this.#closed && ending !== 'denied')
      logger.warn({ reason: lossReason(ending, error, silenceMsMax()) }, 'lost the connection to NATS');
    return ending;
  }

  /** Measures the round trip to the server. Returns a function that stops the pings. */
  #keepPinging(connection: NatsConnection): () => void {
    let isWaiting = false;
    const ping = (): void => {
      if (isWaiting) return;
      isWaiting = true;
      const sentMs = performance.now();
      connection.flush().then(
        () => {
          isWaiting = false;
          this.#context.roundTrip.record(performance.now() - sentMs);
        },
        () => {},
      );
    };
    ping();
    const timer = setInterval(ping, serverPingMs);
    return () => clearInterval(timer);
  }

  /** Calls `end` when the server denies a subscription, which only a new connection can restore. */
  async #watchDenials(connection: NatsConnection, end: () => void): Promise<void> {
    for await (const status of connection.status()) {
      if (status.type !== 'error' || !(status.error instanceof PermissionViolationError)) continue;
      this.#error.denied(status.error);
      if (status.error.operation === 'publish') this.#events.publishDenied(status.error.subject);
      else end();
    }
  }

  #connectionOptions(server: string): ConnectionOptions {
    const { names, region } = this.#context;
    const { tls, credentialsFile } = this.#options;
    return {
      ...connectionTo(server, tls()),
      ...(credentialsFile === null ? {} : { authenticator: readCredentials(credentialsFile) }),
      name: `skerry ${region}`,
      inboxPrefix: names.inbox(region),
      reconnect: false,
      noEcho: false,
      // Otherwise the library captures two stack traces for every ping.
      noAsyncTraces: true,
      timeout: this.#dialTimeoutMs,
      ignoreClusterUpdates: true,
      // The library counts only pongs, which can be queued behind megabytes on a slow link. It also waits forever for a hung
      // server to take the unsent data.
      maxPingOut: Number.MAX_SAFE_INTEGER,
    };
  }
}

function lossReason(ending: Ending, error: Error | void, silenceMs: number): string {
  if (ending === 'hung') return `the server sent nothing for ${silenceMs} ms`;
  return error === undefined ? 'closed' : messageOf(error);
}

/** Describes why connecting to `server` failed. For certificate errors, it includes the remedy. */
function refusalOf(error: unknown, server: string): string {
  const reason = messageOf(error);
  const { code = '' } = error as NodeJS.ErrnoException;
  if (unknownAuthority.has(code))
    return `the certificate of the NATS server is signed by an unknown certificate authority: add the CA to tlsCa or NODE_EXTRA_CA_CERTS (${reason})`;
  // The TLS alert can be lost when the server closes the connection, so a reset is also treated as a possible
  // rejection.
  if (/alert (bad certificate|certificate required|unknown ca|handshake failure)/.test(reason))
    return 'the NATS server does not trust the certificate of this node: check tlsCert';
  if (usesTls(server) && (code === 'ECONNRESET' || code === 'EPIPE'))
    return `the NATS server closed the connection, possibly because it does not trust the certificate of this node: check tlsCert (${reason})`;
  if (error instanceof TimeoutError || isSilentClose(error))
    return `the NATS server did not respond${server.startsWith('tls:') ? '' : '; if it has handshake_first, use tls://'}`;
  return reason;
}
