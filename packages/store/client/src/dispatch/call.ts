import { assert, backoffMs, type Random } from '@skerry/base';
import { isAdmitRefusal } from '@skerry/delivery-records';
import { errorEntry, type Answer, type ErrorCode, type ErrorDetails } from '@skerry/protocol';
import type { RetryBudget } from './retry-budget.ts';

/**
 * The state machine of one call: an event and the time go in, and an action comes out, which `dispatcher.ts` performs.
 *
 * A call reports a definite outcome only if it is known (I8). `mayBeApplied` is set as soon as an attempt of a write has left the
 * client without a response. From then on, only a node's response to a retry of this write makes the outcome definite again.
 */
export class Call {
  #options: CallOptions;
  readonly #deadlineMs: number;
  #phase: 'waiting' | 'inFlight' | 'settled' = 'waiting';
  /** The earliest time for the next attempt. */
  #notBeforeMs = 0;
  #refusals = 0;
  #renewals = 0;
  #mayBeApplied = false;
  #wasSent = false;
  /** An earlier attempt of an administrative change got no result, and no later response says what became of it. */
  #mayHaveChanged = false;
  /** The connection of the last attempt has fallen silent. */
  #isSilenced = false;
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

  /** True if an attempt of this write before the latest one may have been applied. */
  get isRetry(): boolean {
    return this.#mayBeApplied;
  }

