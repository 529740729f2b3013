import type { Random } from '@skerry/base';

/** The runtime services that the client needs. Pass your own to `connectWith()`, for example in tests. */
export interface Host {
  /** Returns monotonic time in milliseconds, from any origin. */
  readonly nowMs: () => number;
  /** Returns Unix time in milliseconds. No guarantee of the client depends on it, so it may be wrong or absent. */
  readonly wallMs?: () => number;
  /**
   * Returns the Unix time for the ID of a global write. The default is `wallMs`, or else `Date.now()`. A write
   * fails with `OUTCOME_UNKNOWN` if that time is more than a day behind the nodes' clocks.
   */
  readonly stampMs?: () => number;
  /** Calls `run` after `delayMs` milliseconds, and returns a function that cancels the timer. */
  readonly setTimer: (delayMs: number, run: () => void) => () => void;
  /** Calls `run` once, at the end of the current event-loop iteration. */
  readonly endOfTurn: (run: () => void) => void;
  /** The source of random numbers. */
  readonly random: Random;
  /** Opens a WebSocket to a node. */
  readonly openSocket: OpenSocket;
}

/** The part of a {@link Host} that does no I/O. */
export type Runtime = Pick<Host, 'nowMs' | 'wallMs' | 'stampMs' | 'setTimer' | 'random'>;

/** TLS options for connections from Node.js. Each field holds the contents of a PEM file, as text or a `Buffer`, and not its path. */
export interface ClientTls {
  /** The CA certificates to trust. The default is the trust store of Node.js. */
  readonly ca?: string | Uint8Array | undefined;
  /** The client certificate, for nodes that require mutual TLS (`tlsClients`). */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of the client certificate. */
  readonly key?: string | Uint8Array | undefined;
}

export interface SocketOptions {
  readonly tls?: ClientTls | undefined;
  readonly accessToken?: string | undefined;
}

/** Opens a WebSocket. It must call `onClose` exactly once, even if the socket never opens, and nothing after that. */
export type OpenSocket = (url: string, listener: SocketListener) => Socket;

/** Receives the events of a {@link Socket}. */
export interface SocketListener {
  /** Called when the socket has opened. */
  readonly onOpen: () => void;
  /** Called with each binary message. */
  readonly onFrame: (bytes: Uint8Array) => void;
  /** Called exactly once, when the socket closes or fails to open. `detail` gives the reason. */
  readonly onClose: (detail: string) => void;
}

/** A WebSocket connection, as provided by a {@link Host}. */
export interface Socket {
  /** Sends one binary message. */
  readonly send: (bytes: Uint8Array) => void;
  /** Returns the number of bytes passed to `send` that are known to be still in transit. */
  readonly bufferedBytes: () => number;
  /**
   * Returns the number of bytes received so far, including partial messages and transport overhead. Omit it if the
   * runtime exposes only complete messages. A large message on a slow link then looks like an unresponsive node.
   */
  readonly heardBytes?: () => number;
  /**
   * Returns how long the TCP connection took to establish, or null until a host has accepted it. The client gives up such
   * a dial sooner, because that costs no node anything. Omit it if the runtime cannot tell.
   */
  readonly connectMs?: () => number | null;
  /** Closes the socket. */
  readonly close: () => void;
}
