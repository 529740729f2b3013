import type { Plan } from '@skerry/delivery';
import { safeguardText, compareChangeRules, type ChangeRule } from '@skerry/delivery-records';
import { visible } from '../../../shared/output/format.ts';
import { ruleJson } from '../rules/rule-text.ts';
import type { Markup } from '../report/markup.ts';
import { listChapter, type Chapter } from '../report/report.ts';

/** One escaped line for each protection or freeze that covers a change of these plans. */
export function ruleLines(plans: readonly Plan[]): string[] {
  return rulesOf(plans).map((rule) => visible(safeguardText(rule).replace(/^the /, '')));
}

/** Says which commands need a bypass. */
export function ruleAdvice(plans: readonly Plan[], { quote }: Markup): string {
  const kinds = new Set(rulesOf(plans).map(({ kind }) => kind));
  const bypass = quote('--bypass REASON');
  const sentences = {
    freeze: `During a freeze, every change of its keys needs ${bypass}.`,
    global: `Under a global protection, every apply needs ${bypass}.`,
    protection: `For protected keys, ${quote('--no-stages')}, ${quote('--remove')} and an undo need ${bypass}.`,
  };
  return [...kinds].map((kind) => sentences[kind]).join(' ');
}

export function ruleChapter(plans: readonly Plan[], markup: Markup): Chapter {
  const advice = ruleAdvice(plans, markup);
  return listChapter(markup, ruleLines(plans), { heading: 'rules', advice, noun: 'rule', bytesMin: 2_000 });
}

/** `covers` has the changed keys, and `keys` the rule's patterns. */
export function rulesJson({ rules }: Plan): object | undefined {
  return rules && { rules: rules.map(({ rule, keys }) => ({ ...ruleJson(rule), covers: keys })) };
}

function rulesOf(plans: readonly Plan[]): ChangeRule[] {
  const all = plans.flatMap(({ rules = [] }) => rules.map(({ rule }) => [`${rule.kind} ${rule.name}`, rule] as const));
  return [...new Map(all).values()].sort(compareChangeRules);
}
