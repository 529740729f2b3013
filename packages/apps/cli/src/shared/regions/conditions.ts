/* What the commands that give a cluster several regions say about conditions and locks (I38). */

export const severalRegionsNote: string =
  'With several regions, a swap, If-Match, If-None-Match or lock has one winner in the whole cluster, so it waits for a ' +
  'majority of the voting regions. Other conditions, such as those on several keys, fail with SCOPE_REQUIRED. With ' +
  "scope: 'region', a region decides by itself. Writes without a condition stay local. See docs/global.md.";

export function twoVotersWarning(names: readonly string[]): string {
  return (
    `only ${names.join(' and ')} vote, so swaps and locks stop while either is unreachable. Add a small third region as a ` +
    `witness, or let one region decide alone: skerry region set-voting ${names.at(-1)} false`
  );
}
