import type { Logger } from 'pino';
import { starting, type NotReadyReason } from './not-ready-reason.ts';

/** An API that serves clients, such as the WebSocket gateway or the HTTP API. */
export interface ClientApi {
  /** Starts accepting requests. */
  start(): void;
  /** Rejects new requests with this reason until {@link start}. Open requests finish, and watches end. */
  rejectClients(reason: NotReadyReason): void;
}

/** Tracks whether the node is ready, and makes its client APIs accept requests or reject them with the reason. */
export class Readiness {
  readonly #apis: readonly ClientApi[];
  readonly #log: Logger;
  /** Why the node has not begun to serve. It stays null after {@link serve}. */
  #startupReason: NotReadyReason | null = starting;
  /**
   * Set while the node is not a member of its region. It takes effect only once the node has begun to serve, because a
   * joining node is not a member at first either.
   */
  #removalReason: NotReadyReason | null = null;

  constructor(apis: readonly ClientApi[], log: Logger) {
    this.#apis = apis;
    this.#log = log;
  }

  /** Why the node is not ready, or null if it is ready. */
  get notReadyReason(): NotReadyReason | null {
    return this.#startupReason ?? this.#removalReason;
  }

  /** Ends the startup. The APIs accept requests from now on, unless the node has been removed. */
  serve(): void {
    this.#startupReason = null;
    this.#updateApis();
  }

  /** Sets the reason for a removed node, or null if the node is a member. */
  setRemovalReason(removalReason: NotReadyReason | null): void {
    if (removalReason?.detail === this.#removalReason?.detail) return;
    this.#removalReason = removalReason;
    if (this.#startupReason === null) this.#updateApis();
  }

  #updateApis(): void {
    const removalReason = this.#removalReason;
    if (removalReason !== null) this.#log.warn({ code: removalReason.code }, `not ready: ${removalReason.detail}`);
    for (const api of this.#apis) {
      if (removalReason === null) api.start();
      else api.rejectClients(removalReason);
    }
  }

  /**
   * Reports why the node is not ready yet. Has no effect once the node serves, and logs a repeated reason only once.
   */
  setNotReady(reason: NotReadyReason): void {
    if (this.#startupReason === null || this.#startupReason.detail === reason.detail) return;
    this.#startupReason = reason;
    this.#log.warn({ code: reason.code }, `not ready: ${reason.detail}`);
    for (const api of this.#apis) api.rejectClients(reason);
  }
}
