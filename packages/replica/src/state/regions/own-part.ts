import type { Place } from './own-log.ts';
import type { RegionEntry } from './region-entry.ts';
import type { Whole } from './whole.ts';

/**
 * What an entry of a region log comes to in one partition. It may have been written before a split: then both halves read it, and each
 * takes its keys; of the others it keeps the names alone. What it wrote in both is shown at once, as of any transaction over two partitions.
 */
export function ownPartOf(entry: RegionEntry, at: Place, owns: (key: string) => boolean): RegionEntry {
  const effects = entry.effects.filter(({ key }) => owns(key));
  const isConcerned = entry.whole?.writes.some(({ key }) => owns(key)) ?? effects.length > 0;
  if (effects.length === entry.effects.length && (isConcerned || entry.whole === undefined)) return entry;
  const others = entry.effects.flatMap(({ key, op }) => (owns(key) ? [] : [op.dot]));
  return {
    effects,
    fields: entry.fields,
    settled: [...entry.settled, ...others],
    whole: isConcerned ? (entry.whole ?? wholeOf(entry, at)) : undefined,
  };
}

function wholeOf({ effects }: RegionEntry, { origin, sequence }: Place): Whole {
  const writes = effects.map(
    ({ key, op }) => [key, { key, deleted: op.body.type === 'delete', stamp: op.stamp }] as const,
  );
  return { name: `${origin}/${sequence}`, writes: [...new Map(writes).values()] };
}
