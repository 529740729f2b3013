import { childOf } from '../parsing/document.ts';
import type { Keywords, Rules } from './units.ts';

export interface Evaluator {
  rulesOf(unit: number): Rules;
  matches(unit: number, value: unknown): boolean;
  matchesPattern(pattern: string, text: string): boolean;
  /** The properties that a meta-schema describes. */
  propertiesOf(metaSchema: NonNullable<Keywords['metaSchema']>): readonly string[];
}

/**
 * The properties or indices of `value` that violate `unevaluatedProperties` or `unevaluatedItems` of `rules`. Ajv's own bookkeeping goes
 * wrong with `if`, `contains` and properties such as `constructor`.
 */
export function rejectedMembers(evaluator: Evaluator, rules: Keywords, value: object): (string | number)[] {
  const isArray = Array.isArray(value);
  const keyword = isArray ? 'unevaluatedItems' : 'unevaluatedProperties';
  const unit = rules[keyword];
  if (unit === undefined) return [];
  let members: (string | number)[] = isArray ? [...value.keys()] : Object.keys(value);
  // The loop also visits the rules that it adds.
  const applied = new Set<Rules>([rules]);
  for (const each of applied) {
    if (members.length === 0) break;
    if (typeof each === 'boolean') continue;
    if (each[isArray ? 'items' : 'additionalProperties'] !== undefined) return [];
    if (each !== rules && each[keyword] !== undefined) return [];
    members = members.filter((member) =>
      typeof member === 'string'
        ? !evaluatesProperty(evaluator, each, member)
        : member >= (each.prefixItems?.length ?? 0) && !evaluatesItem(evaluator, each, childOf(value, member)),
    );
    for (const nested of appliedInPlace(evaluator, each, value)) applied.add(nested);
  }
  return members.filter((member) => !evaluator.matches(unit, childOf(value, member)));
}

function evaluatesProperty(evaluator: Evaluator, rules: Keywords, name: string): boolean {
  const { properties = {}, patternProperties = {}, metaSchema } = rules;
  return (
    Object.hasOwn(properties, name) ||
    Object.keys(patternProperties).some((pattern) => evaluator.matchesPattern(pattern, name)) ||
    (metaSchema !== undefined && evaluator.propertiesOf(metaSchema).includes(name))
  );
}

function evaluatesItem(evaluator: Evaluator, { contains, containsEvaluates }: Keywords, item: unknown): boolean {
  return contains !== undefined && containsEvaluates === true && evaluator.matches(contains.probe, item);
}

/**
 * Returns the subschemas that apply to `value` itself. Mandatory ones, such as those of `allOf`, are included without
 * being evaluated: if one of them fails, the value is invalid anyway.
 */
function appliedInPlace(evaluator: Evaluator, rules: Keywords, value: object): Rules[] {
  const { unit, allOf = [], anyOf = [], oneOf = [], dependentSchemas = {} } = rules;
  const units = [...anyOf, ...oneOf].filter((each) => evaluator.matches(each, value));
  if (unit !== undefined) units.push(unit);
  const applied = [...allOf];
  if (rules.if !== undefined) {
    const holds = evaluator.matches(rules.if.probe, value);
    if (holds) units.push(rules.if.probe);
    applied.push((holds ? rules.then : rules.else) ?? true);
  }
  for (const [name, dependent] of Object.entries(dependentSchemas))
    if (!Array.isArray(value) && Object.hasOwn(value, name)) applied.push(dependent);
  return [...applied, ...units.map((each) => evaluator.rulesOf(each))];
}
