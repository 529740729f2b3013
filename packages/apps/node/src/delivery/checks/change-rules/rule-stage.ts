import type { RegionId } from '@skerry/base';
import { changeRuleLimits, changeRulesPrefix, isRuleRefusal } from '@skerry/delivery-records';
import type { Answer, ClientRequest, NodeAnswer } from '@skerry/replica';
import { keysNamedBy } from '../../../callers/named-keys.ts';
import { refusalOfWrite, type RetryContext } from '../retry-refusal.ts';
import { ruleWriteOf } from '../record-access/rule-changes.ts';
import type { Caller } from '../../../callers/table.ts';
import { pollUntil } from '../../../runtime/poll.ts';
import { inForceMsMax } from '../schemas/schema-table.ts';
import type { RuleFreshness } from './freshness.ts';
import { directRefusal, isQuorumless, judge, type Verdict } from './judge.ts';
import { ReadFailure, RecordReader } from './record-reader.ts';
import type { ErrorAnswer } from './refusals.ts';
import type { RuleTable } from './rule-table.ts';
import { targetsOf, type Target } from './targets.ts';
import type { NodeRuntime } from '../../../runtime/runtime.ts';

type Operation = ClientRequest['operation'];

export interface RuleContext extends Omit<RetryContext, 'region'> {
  readonly caller: Caller;
  /** The time that remains of the request's timeout, or null if it blocks. */
  readonly leftMs: () => number | null;
}

interface RuleStageOptions {
  readonly region: RegionId;
  readonly runtime: NodeRuntime;
  readonly listLimitMax: () => number;
}

const tooManyRules: ErrorAnswer = {
  kind: 'error',
  code: 'LIMIT_EXCEEDED',
  detail: `a cluster can have at most ${changeRuleLimits.rulesMax} protections and freezes; delete one first, such as a freeze that has ended`,
};

/** The part of the admit stage that enforces protections and freezes (I31). It runs after authorization, which has checked any bypass. */
export class RuleStage {
  readonly freshness: RuleFreshness;
  readonly #table: RuleTable;
  readonly #region: RegionId;
  readonly #runtime: NodeRuntime;
  readonly #listLimitMax: () => number;

  constructor(table: RuleTable, freshness: RuleFreshness, { region, runtime, listLimitMax }: RuleStageOptions) {
    this.#table = table;
    this.freshness = freshness;
    this.#region = region;
    this.#runtime = runtime;
    this.#listLimitMax = listLimitMax;
  }

  /** True if the request must pass {@link check}. `nowMs` is the monotonic time. */
  appliesTo(request: ClientRequest, caller: Caller, nowMs: number): boolean {
    const isCurrent = this.freshness.isCurrent(nowMs);
    if (this.#table.size === 0 && isCurrent) return false;
    const { operation } = request;
    if (this.#exceedsLimit(operation)) return true;
    if ('bypass' in operation) return false;
    const targets = targetsOf(operation, caller);
    if (!isCurrent && targets.length > 0 && !isQuorumless(operation)) return true;
    const table = this.#table.bindingFor(request);
    for (const { interval } of targets) if (table.covering(interval).length > 0) return true;
    return false;
  }

  async check(request: ClientRequest, context: RuleContext): Promise<Verdict> {
    const { operation } = request;
    if (this.#exceedsLimit(operation)) return tooManyRules;
    const targets = targetsOf(operation, context.caller);
    let verdict = await this.#judge(request, targets, context);
    if (verdict?.kind !== 'error' && !isQuorumless(operation) && !this.freshness.isCurrentNow) {
      await this.#catchUp(operation, context);
      verdict = await this.#judge(request, targets, context);
    }
    if (verdict?.kind !== 'error' || !isRuleRefusal(verdict.code)) return verdict;
    return refusalOfWrite({ ...request, timeoutMs: context.leftMs() }, verdict, { ...context, region: this.#region });
  }

  /**
   * A caller that may write only with a bypass should learn of the rule that it would skip, like any writer. Returns the rule's refusal in
   * place of that of the role, and any other response unchanged.
   */
  namingRule(answer: Answer, request: ClientRequest, caller: Caller): Answer {
    const { operation } = request;
    if (answer.kind !== 'error' || answer.details?.action !== 'bypass' || 'bypass' in operation) return answer;
    return directRefusal(targetsOf(operation, caller), this.#table.bindingFor(request)) ?? answer;
  }

  /** Resolves when this node enforces the rule that the operation has changed. Null if it does already. */
  untilInForce(operation: Operation, answer: NodeAnswer): Promise<void> | null {
    const write = ruleWriteOf(operation);
    if (write === null || answer.kind !== 'key' || answer.outcome !== 'applied') return null;
    const isInForce = (): boolean =>
      this.#table.reflects({ key: write.key, value: write.kind === 'set' ? write.value : null });
    return isInForce() ? null : pollUntil(isInForce, inForceMsMax, this.#runtime);
  }

  #exceedsLimit(operation: Operation): boolean {
    if (this.#table.size < changeRuleLimits.rulesMax) return false;
    const write = ruleWriteOf(operation);
    return write?.kind === 'set' && !this.#table.has(write.key);
  }

  async #judge(request: ClientRequest, targets: readonly Target[], context: RuleContext): Promise<Verdict> {
    const { version } = this.#table;
    const reader = new RecordReader(
      (read) => context.ask({ operation: read, timeoutMs: context.leftMs() }),
      this.#listLimitMax(),
    );
    try {
      const verdict = await judge(request.operation, targets, { table: this.#table.bindingFor(request), reader });
      // The node may have learned of another rule during the reads.
      return version === this.#table.version ? verdict : await this.#judge(request, targets, context);
    } catch (error) {
      if (error instanceof ReadFailure) return error.answer;
      throw error;
    }
  }

  /**
   * Waits here, and not in the core, until the write's partition has a quorum. The node then learns of the rules that it has missed
   * before it passes the write on. A write that runs out of time meanwhile gets its timeout from the core.
   */
  async #catchUp(operation: Operation, { ask, leftMs }: RuleContext): Promise<void> {
    // A program runs in a region with one partition, and a listing needs all of them.
    const isOfAll = operation.kind === 'program' || operation.kind === 'list';
    const [key = changeRulesPrefix] = isOfAll ? [] : keysNamedBy(operation);
    const answer = await ask({ operation: { kind: 'get', key, consistent: true }, timeoutMs: leftMs() });
    const hasQuorum = answer.kind === 'error' ? answer.code === 'WRONG_TYPE' : answer.kind === 'key' && !answer.timeout;
    if (hasQuorum) await this.freshness.confirm((leftMs() ?? Number.POSITIVE_INFINITY) / 2);
  }
}
