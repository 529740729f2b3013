import { isWellFormed, parseQuantity, durationMsOf, isRecord } from '@skerry/base';
import { patternProblem } from '@skerry/delivery-records';
import { alternatives, quoted } from '@skerry/schemas';
import { parseAmount, parseStage, type Amount, type Stage } from '../rollout/records/settings.ts';
import type { Place } from './mistakes.ts';
import { parseTemplate, type Template } from './templates.ts';

/* The kinds of values in a manifest. Each has a reader and the JSON Schema that describes the same values to editors. */

export type JsonSchema = Readonly<Record<string, unknown>>;

export interface OptionType<T> {
  readonly schema: JsonSchema;
  /** Returns undefined after it has recorded a mistake. A number arrives as the text that was written, so `1.10` keeps its zero. */
  readonly read: (place: Place) => T | undefined;
}

export function refuseType(place: Place, expected: string): undefined {
  const { name, value } = place;
  if (value === null) return place.refuse(`"${name}" has no value; it must be ${expected}`);
  const [key, ...others] = isRecord(value) ? Object.keys(value) : [];
  if (key !== undefined && others.length === 0 && place.child(key).value === null && /^[\w-]+$/.test(key))
    return place.refuse(
      `"${name}" must be ${expected}, but YAML reads {${key}} as a mapping; write '{${key}}' in quotes`,
    );
  const found = Array.isArray(value) ? 'a list' : isRecord(value) ? 'a mapping' : quoted(value);
  return place.refuse(`"${name}" must be ${expected}, not ${found}`);
}

function readText(place: Place, expected: string): string | undefined {
  const { value, name } = place;
  if (typeof value !== 'string') return refuseType(place, expected);
  if (value.trim() === '') return place.refuse(`"${name}" is empty; it must be ${expected}`);
  return /^[‘’“”„]/.test(value) ? place.refuse(`${value} has typographic quotes; use ' or " instead`) : value;
}

function readTemplate(text: string | undefined, place: Place): Template | undefined {
  if (text === undefined) return undefined;
  if (/\p{Cc}/u.test(text) || !isWellFormed(text))
    return place.refuse(`${quoted(text)} contains a line break, a control character or a lone surrogate`);
  return parseTemplate(text, place);
}

const textSchema = { type: ['string', 'number'], minLength: 1 };

export const boolean: OptionType<boolean> = {
  schema: { type: 'boolean' },
  read: (place) =>
    typeof place.value === 'boolean' ? place.value : refuseType(place, 'true or false, without quotes'),
};

export const command: OptionType<string> = {
  schema: { type: 'string', pattern: '\\S' },
  read: (place) => readText(place, 'a shell command'),
};

export function oneOf<T extends string>(choices: readonly T[]): OptionType<T> {
  const read = (place: Place): T | undefined => {
    const { name, value } = place;
    const chosen = choices.find((choice) => choice === value);
    const suggestion = typeof value === 'string' ? place.suggest(value, choices) : null;
    if (chosen !== undefined || suggestion === null) return chosen ?? refuseType(place, alternatives(choices));
    return place.refuse(`"${name}" cannot be ${quoted(value)}; did you mean "${suggestion}"?`);
  };
  return { schema: { enum: choices }, read };
}

/** A list, or a single item without one. */
export function listOf<T>(item: OptionType<T>, minItems = 0): OptionType<readonly T[]> {
  return {
    schema: { anyOf: [{ type: 'array', items: item.schema, ...(minItems > 0 && { minItems }) }, item.schema] },
    read: (place) => {
      const places = Array.isArray(place.value) ? place.value.map((_, at) => place.child(at)) : [place];
      if (places.length < minItems) return place.refuse(`"${place.name}" is an empty list`);
      return allOf(places.map(item.read));
    },
  };
}

function allOf<T>(items: readonly (T | undefined)[]): readonly T[] | undefined {
  return items.every((item) => item !== undefined) ? items : undefined;
}

export const prefix: OptionType<Template> = {
  schema: textSchema,
  read: (place) => {
    const text = readText(place, 'a prefix such as prod/{service}/');
    if (text === undefined) return undefined;
    const refuse = (problem: string): undefined => place.refuse(`the prefix ${quoted(text)} ${problem}`);
    if (text.includes('*')) return refuse('is not a pattern; use a variable such as {service} instead of "*"');
    if (text.includes('\\')) return refuse('contains a backslash; separate its segments with "/"');
    if (text !== text.trim()) return refuse('starts or ends with a space');
    if (/(?:^|\/)\.\.?(?:\/|$)/.test(text)) return refuse('is the start of keys, not a path; remove "." and ".."');
    return readTemplate(text.endsWith('/') ? text : `${text}/`, place);
  },
};

export const path: OptionType<Template> = {
  schema: textSchema,
  read: (place) => {
    const text = readText(place, 'a path');
    if (text !== undefined && /^(?:[/\\]|~\/|[A-Za-z]:[/\\])/.test(text))
      return place.refuse(
        `${text} is an absolute path; paths are relative to the manifest, and stay in the repository`,
      );
    if (text?.includes('\\') === true)
      return place.refuse(`${text} contains a backslash; separate directories with "/"`);
    return readTemplate(text, place);
  },
};

