import { assert, backoffMs, type Random } from '@skerry/base';
import { errorEntry, type Answer, type ErrorCode } from '@skerry/protocol';
import type { RetryBudget } from './retry-budget.ts';

/**
 * The state machine of one call: an event and the time go in, and an action comes out, which `dispatcher.ts` performs.
 *
 * A call reports a definite outcome only if it is known (I8). `mayBeApplied` is set as soon as an attempt of a write has left the
 * client without a response. From then on, only a node's response to a retry of this write makes the outcome definite again.
 */
export class Call {
  readonly #options: CallOptions;
  readonly #deadlineMs: number;
  #phase: 'waiting' | 'inFlight' | 'settled' = 'waiting';
  /** Not sent again before this. */
  #notBeforeMs = 0;
  #refusals = 0;
  #renewals = 0;
  #mayBeApplied = false;
  #wasSent = false;
  /** The last attempt was refused as OVERLOADED, so the next one needs the retry budget. */
  #wasOverloaded = false;

  constructor(options: CallOptions, nowMs: number) {
    assert(options.timeoutMs === null || options.timeoutMs >= 0, 'a timeout is not negative');
    this.#options = options;
    this.#deadlineMs = options.timeoutMs === null ? Number.POSITIVE_INFINITY : nowMs + options.timeoutMs;
  }

  /** True if an attempt of this write is in flight, or was sent and its response is missing. */
  get mayBeApplied(): boolean {
    return this.#options.write && (this.#mayBeApplied || this.#phase === 'inFlight');
  }

