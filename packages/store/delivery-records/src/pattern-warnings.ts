import { KeyPatterns, prefixesOf } from './key-patterns.ts';
import { someKeyMatches } from './pattern-sets.ts';

/*
 * Finds the patterns that match less than their author probably thinks. Nobody would notice that until the rule is needed, so every
 * entrance that takes patterns reports these warnings. Their text is not escaped.
 */

/**
 * Checks one list of patterns. A gap that another pattern of the list fills is not reported. If `paths` has all names that the patterns
 * will meet, a final `*` is reported only if it misses one of them.
 */
export function patternWarnings(patterns: readonly string[], paths?: readonly string[]): string[] {
  const hasGap = (wider: string): boolean => someKeyMatches({ inside: [[wider]], outside: patterns });
  const missesPath = (wider: string): boolean => {
    const [isWanted, isMatched] = [matcherOf([wider]), matcherOf(patterns)];
    return paths?.some((path) => isWanted(path) && !isMatched(path)) ?? hasGap(wider);
  };
  return patterns.flatMap((pattern) => {
    if (pattern.endsWith('/')) return `'${pattern}' matches no key under that prefix. ${wholePrefixAdvice(pattern)}`;
    const shallower = withoutDirectories(pattern).find(hasGap);
    const warnings = [];
    if (shallower !== undefined)
      warnings.push(
        `'${pattern}' does not match '${shallower}', because '**/' stands for at least one directory. To match those too, add '${shallower}'`,
      );
    if (/(?:^|\/)\*$/.test(pattern) && missesPath(`${pattern}*`))
      warnings.push(`'${pattern}' matches only one segment. To cover deeper keys too, use '${pattern}*'`);
    return warnings;
  });
}

export function wholePrefixAdvice(prefix: string): string {
  return `For all of them, use '${prefix}**'`;
}

/** The forms of the pattern without one of its segments `**`, which globs and `.gitignore` would match too. */
function withoutDirectories(pattern: string): string[] {
  return Array.from(
    pattern.matchAll(/(?<=^|\/)\*{2,}\//g),
    ({ index, 0: segment }) => pattern.slice(0, index) + pattern.slice(index + segment.length),
  );
}

function matcherOf(patterns: readonly string[]): (key: string) => boolean {
  const trie = new KeyPatterns<true>();
  for (const pattern of patterns) trie.add(pattern, true);
  return (key) => trie.match(key).length > 0;
}

/** Lists a page of keys without their values. It resolves to null if the listing fails. */
export type KeyLister = (query: {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
}) => Promise<{
  readonly entries: readonly { readonly key: string }[];
  readonly next: string | null;
} | null>;

const pageKeysMax = 1_000;
const pagesMax = 10;

/** Warns of each pattern that matches no stored key. `label` precedes the pattern, and names its flag or field. */
export async function unmatchedWarnings(
  label: string,
  patterns: readonly string[],
  list: KeyLister,
): Promise<string[]> {
  const warnings: string[] = [];
  for (const pattern of patterns) {
    const isUnmatched = await matchesNoKey(pattern, list);
    if (isUnmatched === null) break;
    const hint = /[?{[]/.test(pattern) ? 'only * and ** are wildcards' : 'check its spelling';
    if (isUnmatched) warnings.push(`${label} '${pattern}' matches no stored key that the token may read; ${hint}`);
  }
  return warnings;
}

/** Returns false if the listing is too long to tell, and null if it fails. */
async function matchesNoKey(pattern: string, list: KeyLister): Promise<boolean | null> {
  const matches = matcherOf([pattern]);
  const [prefix = ''] = prefixesOf([pattern]);
  for (let [count, after] = [0, '']; count < pagesMax; count++) {
    const page = await list({ prefix, after, limit: pageKeysMax });
    if (page === null) return null;
    if (page.entries.some(({ key }) => matches(key))) return false;
    if (page.next === null) return true;
    after = page.next;
  }
  return false;
}
