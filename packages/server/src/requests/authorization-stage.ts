import type { Answer, ClientRequest } from '@skerry/replica';
import {
  asPendingCheck,
  checkAccess,
  type AccessResult,
  type PendingAccessCheck,
  type RequestAccess,
} from '../access/guard.ts';
import { HeldWrites } from '../access/held-writes.ts';
import type { OpenRequest, RequestTable } from './open-request.ts';
import type { ValidationStage } from './validation-stage.ts';

export interface AuthorizationOptions {
  readonly access: RequestAccess;
  /** Null if the node checks no schemas. */
  readonly validation: ValidationStage | null;
  readonly nowMs: () => number;
  /** Receives the final verdict: a request for the replica, or a response. */
  readonly dispatch: (open: OpenRequest, verdict: AccessResult) => void;
}

type Verdict = PendingAccessCheck | AccessResult;

/**
 * Authorizes an admitted request. Most requests pass synchronously. The others wait for schema validation first, and
 * then for the reads that their authorization needs, such as a lookup of a lease's keys.
 */
export class AuthorizationStage {
  readonly #table: RequestTable;
  readonly #options: AuthorizationOptions;

  constructor(table: RequestTable, options: AuthorizationOptions) {
    this.#table = table;
    this.#options = options;
  }

  authorize(open: OpenRequest, nowMs: number): void {
    const { caller, isConnection, awaitingAuthorization } = open.source;
    const { access, validation, dispatch } = this.#options;
    const request = minusWaitTime(open.request, nowMs - open.arrivedMs, open.timeoutMs);
    if (caller === null) return dispatch(open, { request, responseFilter: null });
    const verdict = checkAccess(request, { caller, isNative: isConnection }, access);
    if ('answer' in verdict) dispatch(open, verdict);
    else if (validation?.appliesTo(open, request) === true)
      validation.validate(open, request, this.#afterValidation(open, verdict, nowMs));
    else if ('queries' in verdict || awaitingAuthorization?.blocks(request) === true) this.#hold(open, verdict, nowMs);
    else dispatch(open, verdict);
  }

  /** A closure in `authorize` itself would make V8 allocate its scope for every request. */
  #afterValidation(open: OpenRequest, verdict: Verdict, sinceMs: number): (answer: Answer | null) => void {
    return (answer) => this.#hold(open, answer === null ? verdict : { answer }, sinceMs);
  }

  /**
   * Holds a request until its queries have responses, and earlier writes of its keys have been passed on. The timeout
   * in `verdict` counts from `sinceMs`.
   */
  #hold(open: OpenRequest, verdict: Verdict, sinceMs: number): void {
    const { nowMs, dispatch } = this.#options;
    const { queries, conclude } = asPendingCheck(verdict);
    const awaitingAuthorization = (open.source.awaitingAuthorization ??= new HeldWrites({ needsQuorum: true }));
    awaitingAuthorization.hold(open.handle, open.request);
    const answers: Answer[] = [];
    let missing = queries.length;
    const pass = (): void => {
      const final = conclude(answers);
      const waitedMs = nowMs() - sinceMs;
      dispatch(open, 'request' in final ? { ...final, request: minusWaitTime(final.request, waitedMs) } : final);
    };
    open.authorizationQueries = queries.map((query, at) => {
      const onAnswer = (_tag: number, answer: Answer): void => {
        answers[at] = answer;
        if (--missing === 0) awaitingAuthorization.release(open.handle, pass);
      };
      return this.#table.open({ onAnswer }, query, null);
    });
    if (queries.length === 0) awaitingAuthorization.release(open.handle, pass);
  }
}

/** The time that a request has waited counts against its timeout. */
function minusWaitTime(request: ClientRequest, waitedMs: number, timeoutMs = request.timeoutMs): ClientRequest {
  if (timeoutMs === null || waitedMs < 1) return request;
  return { ...request, timeoutMs: Math.max(0, Math.ceil(timeoutMs - waitedMs)) };
}
