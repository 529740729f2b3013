import { KeyPatterns } from '@skerry/delivery-records';
import { runWithin } from '@skerry/schemas';
import { excluding } from '../exclude.ts';
import type { Mistakes } from './mistakes.ts';
import { isBound, substitute, type Template, type Variables } from './templates.ts';

const excludeMsMax = 1_000;

/** Returns the values of the patterns that match a path below a prefix. */
export function pathMatcher<T>(
  patterns: readonly (readonly [pattern: string, value: T])[],
): (path: string) => readonly T[] {
  const matcher = new KeyPatterns<T>();
  // The slash keeps a path such as `skerry/lock/a` from being taken for a key that no pattern matches.
  for (const [pattern, value] of patterns) matcher.add(`/${pattern}`, value);
  return (path) => matcher.match(`/${path}`);
}

/** Patterns have no escape, so a `*` that is part of a name is replaced by a character that no name contains. */
function hideStars(text: string): string {
  return text.replaceAll('*', '\0');
}

/** Tests paths against `unchecked` or `unmanaged`. A default with a variable that the target lacks matches nothing. */
export function matchesAny(templates: readonly Template[], variables: Variables): (path: string) => boolean {
  const bound = templates.filter((template) => isBound(template, variables));
  return matchesAnyPattern(bound.map((template) => substitute(template, variables, hideStars)));
}

export function matchesAnyPattern(patterns: readonly string[]): (path: string) => boolean {
  const match = pathMatcher(patterns.map((pattern) => [pattern, true]));
  return (path) => match(hideStars(path)).length > 0;
}

/** Tests prefixes against one pattern of `--only`. A pattern also selects all targets below the prefixes that it matches. */
export function selectorOf(pattern: string): (prefix: string) => boolean {
  const match = pathMatcher([pattern, `${pattern.replace(/\/$/, '')}/**`].map((each) => [each, true]));
  return (prefix) => pattern !== '' && match(prefix).length > 0;
}

export type IsExcluded = (path: string) => boolean;

/** Compiles each distinct list of `exclude` patterns once. Targets with equal lists get the same function. */
export class Exclusions {
  readonly #flags: readonly string[];
  readonly #mistakes: Mistakes;
  readonly #compiled = new Map<string, IsExcluded>();

  constructor(flags: readonly string[], mistakes: Mistakes) {
    this.#flags = flags;
    this.#mistakes = mistakes;
  }

  async of(templates: readonly Template[], variables: Variables): Promise<IsExcluded> {
    const own = templates
      .filter((template) => isBound(template, variables))
      .map((template) => substitute(template, variables, escapeIgnorePattern));
    const key = JSON.stringify(own);
    const isExcluded = this.#compiled.get(key) ?? (await this.#compile([...own, ...this.#flags], templates[0]));
    this.#compiled.set(key, isExcluded);
    return isExcluded;
  }

  /** The patterns become regular expressions, which can backtrack for hours if they have many wildcards. */
  async #compile(patterns: readonly string[], first: Template | undefined): Promise<IsExcluded> {
    const isExcluded = await excluding(patterns);
    if (patterns.every((pattern) => (pattern.match(/\*+/g)?.length ?? 0) <= 2)) return isExcluded;
    return (path) => {
      const result = runWithin(excludeMsMax, () => isExcluded(path));
      if (typeof result === 'boolean') return result;
      const message = `the patterns of "exclude" take more than ${excludeMsMax} ms of CPU time to match ${path}; use fewer wildcards`;
      this.#mistakes.add(first?.place.line ?? null, message);
      throw this.#mistakes.toError();
    };
  }
}

function escapeIgnorePattern(name: string): string {
  return name.replaceAll(/[\\*[\]!# ]/g, '\\$&').replaceAll('?', '[?]');
}
