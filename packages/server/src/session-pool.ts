import { randomBytes } from 'node:crypto';
import { clientId, type ClientId } from '@skerry/base';
import { isLargeResult, type Ticket } from '@skerry/protocol';
import type { Answer, WriteId } from '@skerry/replica';

/** All sessions are replaced after this time, so that none is used after the region has expired it. */
const ageMsMax = 3_600_000;
/** A large result waits this long for the session's next write, which acknowledges it for free. */
const acknowledgeAfterMs = 1_000;

/** The writes that may use the same session, one after another. */
export interface SessionGroup {
  readonly partition: number;
  readonly caller: string;
  /**
   * Quorum-less writes use separate sessions: while they are pending, the ticket of a later write could be altered to
   * fence them.
   */
  readonly consistent: boolean;
}

/** A write of a caller without a session, until it has a response. */
export interface PooledWrite {
  readonly id: WriteId;
  /** Call this once. `answer` is null if the caller has disconnected. */
  release(answer: Answer | null): void;
}

export interface SessionPoolOptions {
  /** The region's cluster time in milliseconds, as an integer. */
  readonly clusterNowMs: () => number;
  /** Discards the results of a session below this unused sequence number. */
  readonly acknowledge: (next: Omit<Ticket, 'region'>) => void;
}

interface Session {
  readonly client: ClientId;
  nextSequence: number;
  ackTimer: NodeJS.Timeout | undefined;
}

/**
 * Callers over HTTP and the front ends have no session, but every write needs an ID, so the node lends them one. A session
 * carries one write at a time and is abandoned once a ticket reveals its ID. A ticket therefore leads to no concurrent or
 * later write, and an unresolved one keeps only its own result stored.
 */
export class SessionPool {
  readonly #options: SessionPoolOptions;
  /**
   * Idle sessions, by group. The most recently used session is reused first, so light traffic touches few session
   * records.
   */
  readonly #idle = new Map<string, Session[]>();
  #sinceMs = 0;

  constructor(options: SessionPoolOptions) {
    this.#options = options;
  }

  begin({ partition, caller, consistent }: SessionGroup): PooledWrite {
    const clusterMs = this.#options.clusterNowMs();
    if (Math.abs(clusterMs - this.#sinceMs) > ageMsMax) {
      this.#idle.clear();
      this.#sinceMs = clusterMs;
    }
    const group = `${partition}/${consistent}/${caller}`;
    const idle = this.#idle.get(group) ?? [];
    this.#idle.set(group, idle);
    const session = idle.pop() ?? newSession(clusterMs);
    clearTimeout(session.ackTimer);
    const { client } = session;
    const sequence = session.nextSequence++;
    const end = (answer: Answer | null): void => {
      if (answer !== null && 'ticket' in answer && answer.ticket !== undefined) return;
      if (answer?.kind === 'error' && answer.code === 'SESSION_EXPIRED') {
        // The group's other sessions have been idle for even longer.
        this.#idle.delete(group);
        return;
      }
      idle.push(session);
      if (answer === null || !isLargeResult(answer)) return;
      const acknowledge = (): void =>
        this.#options.acknowledge({ partition, client, sequence: session.nextSequence++ });
      session.ackTimer = setTimeout(acknowledge, acknowledgeAfterMs).unref();
    };
    return { id: { client, sequence, answeredBelow: sequence, retry: false }, release: end };
  }
}

function newSession(clusterMs: number): Session {
  const client = clientId(clusterMs.toString(16).padStart(12, '0') + randomBytes(10).toString('hex'));
  return { client, nextSequence: 1, ackTimer: undefined };
}