  /** A connection is there. After `send` the caller puts the attempt on the wire in the same turn. */
  ready(nowMs: number): CallAction {
    if (this.#phase !== 'waiting') return this.tick(nowMs);
    const late = this.tick(nowMs);
    if (late.kind === 'settle' || nowMs < this.#notBeforeMs) return late;
    if (this.#wasOverloaded && this.#options.retryBudget?.take(nowMs) === false) return this.#backOff(nowMs);
    const retry = this.#mayBeApplied;
    this.#wasOverloaded = false;
    this.#phase = 'inFlight';
    this.#wasSent = true;
    // Past its deadline an attempt is sent only to learn what became of the earlier one: the node fences it at once.
    const timeoutMs = this.#options.timeoutMs === null ? null : Math.max(0, Math.ceil(this.#deadlineMs - nowMs));
    return timeoutMs === null && !retry ? sendBlocking : { kind: 'send', timeoutMs, retry };
  }

  answered(answer: Answer, nowMs: number): CallAction {
    if (this.#phase !== 'inFlight') return this.tick(nowMs);
    if (answer.kind !== 'error') return this.#settle({ kind: 'answer', answer });
    this.#phase = 'waiting';
    if (this.#options.write && (answer.ticket !== undefined || answer.code === 'STOPPING')) this.#mayBeApplied = true;
    // A node reports a violation without a ticket only once it knows that no earlier attempt can be applied.
    else if (answer.code === 'SCHEMA_VIOLATION') this.#mayBeApplied = false;
    if (answer.code === 'SESSION_EXPIRED' && !this.#mayBeApplied) {
      const greeting = greetings[this.#renewals++];
      if (greeting !== undefined) return { kind: 'renew', greeting };
      return this.#fail(answer.code, `the session was renewed ${greetings.length} times`);
    }
    if (!aboutAttemptOnly.has(answer.code)) return this.#fail(answer.code, answer.detail);
    // The region does not know this write any more: no retry can learn what became of it.
    if (answer.code === 'SESSION_EXPIRED' || answer.code === 'SEQUENCE_ANSWERED') {
      return this.#settle({ kind: 'expired', outcome: this.#options.write ? 'undecided' : null });
    }
    if (!this.#options.repeatable || !(this.#mayBeApplied || this.#retriesByItself(answer.code)))
      return this.#fail(answer.code, answer.detail);
    this.#wasOverloaded = answer.code === 'OVERLOADED';
    return this.#backOff(nowMs);
  }

  /** Admission control dropped this attempt, in the client or on the node. An earlier attempt may still have been applied. */
  rejected(nowMs: number): CallAction {
    if (this.#phase === 'settled') return idle;
    this.#phase = 'waiting';
    if (this.#mayBeApplied) return this.#backOff(nowMs);
    return this.#settle({ kind: 'expired', outcome: this.#options.write ? 'notApplied' : null });
  }

  /** The node refused this attempt for a reason of its own, so the call continues as if it had not been sent. */
  turnedAway(nowMs: number): CallAction {
    if (this.#phase === 'inFlight') this.#phase = 'waiting';
    return this.tick(nowMs);
  }

  /** The connection ended, and the attempt may or may not have arrived. */
  lost(nowMs: number): CallAction {
    if (this.#phase !== 'inFlight') return this.tick(nowMs);
    this.#phase = 'waiting';
    if (this.#options.write) this.#mayBeApplied = true;
    if (!this.#options.repeatable) return this.#fail('CONNECTION_LOST', 'the outcome is unknown');
    return this.tick(nowMs);
  }

  /**
   * The region that this was sent to is given up. Another one must not be asked about a write that this one may have
   * applied (docs/client.md); everything else may be sent there.
   */
  regionLost(nowMs: number): CallAction {
    const action = this.lost(nowMs);
    if (this.#phase !== 'waiting' || !this.#mayBeApplied) return action;
    return this.#settle({ kind: 'expired', outcome: 'undecided' });
  }

  tick(nowMs: number): CallAction {
    if (this.#phase === 'settled') return idle;
    const unknown = this.mayBeApplied;
    // What never left, or was refused each time, waits for nothing beyond its deadline.
    const pending = unknown || this.#phase === 'inFlight';
    const endMs = pending ? this.#deadlineMs + this.#options.graceMs : this.#deadlineMs;
    if (nowMs >= endMs) {
      if (!this.#options.write) return this.#settle({ kind: 'expired', outcome: null });
      return this.#settle({ kind: 'expired', outcome: unknown ? 'undecided' : 'notApplied' });
    }
    const wakeMs = this.#phase === 'waiting' && this.#notBeforeMs > nowMs ? Math.min(this.#notBeforeMs, endMs) : endMs;
    return wakeMs === Number.POSITIVE_INFINITY ? idle : { kind: 'wait', untilMs: wakeMs };
  }

  /** The caller aborted, or the client was closed. */
  stop(code: 'ABORTED' | 'CLOSED'): CallAction {
    if (this.#phase === 'settled') return idle;
    return this.#fail(code, this.mayBeApplied ? 'the write may have been applied' : 'nothing was applied');
  }

  /** The attempt that `ready` asked for cannot be put on the wire. */
  refuse(code: ErrorCode, detail: string): CallAction {
    return this.#settle({ kind: 'failed', code, detail, definite: !this.#mayBeApplied });
  }

  #backOff(nowMs: number): CallAction {
    this.#notBeforeMs = nowMs + retryDelayMs(this.#refusals++, this.#options.random);
    return this.tick(nowMs);
  }

  #retriesByItself(code: ErrorCode): boolean {
    if (code === 'NO_LEADER' || code === 'STOPPING') return true;
    return (code === 'OVERLOADED' || code === 'RATE_LIMITED') && this.#options.timeoutMs === null;
  }

  #fail(code: ErrorCode, detail: string): CallAction {
    const definite = ofClient.has(code)
      ? !this.mayBeApplied && (this.#options.repeatable || !this.#wasSent)
      : errorEntry(code).definite && (!this.mayBeApplied || ofEveryAttempt.has(code));
    return this.#settle({ kind: 'failed', code, detail, definite });
  }

  #settle(settlement: Settlement): CallAction {
    this.#phase = 'settled';
    return { kind: 'settle', settlement };
  }
}

export interface CallOptions {
  /** It carries a write id, and its outcome matters. */
  readonly write: boolean;
  /** True if the call may be sent again when its response is missing. */
  readonly repeatable: boolean;
  /** null: blocking. */
  readonly timeoutMs: number | null;
  /**
   * How long to wait for an outstanding response after the deadline, because a fence takes one Raft round to commit.
   */
  readonly graceMs: number;
  readonly random: Random;
  /** Absent for calls whose retries are not limited. */
  readonly retryBudget?: RetryBudget | undefined;
}

export type CallAction =
  | { readonly kind: 'send'; readonly timeoutMs: number | null; readonly retry: boolean }
  /** Take a new session and write id, after this welcome, then call `ready` again. */
  | { readonly kind: 'renew'; readonly greeting: Greeting }
  /** Nothing, unless an event comes; `tick` at this time at the latest. */
  | { readonly kind: 'wait'; readonly untilMs: number }
  | { readonly kind: 'settle'; readonly settlement: Settlement };

export type Settlement =
  | { readonly kind: 'answer'; readonly answer: Exclude<Answer, { readonly kind: 'error' }> }
  /** Out of time; `outcome` is null where nothing could be applied. */
  | { readonly kind: 'expired'; readonly outcome: 'notApplied' | 'undecided' | null }
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly detail: string; readonly definite: boolean };

/** Whether a node's response settled the call. Otherwise, the client determined the result itself. */
export function isOfNode(settlement: Settlement): boolean {
  return settlement.kind === 'answer' || (settlement.kind === 'failed' && !ofClient.has(settlement.code));
}

/** Nothing more is to be learned of it. */
export function isDecided(settlement: Settlement): boolean {
  switch (settlement.kind) {
    case 'answer':
      return !('outcome' in settlement.answer) || settlement.answer.outcome !== 'undecided';
    case 'expired':
      return settlement.outcome !== 'undecided';
    case 'failed':
      return settlement.definite;
  }
}

const sendBlocking: CallAction = { kind: 'send', timeoutMs: null, retry: false };
const idle: CallAction = { kind: 'wait', untilMs: Number.POSITIVE_INFINITY };

/** Whose time a renewed session is born in: what the last welcome said, another of the same node, one of another node. */
export type Greeting = 'last' | 'again' | 'elsewhere';

/**
 * A renewed session that is refused as well was born too early: the node did not know the region's time when it said
 * welcome. It does now, by the entry that refused the write; and if its time is wrong, another one's may not be.
 */
const greetings: readonly Greeting[] = ['last', 'again', 'elsewhere'];

/** Results of the state machine, which remembers them, and what no node of any configuration takes. */
const ofEveryAttempt: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'LEASE_NOT_FOUND',
  'LEASE_EXISTS',
  'WRONG_TYPE',
  'CROSS_PARTITION',
  'KEY_EMPTY',
  'KEY_NOT_UTF8',
]);

/** Errors of getting a request in: they speak of one attempt and may pass. All others end the call. */
const aboutAttemptOnly: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OVERLOADED',
  'RATE_LIMITED',
  'PENDING_FULL',
  'STORAGE_FULL',
  'NO_LEADER',
  'STOPPING',
  'SESSION_EXPIRED',
  'SEQUENCE_ANSWERED',
]);
const ofClient: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['ABORTED', 'CLOSED', 'CONNECTION_LOST']);

const retryDelays = { minMs: 20, maxMs: 1_000, jitter: 1 };

/** The delay before a call, a watch or a dial is retried. */
export function retryDelayMs(failures: number, random: Random): number {
  return Math.ceil(backoffMs(failures, retryDelays, random));
}
