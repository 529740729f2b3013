import { alternatives, quoted } from '@skerry/schemas';
import type { Place } from './mistakes.ts';

export type Variables = Readonly<Record<string, string>>;

/** A prefix, path or pattern that may contain variables, such as `services/{service}/`. */
export interface Template {
  readonly text: string;
  /** The names of its variables, each once. */
  readonly names: readonly string[];
  readonly place: Place;
}

const variablePattern = /\{([A-Za-z][\w-]*)\}/g;
export const variablesMax = 32;

export function parseTemplate(text: string, place: Place): Template | undefined {
  if (text.includes('${'))
    return place.refuse(`${quoted(text)}: write a variable as {name}, without "$"; the environment is never read`);
  if (/[{}]/.test(text.replaceAll(variablePattern, '')))
    return place.refuse(
      `${quoted(text)}: braces enclose the name of one variable, as in {service}; they cannot list alternatives`,
    );
  const names = new Set(Array.from(text.matchAll(variablePattern), ([, name = '']) => name));
  if (names.size > variablesMax) return place.refuse(`${quoted(text)}: use at most ${variablesMax} variables`);
  return { text, names: [...names], place };
}

/** The name of the variable, if the segment is exactly one. */
export function variableOf(segment: string): string | null {
  return /^\{([^{}]+)\}$/.exec(segment)?.[1] ?? null;
}

export function isBound({ names }: Template, variables: Variables): boolean {
  return names.every((name) => Object.hasOwn(variables, name));
}

/** Replaces the variables in one pass, so braces in a value stay text. `escape` protects characters that are special in the result. */
export function substitute(
  { text }: Template,
  variables: Variables,
  escape: (value: string) => string = String,
): string {
  return text.replaceAll(variablePattern, (_, name: string) => escape(variables[name] ?? ''));
}

/** Reports each variable that is not among `known`. Returns true if there is none. */
export function requireKnown({ names, place }: Template, known: readonly string[]): boolean {
  const unknown = names.filter((name) => !known.includes(name));
  for (const name of unknown) {
    const suggestion = place.suggest(name, known);
    const choice =
      known.length === 0 ? '' : `use ${alternatives(known.slice(0, variablesMax).map((each) => `{${each}}`))}, or `;
    const remedy = suggestion === null ? `${choice}put it in the last path of "from"` : `did you mean {${suggestion}}?`;
    place.refuse(`unknown variable {${name}}; ${remedy}`);
  }
  return unknown.length === 0;
}

/** Matches the texts that the template gives for any names of directories that are not hidden. */
export function matcherOf({ text, names }: Template): RegExp {
  const seen = new Set<string>();
  // Splitting by a pattern with a group puts the variables at the odd positions.
  const parts = text.split(variablePattern).map((part, at) => {
    if (at % 2 === 0) return part.replaceAll(/[$()*+.?[\\\]^|]/g, '\\$&');
    const group = `v${names.indexOf(part)}`;
    if (seen.has(part)) return `\\k<${group}>`;
    seen.add(part);
    return `(?<${group}>[^/.][^/]*)`;
  });
  return new RegExp(`^${parts.join('')}$`);
}
