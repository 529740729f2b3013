import { clientId, type ClientId } from '@skerry/base';
import { isLargeResult, type Ticket } from '@skerry/protocol';
import type { Answer, NodeTiming, WriteId } from '@skerry/replica';
import type { CancelTimer, NodeRuntime } from '../runtime/runtime.ts';

/**
 * All client IDs are replaced after this time, or after a quarter of the region's idle time if that is less. The region
 * refuses an unknown client ID at half of its idle time at the earliest.
 */
const ageMsMax = 3_600_000;
/**
 * The region can refuse a new client ID too: this node's estimate of the cluster time may lag, or the write may take longer
 * than a short idle time. Each retry therefore dates its client ID further ahead, which only delays its expiry.
 */
const postdateMsMin = 1_000;
const postdateFactor = 4;
/** The last of these retries is 34 years ahead. */
const retriesMax = 16;
/** A large result waits this long for the client ID's next write, which acknowledges it for free. */
const acknowledgeAfterMs = 1_000;

/** The writes that may use the same client ID, one after another. */
export interface ClientIdGroup {
  readonly partition: number;
  readonly caller: string;
  /**
   * Quorum-less writes use separate client IDs: while they are pending, the ticket of a later write could be altered to
   * fence them.
   */
  readonly consistent: boolean;
}

/** A write of a caller without a client ID, until it has a response. */
export interface PooledWrite {
  readonly id: WriteId;
  /** Call this once. `answer` is null if the caller has disconnected. */
  release(answer: Answer | null): void;
  /**
   * If `answer` says that the client ID has expired and that the write had no effect, returns its next attempt under a new
   * client ID. Otherwise returns null, and the caller gets `answer`.
   */
  retryAfter(answer: Answer): PooledWrite | null;
}

export interface ClientIdPoolOptions {
  readonly runtime: NodeRuntime;
  readonly timing: Pick<NodeTiming, 'sessionIdleMs' | 'sessionIdleQuorumlessMs'>;
  /** The region's cluster time in milliseconds, as an integer. */
  readonly clusterNowMs: () => number;
  /** Discards the results of a client ID below this unused sequence number. */
  readonly acknowledge: (next: Omit<Ticket, 'region'>) => void;
}

interface PooledClient {
  readonly client: ClientId;
  nextSequence: number;
  cancelAckTimer: CancelTimer | undefined;
}

/**
 * Callers over HTTP and the front ends have no client ID, but every write needs an ID, so the node lends them one. A client ID
 * carries one write at a time and is abandoned once a ticket reveals its ID. A ticket therefore leads to no concurrent or
 * later write, and an unresolved one keeps only its own result stored.
 */
export class ClientIdPool {
  readonly #options: ClientIdPoolOptions;
  /**
   * Idle client IDs, by group. The most recently used client ID is reused first, so light traffic touches few retry
   * records.
   */
  readonly #idle = new Map<string, PooledClient[]>();
  #sinceMs = 0;

  constructor(options: ClientIdPoolOptions) {
    this.#options = options;
  }

  begin(group: ClientIdGroup): PooledWrite {
    return this.#attempt(group, 0);
  }

  #attempt(group: ClientIdGroup, retries: number): PooledWrite {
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
    const pooled =
      retries === 0
        ? (idle.pop() ?? newClient(runtime, clusterMs))
        : newClient(runtime, clusterMs + postdateMsMin * postdateFactor ** (retries - 1));
    pooled.cancelAckTimer?.();
    const { client } = pooled;
    const sequence = pooled.nextSequence++;
    const end = (answer: Answer | null): void => {
      if (answer !== null && 'ticket' in answer && answer.ticket !== undefined) return;
      if (answer?.kind === 'error' && answer.code === 'SESSION_EXPIRED') {
        // The group's other client IDs have been idle for even longer.
        this.#idle.delete(name);
        return;
      }
      idle.push(pooled);
      if (answer === null || !isLargeResult(answer)) return;
      const acknowledge = (): void => this.#options.acknowledge({ partition, client, sequence: pooled.nextSequence++ });
      pooled.cancelAckTimer = runtime.setTimer(acknowledgeAfterMs, acknowledge);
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

function newClient(runtime: NodeRuntime, clusterMs: number): PooledClient {
  return { client: newClientId(runtime, clusterMs), nextSequence: 1, cancelAckTimer: undefined };
}

/** A client ID begins with a cluster time, and the ID of a global write with a wall-clock time. */
export function newClientId(runtime: NodeRuntime, startMs: number): ClientId {
  return clientId(startMs.toString(16).padStart(12, '0') + runtime.randomHex(10));
}
