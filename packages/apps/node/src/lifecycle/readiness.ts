import { starting, type NotReadyReason } from './not-ready-reason.ts';
import type { Log } from '../runtime/log.ts';

/** An API that serves clients, such as the WebSocket gateway or the HTTP API. */
export interface ClientApi {
  /** Starts accepting requests. */
  start(): void;
  /** Rejects new requests with this reason until {@link start}. Open requests finish, and watches end. */
  rejectClients(reason: NotReadyReason): void;
}

/** Tracks whether the node is ready, and makes its client APIs accept requests or reject them with the reason. */
export class Readiness {
  readonly #apis: ClientApi[];
  readonly #log: Log;
  /** Why the node has not begun to serve. It stays null after {@link serve}. */
  #startupReason: NotReadyReason | null = starting;
  /**
   * Set while the node is not a member of its region, or stands aside. It takes effect only once the node has begun to serve, because a
   * joining node is not a member at first either.
   */
  #removalReason: NotReadyReason | null = null;
  #isStopped = false;

  constructor(apis: readonly ClientApi[], log: Log) {
    this.#apis = [...apis];
    this.#log = log;
  }

  /** Adds the APIs that a server has besides the native protocol. Call it before the node starts. */
  addApis(apis: readonly ClientApi[]): void {
    this.#apis.push(...apis);
  }

  /** Why the node is not ready, or null if it is ready. */
  get notReadyReason(): NotReadyReason | null {
    return this.#startupReason ?? this.#removalReason;
  }

  /** Ends the startup. The APIs accept requests from now on, unless the node has been removed. */
  serve(): void {
    if (this.#isStopped) return;
    this.#startupReason = null;
    this.#updateApis();
  }

  /** Sets the reason for a removed node, or null if the node is a member. */
  setRemovalReason(removalReason: NotReadyReason | null): void {
    if (this.#isStopped || removalReason?.detail === this.#removalReason?.detail) return;
    this.#removalReason = removalReason;
    if (this.#startupReason === null) this.#updateApis();
  }

  /** Call this when a shutdown begins, so that nothing opens the APIs again. */
  stop(): void {
    this.#isStopped = true;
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
