import { durationText } from '@skerry/base';
import { changeRuleNouns } from './change-rules.ts';
import { exceptionsOf, safeguardsIn, type Safeguard, type SchemaSafeguard } from './safeguards.ts';

/* Describes safeguards. Their names, patterns and messages are untrusted text, and are not escaped. */

/** For example `2027-01-04T00:00:00Z`. */
export function utcText(timeMs: number): string {
  // oxlint-disable-next-line no-restricted-globals -- this formats a given time, and reads no clock
  return new Date(timeMs).toISOString().replace('.000Z', 'Z');
}

/** For example `the freeze launch`. */
export function nameText({ kind, name }: Pick<Safeguard, 'kind' | 'name'>): string {
  return `the ${kind === 'schema' ? kind : changeRuleNouns[kind]} ${name}`;
}

/** For example `the freeze launch on prod/**`. A caller that may see none of its patterns gets an empty list of them. */
export function scopeText(safeguard: Safeguard): string {
  const { kind, keys } = safeguard;
  if (kind === 'schema' && safeguard.prefix !== undefined) return nameText(safeguard);
  const except = exceptionsOf(safeguard);
  const scope = (keys.join(', ') || 'other keys') + (except.length === 0 ? '' : ` except ${except.join(', ')}`);
  return `${nameText(safeguard)} on ${scope}`;
}

/** Says what a safeguard covers and does. */
export function safeguardText(safeguard: Safeguard): string {
  const message = safeguard.kind === 'schema' ? null : safeguard.message;
  return `${scopeText(safeguard)}: ${effectText(safeguard)}${message === null ? '' : ` (${message})`}`;
}

/** Describes the value of a safeguard's system key, as the conflict ledger has it. */
export function safeguardValueText(key: string, value: Uint8Array): string {
  return safeguardsIn(key, value).map(safeguardText).join('; ') || 'a rule on other keys';
}

/** Why a safeguard that lost a merge is not restored like a value. */
export const safeguardRestoreAdvice =
  'set the rule again with skerry freeze, protect, schema or apply, which show what that replaces';

function effectText(rule: Safeguard): string {
  if (rule.kind === 'schema') return checksText(rule);
  if (rule.kind === 'global') return 'changes need a global call';
  if (rule.kind === 'freeze')
    return `no changes ${rule.fromMs === null ? '' : `from ${utcText(rule.fromMs)} `}until ${utcText(rule.untilMs)}`;
  const { minRolloutMs, stages, minBakeMs } = rule;
  const lasting = minRolloutMs === 0 ? '' : ` of at least ${durationText(minRolloutMs)}`;
  const fixed = [
    ...(stages === undefined ? [] : [`begins with the stages ${stages.join(',')}`]),
    ...(minBakeMs === undefined ? [] : [`bakes for at least ${durationText(minBakeMs)}`]),
  ];
  return `changes need a rollout${lasting}${fixed.length === 0 ? '' : ` that ${fixed.join(' and ')}`}`;
}

function checksText({ digest, format, secret }: SchemaSafeguard): string {
  const checks = digest === null ? 'checks the syntax' : 'checks a JSON Schema';
  return `${checks}${format === null ? '' : ` in the format ${format}`}${secret ? ', and hides the values' : ''}`;
}

/** Names the regions that lack a change of a rule, a schema or access. `unconfirmed` is null if the regions are unknown. */
export function unconfirmedWarnings(unconfirmed: readonly string[] | null): string[] {
  if (unconfirmed?.length === 0) return [];
  const others = unconfirmed === null ? 'any other region' : unconfirmed.join(', ');
  return [
    `not confirmed by ${others}. A region keeps its earlier rules until the change reaches it; see skerry region ls`,
  ];
}