  /**
   * Called when a connection is available. If the action is `send`, the caller must send the attempt in the same
   * event-loop iteration.
   */
  ready(nowMs: number): CallAction {
    if (this.#phase !== 'waiting') return this.tick(nowMs);
    const late = this.tick(nowMs);
    if (late.kind === 'settle' || nowMs < this.#notBeforeMs) return late;
    if (this.#wasOverloaded && this.#options.retryBudget?.take(nowMs) === false) return this.#backOff(nowMs);
    const retry = this.#mayBeApplied;
    this.#wasOverloaded = false;
    this.#phase = 'inFlight';
    this.#wasSent = true;
    this.#isSilenced = false;
    // After the deadline, an attempt is sent only to learn the outcome of an earlier one. Its timeout is 0, so the node
    // fences the write immediately.
    const timeoutMs = this.#options.timeoutMs === null ? null : Math.max(0, Math.ceil(this.#deadlineMs - nowMs));
    return timeoutMs === null && !retry ? sendBlocking : { kind: 'send', timeoutMs, retry };
  }

  answered(answer: Answer, nowMs: number): CallAction {
    if (this.#phase !== 'inFlight') return this.tick(nowMs);
    if (answer.kind !== 'error') return this.#settle({ kind: 'answer', answer });
    this.#phase = 'waiting';
    if (answer.code === 'STOPPING') this.#mayHaveChanged = this.#options.isChange === true;
    if (this.#options.write && (answer.ticket !== undefined || answer.code === 'STOPPING')) this.#mayBeApplied = true;
    // A node reports such a refusal without a ticket only once it knows that no earlier attempt can be applied.
    else if (isAdmitRefusal(answer.code)) this.#mayBeApplied = false;
    if (answer.code === 'SESSION_EXPIRED' && !this.#mayBeApplied) {
      const greeting = greetings[this.#renewals++];
      if (greeting !== undefined) return { kind: 'renew', greeting };
      return this.#fail(answer.code, `the session was renewed ${greetings.length} times`);
    }
    if (!aboutAttemptOnly.has(answer.code)) return this.#fail(answer.code, answer.detail, answer.details);
    // The region no longer remembers this write, so no retry can learn its outcome.
    if (answer.code === 'SESSION_EXPIRED' || answer.code === 'SEQUENCE_ANSWERED') {
      return this.#settle({ kind: 'expired', outcome: this.#options.write ? 'undecided' : null });
    }
    if (!this.#options.repeatable || !(this.#mayBeApplied || this.#retriesByItself(answer.code)))
      return this.#fail(answer.code, answer.detail, answer.details);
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

  /**
   * Called when this node refused the attempt but another connection may accept it. The call continues as if the
   * attempt had not been sent.
   */
  turnedAway(nowMs: number): CallAction {
    if (this.#phase === 'inFlight') this.#phase = 'waiting';
    return this.tick(nowMs);
  }

  hasTimeLeft(nowMs: number): boolean {
    return nowMs < this.#deadlineMs;
  }

  /** No attempt so far can take effect, and the write starts again as a global one, with a new ID. */
  restartGlobally(): void {
    this.#options = { ...this.#options, isGlobal: true };
    this.#phase = 'waiting';
    this.#mayBeApplied = false;
  }

  /** A region cannot serve this call. With a ticket, it may have logged the write before. */
  postponed({ ticket }: { readonly ticket?: string }, nowMs: number, backsOff: boolean): CallAction {
    this.#phase = 'waiting';
    this.#mayBeApplied ||= this.#options.write && ticket !== undefined;
    return backsOff ? this.#backOff(nowMs) : this.tick(nowMs);
  }

  /** The connection ended, and the attempt may or may not have arrived. */
  lost(nowMs: number): CallAction {
    if (this.#phase !== 'inFlight') return this.tick(nowMs);
    this.#phase = 'waiting';
    if (this.#options.write) this.#mayBeApplied = true;
    this.#mayHaveChanged = this.#options.isChange === true;
    if (!this.#options.repeatable) return this.#fail('CONNECTION_LOST', 'the outcome is unknown');
    return this.tick(nowMs);
  }

  /** The connection has fallen silent. The attempt stays open, but the call ends when it would after {@link lost}. */
  silenced(nowMs: number): CallAction {
    this.#isSilenced = true;
    return this.#options.repeatable ? this.tick(nowMs) : this.lost(nowMs);
  }

  /**
   * Called when the client gives up on the call's region. A write that this region may have applied ends as
   * `undecided`, because it must not be retried in another region (docs/client.md). A global write, and any other call, may move.
   */
  regionLost(nowMs: number): CallAction {
    const action = this.lost(nowMs);
    if (this.#phase !== 'waiting' || !this.#mayBeApplied || this.#options.isGlobal === true) return action;
    return this.#settle({ kind: 'expired', outcome: 'undecided' });
  }

  tick(nowMs: number): CallAction {
    if (this.#phase === 'settled') return idle;
    const unknown = this.mayBeApplied;
    // The grace period applies only if a response is outstanding. A call that was never sent, or was always refused,
    // ends at its deadline.
    const pending = unknown || (this.#phase === 'inFlight' && !this.#isSilenced);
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
    if (this.#options.isChange === true && (this.#mayHaveChanged || this.#phase === 'inFlight'))
      return this.#settle({ kind: 'failed', code, detail: 'the change may still take effect', definite: false });
    return this.#fail(code, this.mayBeApplied ? 'the write may have been applied' : 'nothing was applied');
  }

  /** Fails the call, because the attempt that `ready` requested cannot be sent. */
  refuse(code: ErrorCode, detail: string, details?: ErrorDetails): CallAction {
    const definite = !this.#mayBeApplied && !this.#mayHaveChanged;
    return this.#settle({ kind: 'failed', code, detail, definite, ...(details && { details }) });
  }

  #backOff(nowMs: number): CallAction {
    this.#notBeforeMs = nowMs + retryDelayMs(this.#refusals++, this.#options.random);
    return this.tick(nowMs);
  }

  #retriesByItself(code: ErrorCode): boolean {
    if (code === 'NO_LEADER' || code === 'STOPPING') return true;
    return (
      (code === 'OVERLOADED' || code === 'RATE_LIMITED') &&
      (this.#options.outlastsOverload ?? this.#options.timeoutMs === null)
    );
  }

  #fail(code: ErrorCode, detail: string, details?: ErrorDetails): CallAction {
    const isKnown = ofClient.has(code)
      ? !this.mayBeApplied && (this.#options.repeatable || !this.#wasSent)
      : errorEntry(code).definite && (!this.mayBeApplied || ofEveryAttempt.has(code));
    const definite = isKnown && !this.#mayHaveChanged;
    return this.#settle({ kind: 'failed', code, detail, definite, ...(details && { details }) });
  }

  #settle(settlement: Settlement): CallAction {
    this.#phase = 'settled';
    return { kind: 'settle', settlement };
  }
}

export interface CallOptions {
  /** True if the call is a write, which has a write ID and an outcome. */
  readonly write: boolean;
  /** True if the call is an administrative change, which has no write ID. Default false. */
  readonly isChange?: boolean;
  /** True if every region recognizes a retry of the write. Default false. */
  readonly isGlobal?: boolean | undefined;
  /** True if the call may be sent again when its response is missing. */
  readonly repeatable: boolean;
  /** The timeout, or null for a blocking call. */
  readonly timeoutMs: number | null;
  /** True if the call is repeated after `OVERLOADED` and `RATE_LIMITED`. The default is true if it has no timeout. */
  readonly outlastsOverload?: boolean;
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
  /** Get a new session and write ID, based on the handshake that `greeting` selects, and then call `ready` again. */
  | { readonly kind: 'renew'; readonly greeting: Greeting }
  /** Wait for the next event, and call `tick` by `untilMs`. */
  | { readonly kind: 'wait'; readonly untilMs: number }
  | { readonly kind: 'settle'; readonly settlement: Settlement };

export type Settlement =
  | { readonly kind: 'answer'; readonly answer: Exclude<Answer, { readonly kind: 'error' }> }
  /** The call timed out. `outcome` is null if the call is not a write. */
  | { readonly kind: 'expired'; readonly outcome: 'notApplied' | 'undecided' | null }
  | {
      readonly kind: 'failed';
      readonly code: ErrorCode;
      readonly detail: string;
      readonly details?: ErrorDetails;
      readonly definite: boolean;
    };

/** Whether a node's response settled the call. Otherwise, the client determined the result itself. */
export function isOfNode(settlement: Settlement): boolean {
  return settlement.kind === 'answer' || (settlement.kind === 'failed' && !ofClient.has(settlement.code));
}

/** True if the result is definite, so that the call needs no ticket. */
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

/**
 * Selects the handshake that supplies the start time of a renewed session: the last one, a new one with the same node,
 * or a new one with another node.
 */
export type Greeting = 'last' | 'again' | 'elsewhere';

/**
 * The order of the attempts to renew a session. If the region refuses a renewed session too, its start time was too
 * early, because the node did not know the region's time during the handshake. The node has since learned the time from
 * the log entry that refused the write, so a second handshake may help. If its time is still wrong, another node's may
 * be right.
 */
const greetings: readonly Greeting[] = ['last', 'again', 'elsewhere'];

/**
 * Errors that every attempt of a write gets, so that they are definite even after a lost response. Either the state
 * machine stores the result for retries, or no node accepts the request under any settings.
 */
const ofEveryAttempt: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'LEASE_NOT_FOUND',
  'LEASE_EXISTS',
  'WRONG_TYPE',
  'SCOPE_REQUIRED',
  'DEADLINE_PASSED',
  'CROSS_PARTITION',
  'KEY_EMPTY',
  'KEY_NOT_UTF8',
]);

/**
 * Errors that concern only the admission of one attempt, so that a retry may succeed. All other errors end the call.
 */
const aboutAttemptOnly: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OVERLOADED',
  'RATE_LIMITED',
  'PENDING_FULL',
  'STORAGE_FULL',
  'NO_LEADER',
  'NOT_SYNCHRONIZED',
  'STOPPING',
  'SESSION_EXPIRED',
  'SEQUENCE_ANSWERED',
]);

export function isAboutAttempt(code: ErrorCode): boolean {
  return aboutAttemptOnly.has(code);
}

const ofClient: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['ABORTED', 'CLOSED', 'CONNECTION_LOST']);

const retryDelays = { minMs: 20, maxMs: 1_000, jitter: 1 };

/** The delay before a call, a watch or a dial is retried. */
export function retryDelayMs(failures: number, random: Random): number {
  return Math.ceil(backoffMs(failures, retryDelays, random));
}
