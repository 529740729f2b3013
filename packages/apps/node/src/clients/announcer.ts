import type { ClientConnection } from './connection.ts';

/** Each connection costs one socket write. */
const connectionsPerTurn = 64;

type Listener = Pick<ClientConnection, 'sendFrame' | 'updateFeatures'>;

/**
 * Sends the latest members, leaders and features to all connections, over several turns. Most announcements follow an election, and
 * writing to thousands of sockets in one turn would take long enough to cause the next one.
 */
export class Announcer {
  readonly #nextTurn: (run: () => void) => void;
  readonly #outdated = new Set<Listener>();
  #frame: Uint8Array = new Uint8Array();
  #isSendScheduled = false;

  constructor(nextTurn: (run: () => void) => void) {
    this.#nextTurn = nextTurn;
  }

  /** The frame replaces an earlier one that a connection has not received yet. */
  announce(frame: Uint8Array, connections: Iterable<Listener>): void {
    this.#frame = frame;
    for (const connection of connections) this.#outdated.add(connection);
    if (!this.#isSendScheduled) this.#sendBatch();
  }

  /** Updates a connection ahead of its turn, so that its responses do not overtake the announcement. */
  update(connection: Listener): void {
    if (!this.#outdated.delete(connection)) return;
    connection.sendFrame(this.#frame);
    connection.updateFeatures();
  }

  readonly #sendBatch = (): void => {
    let left = connectionsPerTurn;
    for (const connection of this.#outdated) {
      if (left-- === 0) break;
      this.update(connection);
    }
    this.#isSendScheduled = this.#outdated.size > 0;
    if (this.#isSendScheduled) this.#nextTurn(this.#sendBatch);
  };
}
