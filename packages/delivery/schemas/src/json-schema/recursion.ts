import { SchemaError } from './schema-error.ts';
import type { Keywords, Rules, Unit } from './units.ts';

/** Refuses a schema whose references lead back to themselves without descending into the value, because its validation would not end. */
export function checkRecursion(units: readonly Unit[]): void {
  const states = new Map<Unit, 'open' | 'checked'>();
  const visit = (unit: Unit | undefined): void => {
    if (unit === undefined || states.get(unit) === 'checked') return;
    if (states.has(unit)) throw new SchemaError(unit.path, 'refers to itself without end');
    states.set(unit, 'open');
    for (const index of calledInPlace(unit.rules)) visit(units[index]);
    states.set(unit, 'checked');
  };
  for (const unit of units) visit(unit);
}

/** The units that these rules apply to the same value. */
function calledInPlace(rules: Rules | undefined): number[] {
  if (typeof rules !== 'object') return [];
  const { unit, probe, anyOf = [], oneOf = [], allOf = [], dependentSchemas = {} }: Keywords = rules;
  const nested = [...allOf, ...Object.values(dependentSchemas), rules.not, rules.if, rules.then, rules.else];
  return [unit ?? [], probe ?? [], anyOf, oneOf, nested.flatMap(calledInPlace)].flat();
}
