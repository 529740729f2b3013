import type { Client } from '@skerry/client';
import { coverText } from '@skerry/delivery';
import { isInForce, RuleMatcher, type ChangeRule } from '@skerry/delivery-records';
import type { ApplyOptions } from '../types/apply-record.ts';
import { visible } from '../../shared/output/format.ts';
import { RuleRefusal } from '../../shared/invocation/direct-write.ts';

/** Refuses a restore that a protection or a freeze would stop halfway. `changedKeys` yields the keys that it would write or delete. */
export async function requireUncovered(
  db: Client,
  changedKeys: () => AsyncIterable<string>,
  call: ApplyOptions,
): Promise<void> {
  if (call.bypass !== undefined) return;
  const rules = (await readRules(db, call)).filter((rule) => isInForce(rule, Date.now()));
  if (rules.length === 0) return;
  const matcher = new RuleMatcher(rules);
  for await (const key of changedKeys()) {
    const [rule] = matcher.covering(key);
    if (rule === undefined) continue;
    throw new RuleRefusal(rule.kind === 'freeze' ? 'FROZEN' : 'PROTECTED', {
      rule: rule.name,
      detail: `${visible(coverText({ rule, keys: [key] }))}. Nothing was changed. Select other keys with --prefix, or pass --bypass REASON`,
    });
  }
}

export function readRules(db: Client, { blocking, timeoutMs, signal }: ApplyOptions): Promise<ChangeRule[]> {
  return db.changeRules({ blocking, signal, ...(timeoutMs !== undefined && { timeoutMs }) });
}
