import type { Logger } from 'pino';
import { starting, type Absence } from './absence.ts';

/** An API that serves clients, such as the WebSocket gateway or the HTTP API. */
export interface Face {
  /** Starts accepting requests. */
  start(): void;
  /** Rejects new requests with this reason until {@link start}. Open requests finish, and watches end. */
  turnAway(absence: Absence): void;
}

/** Tracks whether the node is ready, and makes its client APIs accept requests or reject them with the reason. */
export class Standing {
  readonly #faces: readonly Face[];
  readonly #log: Logger;
  #absence: Absence | null = starting;
  /** Takes effect only once the node has begun to serve, because a joining node is not a member at first either. */
  #removal: Absence | null = null;

  constructor(faces: readonly Face[], log: Logger) {
    this.#faces = faces;
    this.#log = log;
  }

  /** Why the node is not ready, or null if it is ready. */
  get absence(): Absence | null {
    return this.#absence ?? this.#removal;
  }

  serve(): void {
    this.#absence = null;
    this.#open();
  }

  /** Sets the reason for a removed node, or null if the node is a member. */
  setRemoval(removal: Absence | null): void {
    if (removal?.detail === this.#removal?.detail) return;
    this.#removal = removal;
    if (this.#absence === null) this.#open();
  }

  #open(): void {
    const removal = this.#removal;
    if (removal !== null) this.#log.warn({ code: removal.code }, `not ready: ${removal.detail}`);
    for (const face of this.#faces) {
      if (removal === null) face.start();
      else face.turnAway(removal);
    }
  }

  /**
   * Reports why the node is not ready yet. Has no effect once the node serves, and logs a repeated reason only once.
   */
  turnAway(absence: Absence): void {
    if (this.#absence === null || this.#absence.detail === absence.detail) return;
    this.#absence = absence;
    this.#log.warn({ code: absence.code }, `not ready: ${absence.detail}`);
    for (const face of this.#faces) face.turnAway(absence);
  }
}
