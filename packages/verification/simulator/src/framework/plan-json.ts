import type { Plan } from '../plan.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json;
}

/** Converts a plan to JSON. A set becomes `{ "set": […] }`. */
export function planToJson(plan: Plan): JsonObject {
  return JSON.parse(
    JSON.stringify(plan, (_, value: unknown) => (value instanceof Set ? { set: [...(value as Set<Json>)] } : value)),
  ) as JsonObject;
}

/** The inverse of {@link planToJson}. */
export function planFromJson(json: JsonObject): Plan {
  if (typeof json['seed'] !== 'number' || !Array.isArray(json['options']))
    throw new Error('not a plan of the simulator: expected the fields seed and options');
  return JSON.parse(JSON.stringify(json), (_, value: unknown) => (isSet(value) ? new Set(value.set) : value)) as Plan;
}

function isSet(value: unknown): value is { readonly set: readonly Json[] } {
  return (
    typeof value === 'object' &&
    value !== null &&
    'set' in value &&
    Array.isArray(value.set) &&
    Object.keys(value).length === 1
  );
}

/** The numeric fields that the shrinker reduces, each with its minimum. */
const smallest: Readonly<Record<string, number>> = {
  callsMax: 1,
  safetyMs: 50,
  lastingFaults: 1,
  others: 0,
  clientCount: 1,
  nodeCount: 1,
  spareCount: 0,
  partitionCount: 1,
  keyCount: 1,
  pipelineMax: 1,
  moveChance: 0,
};
/** The lists from which the shrinker may remove elements. */
const droppable: ReadonlySet<string> = new Set(['set', 'others', 'types', 'operations', 'tasks']);
/** The groups of settings from which the shrinker may remove fields, which then have their production defaults. */
const optional: ReadonlySet<string> = new Set(['timing', 'limits']);

/**
 * Yields plans that are one step simpler. Fields that shorten the run come first, and larger steps precede smaller
 * ones.
 */
export function* simpler(json: Json, name = ''): Generator<Json, void, undefined> {
  if (typeof json === 'number') return yield* smaller(json, smallest[name]);
  if (isList(json)) {
    if (droppable.has(name)) yield* shorter(json, name === 'operations' || name === 'tasks' ? 1 : 0);
    for (const [at, element] of json.entries()) {
      if (typeof element !== 'object' || element === null) continue;
      for (const one of simpler(element)) yield json.map((other, index) => (index === at ? one : other));
    }
    return;
  }
  if (typeof json !== 'object' || json === null) return;
  if (optional.has(name)) {
    for (const kept of shorter(Object.keys(json), 0))
      yield Object.fromEntries((kept as string[]).map((key) => [key, json[key] as Json]));
    return;
  }
  for (const key of inOrder(Object.keys(json)))
    for (const one of simpler(json[key] as Json, key)) yield { ...json, [key]: one };
}

function* smaller(value: number, least: number | undefined): Generator<number, void, undefined> {
  if (least === undefined || value <= least) return;
  // The smallest step is a sixteenth of the distance, but at least 1, so that large values do not shrink one by one.
  const steps = [
    least,
    (value + least) / 2,
    value - (value - least) / 4,
    value - Math.max(1, Math.floor((value - least) / 16)),
  ];
  const whole = Number.isInteger(value) ? steps.map(Math.floor) : steps.slice(0, 2);
  yield* new Set(whole.filter((step) => step >= least && step < value));
}

/**
 * Yields the list with one chunk removed: first the whole list, then each half, each quarter, and finally each element.
 */
function* shorter(list: readonly Json[], countMin: number): Generator<readonly Json[], void, undefined> {
  for (let size = list.length; size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < list.length; at += size) {
      const rest = [...list.slice(0, at), ...list.slice(at + size)];
      if (rest.length >= countMin) yield rest;
    }
  }
}

function inOrder(keys: readonly string[]): string[] {
  const ranks = Object.keys(smallest);
  const rank = (key: string): number => (ranks.includes(key) ? ranks.indexOf(key) : ranks.length);
  return [...keys].sort((a, b) => rank(a) - rank(b));
}

function isList(json: Json): json is readonly Json[] {
  return Array.isArray(json);
}
