import { equalBytes } from '@skerry/base';
import { changeRulesIn, isInForce, RuleMatcher, type ChangeRule } from '@skerry/delivery-records';
import { globalCallProblem, type KeyInterval } from '@skerry/protocol';
import type { ClientRequest } from '@skerry/replica';
import type { RuleChange } from '../../../callers/records.ts';

/** The rules that one request must obey. */
export type BindingRules = Pick<RuleTable, 'covering' | 'nowMs'>;

/** The protections and freezes that a node knows. */
export class RuleTable {
  /** Increases with every change. */
  version = 0;
  /** The records, by key. */
  readonly #records = new Map<string, Uint8Array>();
  /** Built at the first use after a change. */
  #matcher: RuleMatcher | null = null;
  readonly #wallMs: () => number;
  readonly #forGlobalCalls: BindingRules = {
    covering: (interval) => this.covering(interval).filter(({ kind }) => kind !== 'global'),
    nowMs: () => this.nowMs(),
  };

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  get size(): number {
    return this.#records.size;
  }

  has(key: string): boolean {
    return this.#records.has(key);
  }

  /** True if this change has reached the table. */
  reflects({ key, value }: RuleChange): boolean {
    const known = this.#records.get(key);
    return value === null ? known === undefined : known !== undefined && equalBytes(known, value);
  }

  /** Applies changes of the records under `changeRulesPrefix`. */
  apply(changes: readonly RuleChange[]): void {
    for (const { key, value } of changes) {
      if (value === null) this.#records.delete(key);
      else this.#records.set(key, value);
      this.#matcher = null;
      this.version++;
    }
  }

  /** The rules in force that cover the key, or could cover a key of the range. */
  covering(interval: KeyInterval): readonly ChangeRule[] {
    const found = this.#built().overlapping(interval);
    return found.length === 0 ? found : this.#inForce(found);
  }

  /** A global call satisfies every global protection, but no other rule. */
  bindingFor({ operation, regions }: ClientRequest): BindingRules {
    return regions === 'global' && globalCallProblem(operation) === null ? this.#forGlobalCalls : this;
  }

  countInForce(kind: ChangeRule['kind']): number {
    return this.#inForce(this.#built().rules).filter((rule) => rule.kind === kind).length;
  }

  /** The time in milliseconds since the Unix epoch, by which freezes begin and end, and rollouts age. */
  nowMs(): number {
    return this.#wallMs();
  }

  #inForce(rules: readonly ChangeRule[]): readonly ChangeRule[] {
    const nowMs = this.nowMs();
    return rules.filter((rule) => isInForce(rule, nowMs));
  }

  #built(): RuleMatcher {
    this.#matcher ??= new RuleMatcher(changeRulesIn(Array.from(this.#records, ([key, value]) => ({ key, value }))));
    return this.#matcher;
  }
}
