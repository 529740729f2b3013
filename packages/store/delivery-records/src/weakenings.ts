import { durationText } from '@skerry/base';
import { isEncryptionFormat } from '@skerry/api';
import { isInForce, type Freeze, type Protection } from './change-rules.ts';
import { fixedStagesOf } from './fixed-stages.ts';
import { someKeyMatches } from './pattern-sets.ts';
import { patternWarnings } from './pattern-warnings.ts';
import { nameText, scopeText, utcText } from './safeguard-text.ts';
import {
  exceptionsOf,
  schemaSafeguard,
  type Safeguard,
  type SafeguardChange,
  type SchemaSafeguard,
} from './safeguards.ts';
import { stageText } from './stages.ts';

/* No safeguard weakens silently: the CLI, the HTTP API and the list of changes report these sentences. They are not escaped. */

/** The warnings of a write that sets or deletes a safeguard at `nowMs`. */
export function safeguardWarnings(change: SafeguardChange, nowMs: number): string[] {
  const { after } = change;
  const warnings = weakeningsOf(change, nowMs);
  if (after === null) return warnings;
  if (after.kind === 'freeze' && after.untilMs <= nowMs)
    warnings.push(`the freeze ${after.name} has no effect, because its end ${utcText(after.untilMs)} is in the past`);
  return [...warnings, ...patternWarnings(after.keys), ...patternWarnings(exceptionsOf(after))];
}

/** Says why a write may not replace a rule without `option`, or returns null. A write replaces the whole rule, so an omission can weaken it. */
export function weakeningProblem(change: SafeguardChange, nowMs: number, option: string): string | null {
  const weakenings = weakeningsOf(change, nowMs);
  if (weakenings.length === 0) return null;
  return `${weakenings.join('; ')}. Nothing was changed. Repeat the settings that should stay, or pass ${option}`;
}

