import { compareText } from './text.ts';

/** Sorts the prefixes, and removes those that another one contains. */
export function withoutNested(prefixes: readonly string[]): readonly string[] {
  const kept: string[] = [];
  // Sorting puts every prefix before the prefixes that it contains.
  for (const prefix of prefixes.toSorted(compareText)) {
    const before = kept.at(-1);
    if (before === undefined || !prefix.startsWith(before)) kept.push(prefix);
  }
  return kept;
}
