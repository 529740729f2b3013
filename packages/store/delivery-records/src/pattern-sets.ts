/* Compares the sets of keys that patterns match, whether or not those keys exist. */

interface KeyConditions {
  /** The key matches a pattern of each of these lists. */
  readonly inside: readonly (readonly string[])[];
  /** The key matches none of these patterns. */
  readonly outside: readonly string[];
}

/** A character, a wildcard, or null for the end of a pattern. `list` indexes `inside`, and is -1 for `outside`. */
interface Position {
  readonly token: string | null;
  readonly list: number;
}

/** Patterns with many wildcards can have exponentially many combinations of positions. */
const stepsMax = 200_000;

/** Stands for every character that no pattern names at the current positions. */
const otherCharacter = '';

/** True if some key meets the conditions. It is also true if the patterns are too complex to rule that out. */
export function someKeyMatches({ inside, outside }: KeyConditions): boolean {
  if (inside.some((patterns) => patterns.every((pattern) => outside.includes(pattern)))) return false;
  const positions = [outside, ...inside].flatMap((patterns, at) =>
    patterns.flatMap((pattern) => [...tokensOf(pattern), null].map((token) => ({ token, list: at - 1 }))),
  );
  const starts = positions.flatMap((_, at) => (at === 0 || positions[at - 1]?.token === null ? at : []));
  const queue = [withSkippedWildcards(starts, positions)];
  const seen = new Set<string>();
  let steps = 0;
  for (const state of queue) {
    const current = state.map((at) => positions[at] as Position);
    if (!inside.every((_, list) => current.some((one) => one.list === list))) continue;
    const matched = new Set(current.flatMap(({ token, list }) => (token === null ? list : [])));
    if (!matched.has(-1) && matched.size === inside.length) return true;
    const named = current.flatMap(({ token }) => (token === null || isWildcard(token) ? [] : token));
    for (const character of new Set([...named, '/', otherCharacter])) {
      if ((steps += state.length) > stepsMax) return true;
      const next = after(character, state, positions);
      const name = next.join();
      if (!seen.has(name)) queue.push(next);
      seen.add(name);
    }
  }
  return false;
}

function tokensOf(pattern: string): string[] {
  return Array.from(pattern.matchAll(/\*+|[^*]/g), ([token]) => token.slice(0, 2));
}

function isWildcard(token: string | null | undefined): boolean {
  return token === '*' || token === '**';
}

function after(character: string, state: readonly number[], positions: readonly Position[]): number[] {
  const reached = state.flatMap((at) => {
    const token = positions[at]?.token;
    if (isWildcard(token)) return token === '**' || character !== '/' ? at : [];
    return token === character ? at + 1 : [];
  });
  return withSkippedWildcards(reached, positions);
}

/** A wildcard can match nothing. It is never followed by another one. */
function withSkippedWildcards(state: readonly number[], positions: readonly Position[]): number[] {
  const all = state.flatMap((at) => (isWildcard(positions[at]?.token) ? [at, at + 1] : at));
  return [...new Set(all)].sort((a, b) => a - b);
}
