import type { Logger } from 'pino';
import { starting, type Absence } from './absence.ts';

/** What clients ask: by WebSocket, by HTTP. */
export interface Face {
  /** From now on everybody is served. */
  start(): void;
  /** Rejects new requests with this reason until {@link start}. Open requests finish, and watches end. */
  turnAway(absence: Absence): void;
}

/** Whether a node serves, and what those are told who ask it before it does. */
export class Standing {
  readonly #faces: readonly Face[];
  readonly #log: Logger;
  #absence: Absence | null = starting;
  /** Counts only once the node has begun to serve: a node that joins is not a member at first, either. */
  #removal: Absence | null = null;

  constructor(faces: readonly Face[], log: Logger) {
    this.#faces = faces;
    this.#log = log;
  }

  /** null: it serves. */
  get absence(): Absence | null {
    return this.#absence ?? this.#removal;
  }

  serve(): void {
    this.#absence = null;
    this.#open();
  }

  /** Null: the node is a member. */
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

  /** Has no effect once the node serves. Says the same thing once, however often it is found. */
  turnAway(absence: Absence): void {
    if (this.#absence === null || this.#absence.detail === absence.detail) return;
    this.#absence = absence;
    this.#log.warn({ code: absence.code }, `not ready: ${absence.detail}`);
    for (const face of this.#faces) face.turnAway(absence);
  }
}
