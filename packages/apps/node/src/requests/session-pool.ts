import { clientId, type ClientId } from '@skerry/base';
import { isLargeResult, type Ticket } from '@skerry/protocol';
import type { Answer, NodeTiming, WriteId } from '@skerry/replica';
import type { CancelTimer, NodeRuntime } from '../runtime/runtime.ts';

/**
 * All sessions are replaced after this time, or after a quarter of the region's idle time if that is less. The region
 * refuses an unknown session at half of its idle time at the earliest.
 */
const ageMsMax = 3_600_000;
/**
 * The region can refuse a new session too: this node's estimate of the cluster time may lag, or the write may take longer
 * than a short idle time. Each retry therefore dates its session further ahead, which only delays that session's expiry.
 */
const postdateMsMin = 1_000;
const postdateFactor = 4;
/** The last of these retries is 34 years ahead. */
const retriesMax = 16;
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
  /**
   * If `answer` says that the session has expired and that the write had no effect, returns its next attempt in a new
   * session. Otherwise returns null, and the caller gets `answer`.
   */
  retryAfter(answer: Answer): PooledWrite | null;
}

export interface SessionPoolOptions {
  readonly runtime: NodeRuntime;
  readonly timing: Pick<NodeTiming, 'sessionIdleMs' | 'sessionIdleQuorumlessMs'>;
  /** The region's cluster time in milliseconds, as an integer. */
  readonly clusterNowMs: () => number;
  /** Discards the results of a session below this unused sequence number. */
  readonly acknowledge: (next: Omit<Ticket, 'region'>) => void;
}

interface Session {
  readonly client: ClientId;
  nextSequence: number;
  cancelAckTimer: CancelTimer | undefined;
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

  begin(group: SessionGroup): PooledWrite {
    return this.#attempt(group, 0);
  }

  #attempt(group: SessionGroup, retries: number): PooledWrite {
    const { partition, caller, consistent } = group;
    const { runtime, timing } = this.#options;
    const { sessionIdleMs, sessionIdleQuorumlessMs } = timing;
    const clusterMs = this.#options.clusterNowMs();
    if (Math.abs(clusterMs - this.#sinceMs) > Math.min(ageMsMax, sessionIdleMs / 4, sessionIdleQuorumlessMs / 4)) {
      this.#idle.clear();
      this.#sinceMs = clusterMs;
    }
    const name = `${partition}/${consistent}/${caller}`;
    const idle = this.#idle.get(name) ?? [];
    this.#idle.set(name, idle);
    const session =
      retries === 0
        ? (idle.pop() ?? newSession(runtime, clusterMs))
        : newSession(runtime, clusterMs + postdateMsMin * postdateFactor ** (retries - 1));
    session.cancelAckTimer?.();
    const { client } = session;
    const sequence = session.nextSequence++;
    const end = (answer: Answer | null): void => {
      if (answer !== null && 'ticket' in answer && answer.ticket !== undefined) return;
      if (answer?.kind === 'error' && answer.code === 'SESSION_EXPIRED') {
        // The group's other sessions have been idle for even longer.
        this.#idle.delete(name);
        return;
      }
      idle.push(session);
      if (answer === null || !isLargeResult(answer)) return;
      const acknowledge = (): void =>
        this.#options.acknowledge({ partition, client, sequence: session.nextSequence++ });
      session.cancelAckTimer = runtime.setTimer(acknowledgeAfterMs, acknowledge);
    };
    const retryAfter = (answer: Answer): PooledWrite | null =>
      answer.kind === 'error' &&
      answer.code === 'SESSION_EXPIRED' &&
      answer.ticket === undefined &&
      retries < retriesMax
        ? this.#attempt(group, retries + 1)
        : null;
    return { id: { client, sequence, answeredBelow: sequence, retry: false }, release: end, retryAfter };
  }
}

function newSession(runtime: NodeRuntime, clusterMs: number): Session {
  return { client: newClientId(runtime, clusterMs), nextSequence: 1, cancelAckTimer: undefined };
}

/** A session's ID begins with a cluster time, and the ID of a global write with a wall-clock time. */
export function newClientId(runtime: NodeRuntime, startMs: number): ClientId {
  return clientId(startMs.toString(16).padStart(12, '0') + runtime.randomHex(10));
}