/** Refuses the patterns that can match no file, because they would silently turn a check off. */
export function readKeyPattern(text: string, place: Place): Template | undefined {
  const refuse = (problem: string): undefined => place.refuse(`the pattern ${quoted(text)} ${problem}`);
  const relative = text.replace(/^(?:\.?\/)+/, '');
  if (relative === '') return refuse('matches no file; "**" matches all');
  if (relative !== text)
    return refuse(`matches no file, because it is relative to the prefix; write ${quoted(relative)}`);
  if (text.endsWith('/'))
    return refuse(`matches no file; write ${quoted(`${text}**`)} for the files in that directory`);
  if (/^[‘’“”„]/.test(text)) return refuse(`has typographic quotes; use ' or " instead`);
  const problem = patternProblem(text);
  return problem === null ? readTemplate(text, place) : refuse(problem);
}

export const keyPattern: OptionType<Template> = {
  schema: textSchema,
  read: (place) => {
    const text = readText(place, 'a pattern');
    return text === undefined ? undefined : readKeyPattern(text, place);
  },
};

export const ignorePattern: OptionType<Template> = {
  schema: textSchema,
  read: (place) => {
    const text = readText(place, 'a pattern');
    // In the syntax of .gitignore, "./" matches nothing, and "/" stands for the top directory.
    return readTemplate(text?.replace(/^(!?)\.\//, '$1/'), place);
  },
};

export const duration: OptionType<number> = {
  schema: { type: 'string', pattern: '^(?=.*[1-9])\\s*([0-9.]+ ?(ms|s|m|h|d))+\\s*$' },
  read: (place) => {
    const expected = 'a duration with the units ms, s, m, h or d, as in 30s or 1h30m';
    const text = readText(place, expected);
    if (text === undefined) return undefined;
    // A bare number would be milliseconds, and a bake time of 30 ms proves nothing.
    if (/^[\d.\s]+$/.test(text)) return place.refuse(`"${place.name}" needs a unit, as in ${text}s or ${text}m`);
    const isOnePart = /^\s*(?:\d+\.?\d*|\.\d+) ?(?:ms|s|m|h|d)\s*$/.test(text);
    const ms = isOnePart ? parseQuantity('duration', text) : durationMsOf(text.trim());
    if (ms === null) return refuseType(place, expected);
    return ms > 0 && ms <= Number.MAX_SAFE_INTEGER ? ms : refuseType(place, 'a positive duration');
  },
};

export const count: OptionType<number> = {
  schema: { type: ['integer', 'string'], minimum: 0, maximum: 999_999_999, pattern: '^\\d{1,9}$' },
  read: (place) =>
    typeof place.value === 'string' && /^\d{1,9}$/.test(place.value)
      ? Number(place.value)
      : refuseType(place, 'an integer of at least 0'),
};

const amountPattern = '\\d+|\\d+(\\.\\d+)? ?%';
const stagePattern = `\\s*(${amountPattern}|region: *[^\\s,]+)\\s*`;

function withoutSpaces(text: string): string {
  return text
    .trim()
    .replace(/ %$/, '%')
    .replace(/^region: +/, 'region:');
}

export const amount: OptionType<Amount> = {
  schema: { type: ['integer', 'string'], minimum: 0, pattern: `^(${amountPattern})$` },
  read: (place) =>
    (typeof place.value === 'string' ? parseAmount(withoutSpaces(place.value)) : null) ??
    refuseType(place, 'a count, or a percentage up to 100%'),
};

/** One stage, or several with commas between them as in `--stages`. */
const stageGroup: OptionType<readonly Stage[]> = {
  schema: {
    anyOf: [
      { type: 'integer', minimum: 1 },
      { type: 'string', pattern: `^${stagePattern}(,${stagePattern})*$`, examples: ['25%', '100%', 'region:north'] },
      { type: 'object', properties: { region: textSchema }, required: ['region'], additionalProperties: false },
    ],
  },
  read: (place) => {
    const { value } = place;
    const expected = 'a positive count, a percentage up to 100%, or region:NAME';
    // YAML reads `region: north`, with a space, as a mapping.
    const region = isRecord(value) && Object.keys(value).length === 1 ? value['region'] : undefined;
    const text = typeof region === 'string' ? `region:${region}` : value;
    if (typeof text !== 'string') return refuseType(place, `a list of stages, each ${expected}`);
    const read = (part: string): Stage | undefined =>
      parseStage(withoutSpaces(part)) ?? place.refuse(`the stage ${quoted(part.trim())} must be ${expected}`);
    return allOf(text.split(',').map(read));
  },
};

const stageGroups = listOf(stageGroup);

export const stages: OptionType<readonly Stage[]> = {
  schema: stageGroups.schema,
  read: (place) => stageGroups.read(place)?.flat(),
};
