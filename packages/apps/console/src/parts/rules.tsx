import type { Client } from '@skerry/client';
import { hasEnded, isInForce, RuleMatcher, type ChangeRule } from '@skerry/delivery-records';
import { durationText } from '@skerry/diagnosis';
import { prefixInterval } from '@skerry/protocol';
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { timeText } from '../model/text.ts';
import { type Asked, useAsked } from './asked.ts';
import { Shown } from './shown.tsx';
import { State } from './state.tsx';

const everyMs = 5_000;

/** Follows the protections, and the freezes that have not ended. The result changes only when they do, or when a freeze begins. */
export function useRules(database: () => Promise<Client>): Asked<RuleMatcher> {
  const asked = useAsked(
    async () => {
      // A local read also works without a quorum.
      const rules = await (await database()).changeRules({ consistent: false, blocking: false, timeoutMs: 5_000 });
      return rules.filter((rule) => !hasEnded(rule, Date.now()));
    },
    [],
    { everyMs },
  );
  const inForce = asked.state === 'here' && asked.value.map((rule) => isInForce(rule, Date.now()));
  return useMemo(
    () =>
      asked.state === 'here' ? { state: 'here', value: new RuleMatcher(asked.value) } : { ...asked, last: undefined },
    [JSON.stringify([asked, inForce])],
  );
}

interface NoticesProps {
  readonly database: () => Promise<Client>;
  readonly name: string;
  readonly isPrefix: boolean;
}

/** Describes the rules that cover a key, or that may cover keys under a prefix. */
export function RuleNotices({ database, name, isPrefix }: NoticesProps): JSX.Element | null {
  const asked = useRules(database);
  if (asked.state === 'failed') return <p class="hint">The protections and freezes are unknown: {asked.why}.</p>;
  if (asked.state === 'waiting' || name === '') return null;
  const rules = isPrefix ? asked.value.overlapping(prefixInterval(name)) : asked.value.covering(name);
  if (rules.length === 0) return null;
  return (
    <ul class="rules" aria-label="Protections and freezes">
      {rules.map((rule) => (
        <li key={`${rule.kind} ${rule.name}`}>
          <RuleBadge state={stateOf(rule)} /> <Shown text={ruleText(rule)} />{' '}
          {rule.message !== null && (
            <q>
              <Shown text={rule.message} />
            </q>
          )}
        </li>
      ))}
    </ul>
  );
}

/** One badge for each kind of rule that may cover keys under the prefix. */
export function RuleBadges({ rules, prefix }: { readonly rules: RuleMatcher; readonly prefix: string }): JSX.Element {
  const states = new Set(rules.overlapping(prefixInterval(prefix)).map(stateOf));
  return <>{[...states].flatMap((state) => [' ', <RuleBadge key={state} state={state} />])}</>;
}

type RuleState = 'protected' | 'global calls only' | 'frozen' | 'freeze planned';

function stateOf(rule: ChangeRule): RuleState {
  if (rule.kind === 'protection') return 'protected';
  if (rule.kind === 'global') return 'global calls only';
  return isInForce(rule, Date.now()) ? 'frozen' : 'freeze planned';
}

function RuleBadge({ state }: { readonly state: RuleState }): JSX.Element {
  return <State tone={state === 'frozen' ? 'soon' : 'quiet'}>{state}</State>;
}

function ruleText(rule: ChangeRule): string {
  const scope = rule.keys.join(', ') + (rule.except.length === 0 ? '' : ` except ${rule.except.join(', ')}`);
  if (rule.kind === 'protection') {
    const length = rule.minRolloutMs === 0 ? '' : ` of at least ${durationText(rule.minRolloutMs / 1_000)}`;
    const fixed = [
      ...(rule.stages === undefined ? [] : [`begin with the stages ${rule.stages.join(', ')}`]),
      ...(rule.minBakeMs === undefined ? [] : [`bake for at least ${durationText(rule.minBakeMs / 1_000)}`]),
    ];
    const staging = fixed.length === 0 ? '' : ` It must ${fixed.join(' and ')}.`;
    return `The protection ${rule.name} lets only a rollout${length} change ${scope}.${staging}`;
  }
  if (rule.kind === 'global') return `The global protection ${rule.name} lets only a global call change ${scope}.`;
  const start = rule.fromMs === null ? '' : ` from ${timeText(rule.fromMs)}`;
  return `The freeze ${rule.name} allows no change of ${scope}${start} until ${timeText(rule.untilMs)}.`;
}
