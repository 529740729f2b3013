/** Ignores the difference between `include-unhealthy`, `include_unhealthy` and `includeUnhealthy`. */
export function spellingOf(name: string): string {
  return name.toLowerCase().replaceAll(/[-_\s]/g, '');
}

/** The candidate that `written` most likely is a misspelling of, or null if none is close. */
export function nearest(written: string, candidates: Iterable<string>): string | null {
  const word = spellingOf(written);
  let best: { readonly candidate: string; readonly distance: number } | null = null;
  for (const candidate of candidates) {
    const other = spellingOf(candidate);
    const distanceMax = Math.max(1, Math.floor(other.length * 0.4));
    if (Math.abs(word.length - other.length) > distanceMax + 4) continue;
    const isExtension = Math.min(word.length, other.length) >= 4 && (word.startsWith(other) || other.startsWith(word));
    const distance = Math.min(editDistance(word, other), isExtension ? distanceMax : Infinity);
    if (distance <= distanceMax && distance < (best?.distance ?? Infinity)) best = { candidate, distance };
  }
  return best?.candidate ?? null;
}

/** Counts insertions, deletions, replacements and swaps of neighbors. */
function editDistance(a: string, b: string): number {
  const rows: number[][] = [];
  const at = (i: number, j: number): number => rows[i]?.[j] ?? Infinity;
  for (let i = 0; i <= a.length; i++) {
    const row: number[] = [i];
    rows.push(row);
    for (let j = 1; j <= b.length; j++) {
      const replace = at(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const swap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? at(i - 2, j - 2) + 1 : Infinity;
      row.push(Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, replace, swap));
    }
  }
  return at(a.length, b.length);
}
