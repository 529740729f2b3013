import type { Client } from '@skerry/client';
import { pause } from '../../support/harness/until.ts';

export interface Session {
  readonly key: string;
  readonly expiresAtMs: number;
}

export const sessionPrefix = 'session/';

/** I34 allows a value to stay readable for this long after its deadline. */
export const lateMsMax = 1_000;

/**
 * Reads sessions through one client, and judges each response by the times at which its call started and ended. A slow call
 * therefore proves less, but never fails. The nodes share the clock of this process.
 */
export class SessionReader {
  readonly violations: string[] = [];
  /** The responses that had to contain a session, and those that had to lack one. */
  readonly judged = { get: { alive: 0, expired: 0 }, list: { alive: 0, expired: 0 } };
  readonly #db: Client;
  readonly #consistent: boolean;
  /** Sorted by key, and also by deadline. The value of a session is its key. */
  readonly #sessions: readonly Session[];

  constructor(db: Client, sessions: readonly Session[], { consistent }: { readonly consistent: boolean }) {
    this.#db = db;
    this.#sessions = sessions;
    this.#consistent = consistent;
  }

  /** Repeats both kinds of read, until each has run once more after `endMs`. */
  async readUntil(endMs: number): Promise<void> {
    const repeat = async (read: () => Promise<void>, pauseMs: number): Promise<void> => {
      for (let isLast = false; !isLast;) {
        isLast = Date.now() > endMs;
        await read();
        // The readers must leave CPU time to the nodes.
        await pause(pauseMs);
      }
    };
    await Promise.all([repeat(() => this.#getNearDeadline(), 40), repeat(() => this.#listAll(), 400)]);
  }

  /** Gets the session that must have vanished most recently, and two that expire soon. */
  async #getNearDeadline(): Promise<void> {
    const startMs = Date.now();
    const sessions = [
      this.#sessions.findLast(({ expiresAtMs }) => expiresAtMs + lateMsMax < startMs),
      ...[20, 500].map((aheadMs) => this.#sessions.find(({ expiresAtMs }) => expiresAtMs > startMs + aheadMs)),
    ].filter((session) => session !== undefined);
    await Promise.all(
      sessions.map(async (session) => {
        const { value } = await this.#db.get(session.key, { consistent: this.#consistent });
        this.#judge('get', session, { value, startMs, endMs: Date.now() });
      }),
    );
  }

  /** A listing is not a snapshot, so each page is judged by its own times. */
  async #listAll(): Promise<void> {
    for (let after: string | null = ''; after !== null;) {
      const startMs = Date.now();
      const from: string = after;
      const { entries, next } = await this.#db.list(sessionPrefix, {
        after: from,
        limit: 1_000,
        consistent: this.#consistent,
      });
      const endMs = Date.now();
      const values = new Map(entries.map(({ key, value }) => [key, value ?? '']));
      for (const session of this.#sessions)
        if (session.key > from && (next === null || session.key <= next))
          this.#judge('list', session, { value: values.get(session.key) ?? null, startMs, endMs });
      after = next;
    }
  }

  #judge(
    call: 'get' | 'list',
    { key, expiresAtMs }: Session,
    { value, startMs, endMs }: { readonly value: string | null; readonly startMs: number; readonly endMs: number },
  ): void {
    if (endMs < expiresAtMs) {
      this.judged[call].alive++;
      if (value !== key) this.violations.push(`${call}: ${key} is ${value}, ${expiresAtMs - endMs} ms early`);
    } else if (startMs > expiresAtMs + lateMsMax) {
      this.judged[call].expired++;
      if (value !== null) this.violations.push(`${call}: ${key} is readable ${startMs - expiresAtMs} ms late`);
    }
  }
}
