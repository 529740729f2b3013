import type { Answer, ClientRequest } from '@skerry/replica';
import {
  asPendingCheck,
  checkAccess,
  type AccessResult,
  type PendingAccessCheck,
  type RequestAccess,
  type Sender,
} from '../access/guard.ts';
import { HeldWrites } from '../access/held-writes.ts';
import { anyone } from '../callers/table.ts';
import type { RuleStage } from '../delivery/checks/change-rules/rule-stage.ts';
import { firstPartitionOf } from './admission-stage.ts';
import { askFor, type OpenRequest, type RequestTable } from './open-request.ts';
import type { ValidationStage } from './validation-stage.ts';

export interface AuthorizationOptions {
  readonly access: RequestAccess;
  /** Null if the node checks no schemas. */
  readonly validation: ValidationStage | null;
  /** Null if the node enforces no protections or freezes. */
  readonly rules: RuleStage | null;
  readonly partitionCount: number;
  readonly nowMs: () => number;
  readonly localLeaseKeys: Sender['localLeaseKeys'];
  /** Receives the final verdict: a request for the core, or a response. */
  readonly dispatch: (open: OpenRequest, verdict: AccessResult) => void;
}

type Verdict = PendingAccessCheck | AccessResult;
type Authorized = Extract<AccessResult, { readonly request: ClientRequest }>;

/**
 * Authorizes an admitted request. Most requests pass synchronously. The others wait for schema validation first, and
 * then for the reads that their authorization needs, such as a lookup of a lease's keys. Protections and freezes come last.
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
    const { access, validation, rules, dispatch, localLeaseKeys } = this.#options;
    const request = minusWaitTime(open.request, nowMs - open.arrivedMs, open.timeoutMs);
    if (caller === null) return dispatch(open, { request, responseFilter: null });
    if (rules?.freshness.isStarting === true && request.id !== undefined) return this.#afterStartup(open, rules);
    const verdict = checkAccess(request, { caller, isNative: isConnection, localLeaseKeys }, access);
    if ('answer' in verdict)
      dispatch(open, { answer: rules?.namingRule(verdict.answer, request, caller) ?? verdict.answer });
    else if (validation?.appliesTo(open, request) === true)
      validation.validate(open, request, this.#afterValidation(open, verdict, nowMs));
    else if ('queries' in verdict || awaitingAuthorization?.blocks(request) === true || this.#meetsRules(open, nowMs))
      this.#hold(open, verdict, nowMs);
    else dispatch(open, verdict);
  }

  #afterStartup(open: OpenRequest, { freshness }: RuleStage): void {
    freshness.afterStartup(() => {
      if (this.#table.get(open.handle) !== undefined) this.authorize(open, this.#options.nowMs());
    });
  }

  /** A closure in `authorize` itself would make V8 allocate its scope for every request. */
  #afterValidation(open: OpenRequest, verdict: Verdict, sinceMs: number): (answer: Answer | null) => void {
    return (answer) => this.#hold(open, answer === null ? verdict : { answer }, sinceMs);
  }

  /**
   * Holds a request until its queries have responses, the protections and freezes are checked, and earlier writes of its keys have been
   * passed on. The timeout in `verdict` counts from `sinceMs`.
   */
  #hold(open: OpenRequest, verdict: Verdict, sinceMs: number): void {
    const { nowMs, dispatch } = this.#options;
    const { queries, conclude } = asPendingCheck(verdict);
    const awaitingAuthorization = (open.source.awaitingAuthorization ??= new HeldWrites({ needsQuorum: true }));
    awaitingAuthorization.hold(open.handle, open.request);
    const answers: Answer[] = [];
    let missing = queries.length;
    const send = (final: AccessResult): void => {
      const waitedMs = nowMs() - sinceMs;
      dispatch(open, 'request' in final ? { ...final, request: minusWaitTime(final.request, waitedMs) } : final);
    };
    const release = (final: AccessResult): void => awaitingAuthorization.release(open.handle, () => send(final));
    // The check runs when no earlier write is ahead, so that a write cannot wait unchecked while a new rule arrives.
    const proceed = (): void =>
      awaitingAuthorization.whenFirst(open.handle, () => {
        const authorized = conclude(answers);
        // The check has audited its refusal, so the result needs no second entry.
        if ('answer' in authorized && authorized.answer.kind === 'error' && authorized.answer.code === 'FORBIDDEN')
          open.isAudited = false;
        if ('answer' in authorized || !this.#meetsRules(open, nowMs())) return () => send(authorized);
        void this.#checkRules(open, authorized, sinceMs).then(release);
        return null;
      });
    open.authorizationQueries = queries.map((query, at) => {
      const onAnswer = (_tag: number, answer: Answer): void => {
        answers[at] = answer;
        if (--missing === 0) proceed();
      };
      return this.#table.open({ onAnswer }, query, null);
    });
    if (queries.length === 0) proceed();
  }

  #meetsRules({ request, source }: OpenRequest, nowMs: number): boolean {
    const { rules } = this.#options;
    return rules?.appliesTo(request, source.caller ?? anyone, nowMs) === true;
  }

  async #checkRules(open: OpenRequest, authorized: Authorized, sinceMs: number): Promise<AccessResult> {
    const { rules, access, nowMs, partitionCount } = this.#options;
    const { request } = authorized;
    const caller = open.source.caller ?? anyone;
    const verdict = await rules?.check(open.request, {
      caller,
      partition: firstPartitionOf(request, partitionCount),
      leftMs: () => minusWaitTime(request, nowMs() - sinceMs).timeoutMs,
      ask: (query) => askFor(open, query, this.#table),
    });
    if (verdict == null) return authorized;
    if (verdict.kind === 'error') {
      access.audit?.recordDecision(caller.name, open.request, verdict.detail);
      open.isAudited = false;
      return { answer: verdict };
    }
    const operation = { ...request.operation, compares: verdict.compares };
    return { ...authorized, request: { ...request, operation } };
  }
}

/** The time that a request has waited counts against its timeout. */
function minusWaitTime(request: ClientRequest, waitedMs: number, timeoutMs = request.timeoutMs): ClientRequest {
  if (timeoutMs === null || waitedMs < 1) return request;
  return { ...request, timeoutMs: Math.max(0, Math.ceil(timeoutMs - waitedMs)) };
}