const schemaKeyword =
  /(?:\$ref|\b(?:type|enum|const|required|items|contains|pattern|not|if|\w+Of|(?:min|max|exclusive|dependen|unique|prefix)(?:imum|cies|[A-Zt]\w+)|\w*[pP]ropert\w+))["']?\s*:/;

/** True of a text that has members, but none that restricts a value. It is probably a configuration file. */
export function lacksSchemaKeywords(text: string): boolean {
  return text.includes(':') && !schemaKeyword.test(text);
}

type OperatorSchema = Parameters<typeof schemaSafeguard>[0];

/** The warnings of a write that sets or deletes an operator's schema. */
export function schemaWarnings(before: OperatorSchema | null, after: OperatorSchema | null): string[] {
  const warnings = safeguardWarnings(
    { before: before && schemaSafeguard(before), after: after && schemaSafeguard(after) },
    0,
  );
  if (lacksSchemaKeywords(after?.schema ?? ''))
    warnings.push(
      'the file has no JSON Schema keyword, so it accepts every value; check that the shell did not expand --keys',
    );
  return warnings;
}

/** Says what a change at `nowMs` ends or narrows. The list is empty if the new safeguard refuses all that the old one would. */
export function weakeningsOf({ before, after }: SafeguardChange, nowMs: number): string[] {
  if (before === null || (before.kind === 'freeze' && before.untilMs <= nowMs)) return [];
  if (after === null) return [endText(before, nowMs)];
  return [...settingWeakenings(before, after, nowMs), ...scopeWeakenings(before, after)];
}

function endText(safeguard: Safeguard, nowMs: number): string {
  const scope = scopeText(safeguard);
  if (safeguard.kind !== 'freeze') return `this ends ${scope}`;
  const until = utcText(safeguard.untilMs);
  return isInForce(safeguard, nowMs)
    ? `this ends ${scope}, which was in force until ${until}`
    : `this cancels ${scope}, which was scheduled from ${utcText(safeguard.fromMs ?? 0)} until ${until}`;
}

function scopeWeakenings(before: Safeguard, after: Safeguard): string[] {
  const outside = exceptionsOf(before);
  const dropped = before.keys
    .filter((pattern) => someKeyMatches({ inside: [[pattern]], outside: [...outside, ...after.keys] }))
    .map((pattern) => {
      const isPartly = someKeyMatches({ inside: [[pattern], after.keys], outside });
      return `no longer covers ${isPartly ? 'all of ' : ''}'${pattern}'`;
    });
  const excepted = exceptionsOf(after)
    .filter((pattern) => someKeyMatches({ inside: [[pattern], before.keys], outside }))
    .map((pattern) => `now leaves out '${pattern}'`);
  const losses = [...dropped, ...excepted];
  return losses.length === 0 ? [] : [`this narrows ${nameText(before)}, which ${losses.join(', and ')}`];
}

function settingWeakenings(before: Safeguard, after: Safeguard, nowMs: number): string[] {
  if (before.kind === 'freeze' && after.kind === 'freeze') return freezeWeakenings(before, after, nowMs);
  const sentence = (verb: string, losses: readonly string[]): string[] =>
    losses.length === 0 ? [] : [`this ${verb} ${nameText(before)}: ${losses.join(', and ')}`];
  if (before.kind === 'protection' && after.kind === 'protection')
    return sentence('weakens', protectionLosses(before, after));
  return before.kind === 'schema' && after.kind === 'schema' ? sentence('replaces', schemaLosses(before, after)) : [];
}

function freezeWeakenings(before: Freeze, after: Freeze, nowMs: number): string[] {
  const [startMs, newStartMs] = [Math.max(before.fromMs ?? 0, nowMs), after.fromMs ?? 0];
  const isLater = newStartMs > startMs;
  if (after.untilMs <= startMs || newStartMs >= before.untilMs || (isLater && isInForce(before, nowMs)))
    return [`${endText(before, nowMs)}; a second freeze needs a name of its own`];
  const losses = [
    ...(isLater ? [`begins at ${utcText(newStartMs)} instead of ${utcText(startMs)}`] : []),
    ...(after.untilMs < before.untilMs
      ? [`ends at ${utcText(after.untilMs)} instead of ${utcText(before.untilMs)}`]
      : []),
  ];
  return losses.length === 0 ? [] : [`this shortens the freeze ${before.name}, which now ${losses.join(', and ')}`];
}

function protectionLosses(before: Protection, after: Protection): string[] {
  const lowered = (what: string, fromMs = 0, toMs = 0): string[] =>
    toMs < fromMs ? [`the minimum ${what} time drops from ${durationText(fromMs)} to ${durationText(toMs)}`] : [];
  const [stages, newStages] = [fixedStagesOf(before).map(stageText), fixedStagesOf(after).map(stageText)];
  const keepsStages = stages.every((stage, at) => stage === newStages[at]);
  return [
    ...lowered('rollout', before.minRolloutMs, after.minRolloutMs),
    ...(keepsStages ? [] : [`a rollout no longer has to begin with the stages ${stages.join(',')}`]),
    ...lowered('bake', before.minBakeMs, after.minBakeMs),
  ];
}

function schemaLosses(before: SchemaSafeguard, after: SchemaSafeguard): string[] {
  const isHidden = ({ secret, format }: SchemaSafeguard): boolean => secret || isEncryptionFormat(format);
  const formatOf = ({ format }: SchemaSafeguard): string => format ?? "that of the key's extension";
  const losses: string[] = [];
  // Whether one JSON Schema accepts more than another cannot be decided in general.
  if (before.digest !== null && before.digest !== after.digest)
    losses.push(
      after.digest === null
        ? 'it no longer checks a JSON Schema'
        : 'its new JSON Schema may accept values that the earlier one refused',
    );
  if (before.format !== after.format && before.format !== 'text')
    losses.push(
      isEncryptionFormat(before.format) && !isEncryptionFormat(after.format)
        ? 'the values no longer have to be encrypted'
        : `the format is ${formatOf(after)} instead of ${formatOf(before)}`,
    );
  if (isHidden(before) && !isHidden(after)) losses.push('the values are no longer hidden as secrets');
  return losses;
}
